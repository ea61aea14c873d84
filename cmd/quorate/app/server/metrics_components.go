package server

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/proxy"
)

// This file has the collectors for components that do not export metrics themselves.

// healthGauges exports the applications that this replica has found unhealthy.
type healthGauges struct{ proxy *proxy.Proxy }

var unhealthyDesc = prometheus.NewDesc("quorate_worker_context_unhealthy", "1 for each application that this replica has found unhealthy on a worker, by state: outlier, ejected or failing.",
	[]string{"worker", "context", "state", "host"}, nil)

func (healthGauges) Describe(ch chan<- *prometheus.Desc) { ch <- unhealthyDesc }

func (g healthGauges) Collect(ch chan<- prometheus.Metric) {
	series := map[[4]string]bool{} // several virtual hosts of a worker can have the same identity
	findings := g.proxy.HealthFindings()
	for _, f := range findings[:min(len(findings), maxReportedUnhealthy)] {
		if f.IsStandby {
			continue
		}
		id := f.Context.ID()
		labels := [4]string{f.Node.Route, string(id.Path), f.State, id.Host}
		for i, value := range labels {
			labels[i] = strings.ToValidUTF8(value, "?")
		}
		series[labels] = true
	}
	for labels := range series {
		ch <- prometheus.MustNewConstMetric(unhealthyDesc, prometheus.GaugeValue, 1, labels[:]...)
	}
}

// acmeMetrics exports the state of the ACME certificates.
type acmeMetrics struct{ s *Server }

var (
	acmeExpiryDesc = prometheus.NewDesc("quorate_acme_certificate_expiry_timestamp_seconds",
		"Expiry time of a host's ACME certificate, as a Unix timestamp.", []string{"host"}, nil)
	acmeLifetimeDesc = prometheus.NewDesc("quorate_acme_certificate_lifetime_seconds",
		"Validity period of a host's ACME certificate. Absent if an issuer in its chain expires first.", []string{"host"}, nil)
	acmeFailuresDesc = prometheus.NewDesc("quorate_acme_consecutive_failures",
		"Consecutive failed attempts to obtain a host's ACME certificate.", []string{"host"}, nil)
	acmeOrdersDesc = prometheus.NewDesc("quorate_acme_orders_total", "ACME orders that this replica has created.", nil, nil)
)

func (acmeMetrics) Describe(ch chan<- *prometheus.Desc) {
	ch <- acmeExpiryDesc
	ch <- acmeLifetimeDesc
	ch <- acmeFailuresDesc
	ch <- acmeOrdersDesc
}

func (m acmeMetrics) Collect(ch chan<- prometheus.Metric) {
	state := m.s.replica.State().State
	for _, c := range stateview.CertificatesOf(state, time.Now(), m.s.acme.store.Summary) {
		host := c.Names[0]
		if c.NotAfter != nil {
			ch <- prometheus.MustNewConstMetric(acmeExpiryDesc, prometheus.GaugeValue, float64(c.NotAfter.Unix()), host)
		}
		if chain := m.s.acme.store.Summary(state.ACMERecord(host)); chain.Lifetime > 0 {
			ch <- prometheus.MustNewConstMetric(acmeLifetimeDesc, prometheus.GaugeValue, chain.Lifetime.Seconds(), host)
		}
		ch <- prometheus.MustNewConstMetric(acmeFailuresDesc, prometheus.GaugeValue, float64(c.Failures), host)
	}
	ch <- prometheus.MustNewConstMetric(acmeOrdersDesc, prometheus.CounterValue, float64(m.s.acme.manager.Orders()))
}

var (
	floatingHeldDesc = prometheus.NewDesc("quorate_floating_ip_held",
		"1 if this replica holds the floating IP address.", []string{"address"}, nil)
	floatingEligibleDesc = prometheus.NewDesc("quorate_floating_ip_eligible",
		"1 if this replica is ready and the floating IP address is usable on its host.", []string{"address"}, nil)
	floatingAcquiredDesc = prometheus.NewDesc("quorate_floating_ip_acquisitions_total",
		"Times that this replica has acquired the floating IP address.", []string{"address"}, nil)
)

// Describe implements prometheus.Collector.
func (*floatingIPs) Describe(ch chan<- *prometheus.Desc) {
	ch <- floatingHeldDesc
	ch <- floatingEligibleDesc
	ch <- floatingAcquiredDesc
}

// Collect implements prometheus.Collector.
func (f *floatingIPs) Collect(ch chan<- prometheus.Metric) {
	for _, s := range f.Status().Addresses {
		ch <- prometheus.MustNewConstMetric(floatingHeldDesc, prometheus.GaugeValue, oneIf(s.Holds), s.Address)
		ch <- prometheus.MustNewConstMetric(floatingEligibleDesc, prometheus.GaugeValue, oneIf(s.Eligible), s.Address)
		ch <- prometheus.MustNewConstMetric(floatingAcquiredDesc, prometheus.CounterValue, float64(s.Takes), s.Address)
	}
}
