package console

import "github.com/quorate/quorate/admin/api"

// loadCertificates returns the certificates, now or at the time being viewed.
func (c *Console) loadCertificates(q *request) (any, error) {
	s, err := q.viewedStatus()
	return api.Certificates{Certificates: s.Certificates}, err
}
