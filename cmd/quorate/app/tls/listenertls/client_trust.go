package listenertls

import (
	"crypto/tls"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/filewatch"
	"github.com/quorate/quorate/internal/clientca"
)

// clientTrust holds the CAs and CRLs against which a listener verifies client certificates.
type clientTrust struct {
	filewatch.Files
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

// reload calls load if the files have changed. See Certificates.Reload for the argument.
func (a *clientTrust) reload(awaitStable bool) (changed bool, err error) {
	a.Names = a.source.Files() // the directories can have new files
	return a.Reload(awaitStable, a.load)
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
func (c *Certificates) crlsByFile() map[string]*clientca.CRL {
	first := map[string]*clientca.CRL{}
	for _, a := range c.clientTrusts {
		for _, l := range a.CRLs {
			other := first[l.File]
			expiresFirst := other == nil || l.NextUpdate.Before(other.NextUpdate)
			if !l.NextUpdate.IsZero() && expiresFirst {
				first[l.File] = l
			}
		}
	}
	return first
}

// CurrentCRLs returns the latest result of crlsByFile. It is safe for concurrent use.
func (c *Certificates) CurrentCRLs() map[string]*clientca.CRL {
	if all := c.crls.Load(); all != nil {
		return *all
	}
	return nil
}

// IsOverdue reports whether a CRL has expired or is in the last twentieth of its lifetime, which can
// be hours or months. CAs publish the next list earlier than that.
func IsOverdue(l *clientca.CRL, now time.Time) bool { return l.Expired(now.Add(l.Lifetime() / 20)) }

// OverdueCRLs returns the expiry times of the overdue CRLs, by file.
func (c *Certificates) OverdueCRLs(now time.Time) map[string]time.Time {
	overdue := map[string]time.Time{}
	for file, l := range c.CurrentCRLs() {
		if IsOverdue(l, now) {
			overdue[file] = l.NextUpdate
		}
	}
	return overdue
}
