package console

import "github.com/quorate/quorate/admin"

// loadCertificates returns the certificates, now or at the time being viewed.
func (c *Console) loadCertificates(q *request) (any, error) {
	if q.At == "" {
		return admin.Certificates{Certificates: c.Status().Certificates}, nil
	}
	s, err := c.StatusAt(q.At)
	return admin.Certificates{Certificates: s.Certificates}, err
}
