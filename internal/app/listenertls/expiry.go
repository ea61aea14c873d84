package listenertls

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/app/stateview"
	"github.com/quorate/quorate/internal/base/certfile"
	"github.com/quorate/quorate/internal/base/clientca"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// ExpiryWarning is how long before its expiry a certificate is reported as a problem. Automatic
// renewal happens earlier than that.
const ExpiryWarning = 14 * 24 * time.Hour

// ExpiringSoon returns the expiry times that are less than ExpiryWarning away, by file.
func (c *Certificates) ExpiringSoon(now time.Time) map[string]time.Time {
	soon := map[string]time.Time{}
	for file, end := range c.ExpiryTimes() {
		if end.Sub(now) < ExpiryWarning {
			soon[file] = end
		}
	}
	return soon
}

// ExpiryTimes returns the expiry time of every certificate chain in use, by file.
func (c *Certificates) ExpiryTimes() map[string]time.Time {
	times := map[string]time.Time{}
	for file, chain := range c.currentChains() {
		times[file] = chain.NotAfter
	}
	return times
}

// currentChains returns every certificate chain in use, by file. It is safe for concurrent use.
func (c *Certificates) currentChains() map[string]certfile.Summary {
	if all := c.chains.Load(); all != nil {
		return *all
	}
	return nil
}

// DescribeExpiry returns a phrase such as "expires in 3d" or "expired 2h ago".
func DescribeExpiry(end, now time.Time) string {
	if end.Before(now) {
		return "expired " + textfmt.Duration(now.Sub(end)) + " ago"
	}
	return "expires in " + textfmt.Duration(end.Sub(now))
}

// DescribeFiles lists the certificates that have been loaded from files.
func (c *Certificates) DescribeFiles(now time.Time) (list []admin.Certificate) {
	chains := c.currentChains()
	for _, file := range slices.Sorted(maps.Keys(chains)) {
		chain := chains[file]
		leaf := chain.Leaf
		x := admin.Certificate{Names: slices.Clone(leaf.DNSNames), Source: admin.CertificateFromFile, File: file, State: admin.CertificateValid}
		for _, ip := range leaf.IPAddresses {
			x.Names = append(x.Names, ip.String())
		}
		if len(x.Names) == 0 {
			x.Names = []string{leaf.Subject.String()}
		}
		if left := chain.NotAfter.Sub(now); left < 0 {
			x.State = admin.CertificateExpired
		} else if left < ExpiryWarning {
			x.State = admin.CertificateExpiring
		}
		stateview.SetCertificateDetails(&x, chain)
		list = append(list, x)
	}
	return list
}

// Inspect loads the TLS files of all listeners without using them. It returns the expiry times of the
// certificates and the CRLs, both by file, and the errors by the key of the listener's tls section.
func Inspect(cfg *config.Config) (ends map[string]time.Time, crls map[string]*clientca.CRL, failures map[string]error) {
	c := New(nil)
	ends, failures = map[string]time.Time{}, map[string]error{}
	for key, files := range listenerFiles(cfg) {
		if err := c.loadNew(files); err != nil {
			failures[key] = err
		}
	}
	for k, p := range c.pairs {
		if p.cert.Leaf != nil {
			ends[k.CertFile] = certfile.Summarize(&p.cert).NotAfter
		}
	}
	return ends, c.crlsByFile(), failures
}
