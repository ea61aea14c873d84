package server

import (
	"crypto/tls"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/base/clientca"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/raftnode"
)

// clientTrust holds the CAs and CRLs against which a listener verifies client certificates.
type clientTrust struct {
	watchedFiles
	source clientca.Source
	*clientca.Trust
}

// load reads the files and reports whether the CAs or CRLs have changed.
func (a *clientTrust) load() (changed bool, err error) {
	trust, err := a.source.Load()
	if err != nil {
		return false, err
	}
	changed, a.Trust = !trust.Equal(a.Trust), trust
	return changed, nil
}

// applyTo makes t verify client certificates against the current CAs and CRLs. Unlike
// VerifyPeerCertificate, VerifyConnection is also called for resumed sessions.
func (a *clientTrust) applyTo(t *tls.Config) {
	trust, next := a.Trust, t.VerifyConnection
	t.ClientCAs = trust.Pool
	t.VerifyConnection = func(state tls.ConnectionState) error {
		if err := trust.Check(state.VerifiedChains, time.Now()); err != nil || next == nil {
			return err
		}
		return next(state)
	}
}

// crlsByFile returns, for each file in use, the CRL that expires first.
func (c *certificates) crlsByFile() map[string]*clientca.CRL {
	first := map[string]*clientca.CRL{}
	for _, a := range c.clientTrusts {
		for _, l := range a.CRLs {
			if other := first[l.File]; !l.NextUpdate.IsZero() && (other == nil || l.NextUpdate.Before(other.NextUpdate)) {
				first[l.File] = l
			}
		}
	}
	return first
}

// currentCRLs returns the latest result of crlsByFile. It is safe for concurrent use.
func (c *certificates) currentCRLs() map[string]*clientca.CRL {
	if all := c.crls.Load(); all != nil {
		return *all
	}
	return nil
}

// isOverdue reports whether a CRL has expired or is in the last twentieth of its lifetime, which can
// be hours or months. CAs publish the next list earlier than that.
func isOverdue(l *clientca.CRL, now time.Time) bool { return l.Expired(now.Add(l.Lifetime() / 20)) }

// overdueCRLs returns the expiry times of the overdue CRLs, by file.
func (c *certificates) overdueCRLs(now time.Time) map[string]time.Time {
	overdue := map[string]time.Time{}
	for file, l := range c.currentCRLs() {
		if isOverdue(l, now) {
			overdue[file] = l.NextUpdate
		}
	}
	return overdue
}

// crlProblems returns a problem for each overdue CRL on any replica.
func crlProblems(members []raftnode.Member, now time.Time) (problems []raftnode.Problem) {
	for _, m := range members {
		for _, file := range slices.Sorted(maps.Keys(m.Report.CRLs)) {
			p := raftnode.Problem{Code: problem.CRLExpires, Replica: m.Name, Detail: "CRL " + file + " " + describeExpiry(m.Report.CRLs[file], now)}
			if end := m.Report.CRLs[file]; end.Before(now) {
				p.Since = end
			}
			problems = append(problems, p)
		}
	}
	return problems
}

func describeExpiry(end, now time.Time) string {
	if end.Before(now) {
		return "expired " + textfmt.Duration(now.Sub(end)) + " ago"
	}
	return "expires in " + textfmt.Duration(end.Sub(now))
}

// checkCRLs reports when the CRLs in each file expire.
func (x *doctorReport) checkCRLs(crls map[string]*clientca.CRL) {
	now := time.Now()
	for _, file := range slices.Sorted(maps.Keys(crls)) {
		if l := crls[file]; isOverdue(l, now) {
			x.fail("CRL "+file, "%s. %s", describeExpiry(l.NextUpdate, now), problem.Of(problem.CRLExpires).Advice(true))
		} else {
			x.ok("CRL "+file, "%s", describeExpiry(l.NextUpdate, now))
		}
	}
}
