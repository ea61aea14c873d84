package console

import "github.com/quorate/quorate/admin"

// loadFloatingIPs returns the floating IP addresses, now or at the time being viewed.
func (c *Console) loadFloatingIPs(q *request) (any, error) {
	if q.At == "" {
		return admin.FloatingIPs{FloatingIPs: c.Status().FloatingIPs}, nil
	}
	s, err := c.StatusAt(q.At)
	return admin.FloatingIPs{FloatingIPs: s.FloatingIPs}, err
}
