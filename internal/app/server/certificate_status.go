package server

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/autotls"
	"github.com/quorate/quorate/internal/app/listenertls"
	"github.com/quorate/quorate/internal/app/stateview"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/raftnode"
)

// addCertificates adds the certificates, and the problems of those from ACME, to a status.
func (s *Server) addCertificates(out *admin.Status, state *fsm.State, members []raftnode.Member) {
	now := time.Now()
	automatic := stateview.CertificatesOf(state, now, s.acme.store.Leaf)
	out.Certificates = append(automatic, s.certificates.DescribeFiles(now)...)
	out.Problems = slices.Concat(out.Problems, orderProblems(automatic, now), accountProblems(state.ACMERecord(""), now))
	out.Problems = append(out.Problems, s.acme.problemStarts.stamp(append(servingProblems(state, members), s.emptyListenerProblems(state)...), now)...)
}

// emptyListenerProblems reports this replica's listeners that depend on ACME while there are no hosts.
// Hosts that are only in the configuration file are about to be applied, or are reported as drift.
func (s *Server) emptyListenerProblems(state *fsm.State) (problems []admin.Problem) {
	if state.ClusterID() == "" || len(state.Settings().ACME.Hosts) > 0 || len(s.latestCfg.Load().Shared.ACME.Hosts) > 0 {
		return nil
	}
	for _, l := range s.cfg.Traffic.Listeners {
		if t := l.TLS; t != nil && t.ACME && t.CertFile == "" && len(t.Certificates) == 0 {
			problems = append(problems, admin.Problem{Code: problem.ACMENoCertificate, Replica: s.cfg.Replica.Name,
				Detail: "has no certificate for " + l.Address + ": set shared.acme.hosts with quorate config apply"})
		}
	}
	return problems
}

// maxCertificateProblems limits the problems of one code, because a CA outage affects every host.
const maxCertificateProblems = 10

// orderProblems reports the hosts whose certificate could not be obtained or has expired.
func orderProblems(list []admin.Certificate, now time.Time) []admin.Problem {
	var missing, failing []admin.Problem
	for _, c := range list {
		if c.State != admin.CertificateFailing && c.State != admin.CertificateExpired {
			continue
		}
		p := admin.Problem{Code: problem.ACMENoCertificate, Detail: c.Names[0] + " has no certificate"}
		if c.NotAfter != nil {
			p.Detail, p.Since = "the certificate of "+c.Names[0]+" "+listenertls.DescribeExpiry(*c.NotAfter, now), *c.NotAfter
		}
		if c.FailingSince != nil {
			p.Detail, p.Since = p.Detail+": "+c.Error, *c.FailingSince
		}
		if c.RetryAt != nil {
			p.Detail += describeRetry(*c.RetryAt, now)
		}
		if c.NotAfter != nil && c.State == admin.CertificateFailing {
			p.Code = problem.ACMERenewalFailing
			failing = append(failing, p)
		} else {
			missing = append(missing, p)
		}
	}
	return slices.Concat(missing[:min(len(missing), maxCertificateProblems)], failing[:min(len(failing), maxCertificateProblems)])
}

// accountProblems reports a failed change to the registered account, which does not affect the hosts.
func accountProblems(account fsm.ACMERecord, now time.Time) []admin.Problem {
	if account.Failures == 0 || account.AccountURL == "" {
		return nil
	}
	return []admin.Problem{{Code: problem.ACMEAccountFailing, Since: time.UnixMilli(account.FailingSince).UTC(),
		Detail: "ACME account: " + account.Error + describeRetry(time.UnixMilli(account.RetryAt), now)}}
}

func describeRetry(at, now time.Time) string {
	if !at.After(now) {
		return ""
	}
	return "; next attempt in " + textfmt.Duration(at.Sub(now))
}

// servingProblems reports what keeps the replicas from serving the stored certificates.
func servingProblems(state *fsm.State, members []raftnode.Member) (problems []admin.Problem) {
	if len(state.Settings().ACME.Hosts) == 0 {
		return nil
	}
	served := false
	for _, m := range members {
		serves := slices.Contains(m.Report.ACME.Challenges, autotls.TLSALPN01)
		served = served || serves || !m.Reachable
		var hosts []string
		for _, r := range state.ACMERecords() {
			if serves && m.Reachable && r.Chain != "" && !slices.Contains(m.Report.ACME.SecretIDs, autotls.SecretID(r.Key)) {
				hosts = append(hosts, r.Host)
			}
		}
		if len(hosts) > 0 {
			problems = append(problems, admin.Problem{Code: problem.ACMENoCertificate, Replica: m.Name,
				Detail: "lacks the secret that encrypts the private key of " + textfmt.Some(hosts, 3)})
		}
	}
	if !served {
		problems = append(problems, admin.Problem{Code: problem.ACMENoCertificate, Detail: "no traffic listener has tls.acme: true, so the certificates of shared.acme.hosts are not served"})
	}
	return problems
}

// acmeMetrics exports the state of the ACME certificates.
type acmeMetrics struct{ s *Server }

var (
	acmeExpiryDesc = prometheus.NewDesc("quorate_acme_certificate_expiry_timestamp_seconds",
		"Expiry time of a host's ACME certificate, as a Unix timestamp.", []string{"host"}, nil)
	acmeFailuresDesc = prometheus.NewDesc("quorate_acme_consecutive_failures",
		"Consecutive failed attempts to obtain a host's ACME certificate.", []string{"host"}, nil)
	acmeOrdersDesc = prometheus.NewDesc("quorate_acme_orders_total", "ACME orders that this replica has created.", nil, nil)
)

func (acmeMetrics) Describe(ch chan<- *prometheus.Desc) {
	ch <- acmeExpiryDesc
	ch <- acmeFailuresDesc
	ch <- acmeOrdersDesc
}

func (m acmeMetrics) Collect(ch chan<- prometheus.Metric) {
	for _, c := range stateview.CertificatesOf(m.s.replica.State().State, time.Now(), m.s.acme.store.Leaf) {
		if c.NotAfter != nil {
			ch <- prometheus.MustNewConstMetric(acmeExpiryDesc, prometheus.GaugeValue, float64(c.NotAfter.Unix()), c.Names[0])
		}
		ch <- prometheus.MustNewConstMetric(acmeFailuresDesc, prometheus.GaugeValue, float64(c.Failures), c.Names[0])
	}
	ch <- prometheus.MustNewConstMetric(acmeOrdersDesc, prometheus.CounterValue, float64(m.s.acme.manager.Orders()))
}
