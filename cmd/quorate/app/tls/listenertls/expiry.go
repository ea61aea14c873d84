package listenertls

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/internal/clientca"
)

// ExpiringSoon returns the expiry times of the chains whose renewal is overdue, by file.
func (c *Certificates) ExpiringSoon(now time.Time) map[string]time.Time {
	ends := map[string]time.Time{}
	for file, chain := range c.CurrentChains() {
		if chain.IsExpiring(now) {
			ends[file] = chain.NotAfter
		}
	}
	return ends
}

// ExpiringSince returns the times at which the chains of ExpiringSoon became overdue, by file.
func (c *Certificates) ExpiringSince(now time.Time) map[string]time.Time {
	starts := map[string]time.Time{}
	for file, chain := range c.CurrentChains() {
		if chain.IsExpiring(now) {
			starts[file] = chain.ExpiringFrom()
		}
	}
	return starts
}

// CurrentChains returns every certificate chain in use, by file. It is safe for concurrent use, and
// the caller must not change the result.
func (c *Certificates) CurrentChains() map[string]certfile.Summary {
	if all := c.chains.Load(); all != nil {
		return *all
	}
	return nil
}

// DescribeFiles lists the certificates that have been loaded from files.
func (c *Certificates) DescribeFiles(now time.Time) (list []api.Certificate) {
	chains := c.CurrentChains()
	for _, file := range slices.Sorted(maps.Keys(chains)) {
		list = append(list, describeChain(file, chains[file], now))
	}
	for _, f := range c.formerCertificates() {
		x := describeChain(f.file+" (replaced)", certfile.Summarize(f.cert), now)
		x.Names = slices.DeleteFunc(x.Names, func(name string) bool { return c.coversHost(strings.ToLower(name)) })
		list = append(list, x)
	}
	return list
}

func describeChain(file string, chain certfile.Summary, now time.Time) api.Certificate {
	leaf := chain.Leaf
	x := api.Certificate{Names: slices.Clone(leaf.DNSNames), Source: api.CertificateFromFile, File: file, State: api.CertificateValid}
	for _, ip := range leaf.IPAddresses {
		x.Names = append(x.Names, ip.String())
	}
	if len(x.Names) == 0 {
		x.Names = []string{leaf.Subject.String()}
	}
	if now.After(chain.NotAfter) {
		x.State = api.CertificateExpired
	} else if chain.IsExpiring(now) {
		x.State = api.CertificateExpiring
	}
	stateview.SetCertificateDetails(&x, chain)
	return x
}

// Inspect loads the TLS files of all listeners and Sections without using them. It returns the
// certificate chains and the CRLs, both by file, and the errors by the key of the tls section.
func Inspect(cfg *config.Config) (chains map[string]certfile.Summary, crls map[string]*clientca.CRL, failures map[string]error) {
	c := New(nil)
	chains, failures = map[string]certfile.Summary{}, map[string]error{}
	for key, files := range listenerFiles(cfg) {
		if err := c.loadNew(files); err != nil {
			failures[key] = err
		}
	}
	for _, s := range []*Section{upstreamSection(cfg), clusterSection(cfg)} {
		contents, err := s.read()
		if err != nil {
			failures[s.key] = err
			continue
		}
		s.contents = contents
		s.addChainTo(chains)
	}
	for k, p := range c.pairs {
		if p.cert.Leaf != nil {
			chains[k.CertFile] = certfile.Summarize(&p.cert)
		}
	}
	return chains, c.crlsByFile(), failures
}
