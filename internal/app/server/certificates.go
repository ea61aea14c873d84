package server

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/app/autotls"
	"github.com/quorate/quorate/internal/app/tlstickets"
	"github.com/quorate/quorate/internal/base/clientca"
)

// certificates manages the TLS material of all listeners: certificates, client CAs and CRLs. Each
// handshake fetches the listener's current configuration, so a reload involves no other component:
//
//	files ──reload──► key pairs, CAs ──rebuild──► listener ◄──GetConfigForClient── handshake
//
// If a file is invalid, its previous contents stay in use. Once the replica is running, only one
// goroutine calls reload and setFiles.
type certificates struct {
	log          *slog.Logger
	pairs        map[config.Certificate]*keyPair
	clientTrusts map[clientca.Source]*clientTrust
	listeners    map[string]*listenerTLS // by configuration key
	tickets      *tlstickets.Keyring     // for traffic listeners

	otherLeaves map[string]*x509.Certificate                 // non-listener certificates, by file
	leaves      atomic.Pointer[map[string]*x509.Certificate] // all certificates in use, by file
	crls        atomic.Pointer[map[string]*clientca.CRL]     // see crlsByFile
	failures    atomic.Pointer[[]watchedFiles]               // those whose latest version could not be loaded
}

// keyPair is a certificate chain and its private key.
type keyPair struct {
	watchedFiles
	source config.Certificate
	cert   tls.Certificate
}

// tlsFiles lists the files of one listener. The first pair is the default for clients that send no
// server name or an unknown one.
type tlsFiles struct {
	pairs   []config.Certificate
	clients clientca.Source // has no files if the listener does not verify clients
}

func (f tlsFiles) verifiesClients() bool { return f.clients.CAFile != "" || f.clients.CADir != "" }

// listenerTLS is the TLS configuration of one listener.
type listenerTLS struct {
	files   tlsFiles
	base    *tls.Config    // settings that do not come from files
	acme    *autotls.Store // nil unless the listener has tls.acme
	current atomic.Pointer[tls.Config]
}

func newCertificates(log *slog.Logger) *certificates {
	return &certificates{
		log:          log,
		pairs:        map[config.Certificate]*keyPair{},
		clientTrusts: map[clientca.Source]*clientTrust{},
		tickets:      tlstickets.NewKeyring(),
		listeners:    map[string]*listenerTLS{},
		otherLeaves:  map[string]*x509.Certificate{},
	}
}

// addListener returns the TLS configuration for a listener. The "key" argument is the configuration
// key of its tls section, and "base" holds the settings that never change. Sessions survive a
// reload, because their client certificates are checked again on resumption.
func (c *certificates) addListener(key string, files tlsFiles, base *tls.Config) (*tls.Config, error) {
	if err := c.loadNew(files); err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	l := &listenerTLS{files: files, base: base}
	c.listeners[key] = l
	c.rebuild()
	out := base.Clone()
	out.GetConfigForClient = l.configFor
	return out, nil
}

// configFor implements tls.Config.GetConfigForClient.
func (l *listenerTLS) configFor(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if l.acme != nil {
		if challenge, err := l.acme.ChallengeConfig(hello); challenge != nil || err != nil {
			return challenge, err
		}
	}
	return l.current.Load(), nil
}

// listenerTLS returns the TLS configuration for the listener whose tls section has the given key.
func (s *Server) listenerTLS(key string, base *tls.Config) (*tls.Config, error) {
	return s.certificates.addListener(key, listenerFiles(s.cfg)[key], base)
}

// trackExpiry records the expiry of a certificate that does not belong to a listener.
func (c *certificates) trackExpiry(k config.Certificate) error {
	cert, err := k.Files().Load()
	if err != nil {
		return err
	}
	c.otherLeaves[k.CertFile] = cert.Leaf
	c.rebuild()
	return nil
}

// setFiles switches listeners to other files. On error, no listener is changed.
func (c *certificates) setFiles(files map[string]tlsFiles) error {
	for key, f := range files {
		if c.listeners[key] == nil {
			continue
		}
		if err := c.loadNew(f); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	for key, f := range files {
		if l := c.listeners[key]; l != nil {
			l.files = f
		}
	}
	c.rebuild()
	return nil
}

// loadNew loads the files that are not loaded yet.
func (c *certificates) loadNew(files tlsFiles) error {
	for _, k := range files.pairs {
		if c.pairs[k] != nil {
			continue
		}
		p := &keyPair{watchedFiles: watchedFiles{files: []string{k.CertFile, k.KeyFile, k.ChainFile, k.KeyPasswordFile}}, source: k}
		p.hasChanged(false)
		if _, err := p.load(); err != nil {
			return err
		}
		c.pairs[k] = p
	}
	if files.verifiesClients() && c.clientTrusts[files.clients] == nil {
		a := &clientTrust{watchedFiles: watchedFiles{files: files.clients.Files()}, source: files.clients}
		a.hasChanged(false)
		if _, err := a.load(); err != nil {
			return err
		}
		c.clientTrusts[files.clients] = a
	}
	return nil
}

// reload reloads the files that have changed. If the "settle" argument is true, a changed file is
// loaded only once two consecutive calls see the same version, because a renewal writes the
// certificate and its key separately.
func (c *certificates) reload(settle bool) {
	some := false
	var failures []watchedFiles
	report := func(w watchedFiles, changed bool, err error, more ...any) {
		switch {
		case err != nil:
			c.log.Error("certificate not reloaded", "file", w.files[0], "error", err, "advice", "the previous certificate remains in use")
		case changed:
			some = true
			c.log.Info("certificate reloaded", append([]any{"file", w.files[0]}, more...)...)
		}
		// Several key pairs can share the file at fault.
		if w.failure != nil && !slices.ContainsFunc(failures, func(f watchedFiles) bool { return f.failure.Error() == w.failure.Error() }) {
			failures = append(failures, w)
		}
	}
	for _, p := range c.pairs {
		changed, err := p.reload(settle, p.load)
		report(p.watchedFiles, changed, err, "not_after", p.cert.Leaf.NotAfter.UTC())
	}
	for _, a := range c.clientTrusts {
		a.files = a.source.Files() // the directories can have new files
		changed, err := a.reload(settle, a.load)
		report(a.watchedFiles, changed, err, "crls", len(a.CRLs))
	}
	slices.SortFunc(failures, func(a, b watchedFiles) int { return slices.Compare(a.files, b.files) })
	c.failures.Store(&failures)
	if some {
		c.rebuild()
	}
}

// reloadFailures returns the files that the last call of reload left unloaded. It is safe for
// concurrent use.
func (c *certificates) reloadFailures() []watchedFiles {
	if all := c.failures.Load(); all != nil {
		return *all
	}
	return nil
}

// rebuild regenerates the configuration of every listener from the loaded files, and drops the
// files that are no longer used.
func (c *certificates) rebuild() {
	usedPairs, usedTrusts := map[config.Certificate]bool{}, map[clientca.Source]bool{}
	for _, l := range c.listeners {
		t, index := l.base.Clone(), certificateIndex{}
		t.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) { return l.selectCertificate(index, hello) }
		for _, k := range l.files.pairs {
			index.add(c.pairs[k].cert)
			usedPairs[k] = true
		}
		if l.files.verifiesClients() {
			c.clientTrusts[l.files.clients].applyTo(t)
			usedTrusts[l.files.clients] = true
		}
		l.current.Store(t)
	}
	maps.DeleteFunc(c.pairs, func(k config.Certificate, _ *keyPair) bool { return !usedPairs[k] })
	maps.DeleteFunc(c.clientTrusts, func(s clientca.Source, _ *clientTrust) bool { return !usedTrusts[s] })
	crls := c.crlsByFile()
	c.crls.Store(&crls)
	leaves := maps.Clone(c.otherLeaves)
	for k, p := range c.pairs {
		leaves[k.CertFile] = p.cert.Leaf
	}
	c.leaves.Store(&leaves)
}

// load reads the key pair and reports whether the certificate has changed.
func (p *keyPair) load() (changed bool, err error) {
	cert, err := p.source.Files().Load()
	if err != nil {
		return false, err
	}
	changed = !slices.EqualFunc(cert.Certificate, p.cert.Certificate, bytes.Equal)
	p.cert = cert
	return changed, nil
}

// expiryWarning is how long before its expiry a certificate is reported as a problem. Automatic
// renewal happens earlier than that.
const expiryWarning = 14 * 24 * time.Hour

// expiringSoon returns the expiry times that are less than expiryWarning away, by file.
func (c *certificates) expiringSoon(now time.Time) map[string]time.Time {
	soon := map[string]time.Time{}
	for file, end := range c.expiryTimes() {
		if end.Sub(now) < expiryWarning {
			soon[file] = end
		}
	}
	return soon
}

// expiryTimes returns the expiry time of every certificate in use, by file.
func (c *certificates) expiryTimes() map[string]time.Time {
	times := map[string]time.Time{}
	for file, leaf := range c.currentLeaves() {
		times[file] = leaf.NotAfter
	}
	return times
}

// currentLeaves returns every certificate in use, by file. It is safe for concurrent use.
func (c *certificates) currentLeaves() map[string]*x509.Certificate {
	if all := c.leaves.Load(); all != nil {
		return *all
	}
	return nil
}

var expiryDesc = prometheus.NewDesc("quorate_certificate_expiry_timestamp_seconds", "Expiry time of a certificate in use, as a Unix timestamp.", []string{"file"}, nil)

var crlExpiryDesc = prometheus.NewDesc("quorate_crl_expiry_timestamp_seconds", "Earliest expiry time of the certificate revocation lists in a file, as a Unix timestamp.", []string{"file"}, nil)

func (*certificates) Describe(ch chan<- *prometheus.Desc) {
	ch <- expiryDesc
	ch <- crlExpiryDesc
}

// Collect implements prometheus.Collector. It is safe for concurrent use.
func (c *certificates) Collect(ch chan<- prometheus.Metric) {
	for file, l := range c.currentCRLs() {
		ch <- prometheus.MustNewConstMetric(crlExpiryDesc, prometheus.GaugeValue, float64(l.NextUpdate.Unix()), file)
	}
	for file, end := range c.expiryTimes() {
		ch <- prometheus.MustNewConstMetric(expiryDesc, prometheus.GaugeValue, float64(end.Unix()), file)
	}
}
