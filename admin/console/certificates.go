package console

import "github.com/quorate/quorate/admin/api"

// loadCertificates returns the certificates, now or at the time being viewed.
func (c *Console) loadCertificates(q *request) (any, error) {
	if q.At == "" {
		return api.Certificates{Certificates: c.Status().Certificates}, nil
	}
	s, err := c.StatusAt(q.At)
	return api.Certificates{Certificates: s.Certificates}, err
}
