package clusterstatus

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/acmerecord"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
)

// emptyListenerProblems reports this replica's listeners that depend on ACME while there are no hosts.
// Hosts that are only in the configuration file are about to be applied, or are reported as drift.
func emptyListenerProblems(a *analysis) (problems []api.Problem) {
	if a.State.ClusterID() == "" || len(a.State.Settings().ACME.Hosts) > 0 || len(a.LatestConfig.Shared.ACME.Hosts) > 0 {
		return nil
	}
	for _, l := range a.Config.Traffic.Listeners {
		t := l.TLS
		if t == nil || !t.ACME {
			continue
		}
		if t.CertFile == "" && len(t.Certificates) == 0 {
			problems = append(problems, api.Problem{Code: problem.ACMENoCertificate, Replica: a.Self.Name, Key: l.Address,
				Detail: "has no certificate for " + l.Address + ": set shared.acme.hosts with quorate config apply"})
		}
	}
	return problems
}

// maxCertificateProblems limits the problems of one code, because a CA outage affects every host.
const maxCertificateProblems = 10

// orderProblems reports the hosts whose certificate could not be obtained or has expired.
func orderProblems(a *analysis) []api.Problem {
	var expired, missing, failing []api.Problem
	for _, c := range a.Certificates {
		hasFailed := c.State == api.CertificateFailing || c.State == api.CertificateExpired
		if c.Source != api.CertificateFromACME || !hasFailed {
			continue
		}
		p := api.Problem{Code: problem.ACMENoCertificate, Alias: c.Names[0], Detail: c.Names[0] + " has no certificate"}
		if c.NotAfter != nil {
			p.Detail = "the certificate of " + c.Names[0] + " " + textfmt.Expiry(*c.NotAfter, a.Now)
			p.Since = *c.NotAfter
		}
		if c.State == api.CertificateExpired && !hasValidFile(a.Certificates, p.Alias) {
			p.Cause = problem.CauseExpired
			p.Summary = "the certificate of " + p.Alias + " has expired"
		}
		if c.FailingSince != nil {
			p.Detail, p.Since = p.Detail+": "+c.Error, *c.FailingSince
		}
		if c.RetryAt != nil {
			p.Detail += describeRetry(*c.RetryAt, a.Now)
		}
		if c.NotAfter != nil && c.State == api.CertificateFailing {
			p.Code = problem.ACMERenewalFailing
			failing = append(failing, p)
		} else if p.Cause == problem.CauseExpired {
			expired = append(expired, p)
		} else {
			missing = append(missing, p)
		}
	}
	missing = append(expired, missing...) // the limit must not hide them
	return slices.Concat(missing[:min(len(missing), maxCertificateProblems)], failing[:min(len(failing), maxCertificateProblems)])
}

// hasValidFile reports whether a certificate from a file can replace the ACME certificate of a host.
func hasValidFile(all []api.Certificate, host string) bool {
	_, domain, _ := strings.Cut(host, ".")
	return slices.ContainsFunc(all, func(c api.Certificate) bool {
		covers := slices.Contains(c.Names, host) || slices.Contains(c.Names, "*."+domain)
		return covers && c.Source == api.CertificateFromFile && c.State != api.CertificateExpired
	})
}

// accountProblems reports a failed change to the registered account, which does not affect the hosts.
func accountProblems(a *analysis) []api.Problem {
	account := a.State.ACMERecord("")
	if account.Failures == 0 || account.AccountURL == "" {
		return nil
	}
	return []api.Problem{{Code: problem.ACMEAccountFailing, Since: time.UnixMilli(account.FailingSince).UTC(),
		Detail: "ACME account: " + account.Error + describeRetry(time.UnixMilli(account.RetryAt), a.Now)}}
}

func describeRetry(at, now time.Time) string {
	if !at.After(now) {
		return ""
	}
	return "; next attempt in " + textfmt.Duration(at.Sub(now))
}

// servingProblems reports what keeps the replicas from serving the stored certificates.
func servingProblems(a *analysis) (problems []api.Problem) {
	if len(a.State.Settings().ACME.Hosts) == 0 {
		return nil
	}
	served := false
	for _, m := range a.Members {
		serves := slices.Contains(m.Report.ACME.Challenges, acmerecord.TLSALPN01)
		served = served || serves || !m.Reachable
		var hosts []string
		for _, r := range a.State.ACMERecords() {
			needsKey := serves && m.Reachable && r.Chain != ""
			if needsKey && !slices.Contains(m.Report.ACME.SecretIDs, acmerecord.SecretID(r.Key)) {
				hosts = append(hosts, r.Host)
			}
		}
		if len(hosts) > 0 {
			problems = append(problems, api.Problem{Code: problem.ACMENoCertificate, Replica: m.Name, Alias: hosts[0],
				Detail: "lacks the secret that encrypts the private key of " + textfmt.Some(hosts, 3)})
		}
	}
	if !served {
		problems = append(problems, api.Problem{Code: problem.ACMENoCertificate, Detail: "no traffic listener has tls.acme: true, so the certificates of shared.acme.hosts are not served"})
	}
	return problems
}

// expiryProblems returns a problem for each certificate on any replica that has expired or expires
// soon.
func expiryProblems(a *analysis) []api.Problem {
	var problems []api.Problem
	for _, m := range a.Members {
		for _, file := range slices.Sorted(maps.Keys(m.Report.Certificates)) {
			end := m.Report.Certificates[file]
			since := m.Report.ExpiringSince[file]
			p := api.Problem{Code: problem.CertificateExpires, Replica: m.Name, Detail: "certificate " + file + " " + textfmt.Expiry(end, a.Now), Since: since}
			if end.Before(a.Now) && m.Reachable {
				p.Cause = problem.CauseExpired
				p.Summary = "the certificate " + file + " of " + m.Name + " has expired"
			}
			problems = append(problems, p)
		}
	}
	return problems
}

// crlProblems returns a problem for each overdue CRL on any replica.
func crlProblems(a *analysis) (problems []api.Problem) {
	for _, m := range a.Members {
		for _, file := range slices.Sorted(maps.Keys(m.Report.CRLs)) {
			p := api.Problem{Code: problem.CRLExpires, Replica: m.Name, Detail: "CRL " + file + " " + textfmt.Expiry(m.Report.CRLs[file], a.Now)}
			if end := m.Report.CRLs[file]; end.Before(a.Now) {
				p.Since = end
			}
			problems = append(problems, p)
		}
	}
	return problems
}
