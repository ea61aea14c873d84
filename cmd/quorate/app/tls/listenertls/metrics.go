package listenertls

import "github.com/prometheus/client_golang/prometheus"

var expiryDesc = prometheus.NewDesc("quorate_certificate_expiry_timestamp_seconds", "Expiry time of a certificate in use, as a Unix timestamp.", []string{"file"}, nil)

var lifetimeDesc = prometheus.NewDesc("quorate_certificate_lifetime_seconds", "Validity period of a certificate in use. Absent if an issuer in its chain expires first.", []string{"file"}, nil)

var crlExpiryDesc = prometheus.NewDesc("quorate_crl_expiry_timestamp_seconds", "Earliest expiry time of the certificate revocation lists in a file, as a Unix timestamp.", []string{"file"}, nil)

// Describe implements prometheus.Collector.
func (*Certificates) Describe(ch chan<- *prometheus.Desc) {
	ch <- expiryDesc
	ch <- lifetimeDesc
	ch <- crlExpiryDesc
}

// Collect implements prometheus.Collector. It is safe for concurrent use.
func (c *Certificates) Collect(ch chan<- prometheus.Metric) {
	for file, l := range c.CurrentCRLs() {
		ch <- prometheus.MustNewConstMetric(crlExpiryDesc, prometheus.GaugeValue, float64(l.NextUpdate.Unix()), file)
	}
	for file, chain := range c.CurrentChains() {
		ch <- prometheus.MustNewConstMetric(expiryDesc, prometheus.GaugeValue, float64(chain.NotAfter.Unix()), file)
		if chain.Lifetime > 0 {
			ch <- prometheus.MustNewConstMetric(lifetimeDesc, prometheus.GaugeValue, chain.Lifetime.Seconds(), file)
		}
	}
}
