package server

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/base/textfile"
)

// certificates has the TLS of all listeners: the certificates that they show, and the
// authorities that sign clients' certificates. Each handshake takes the listener's current
// TLS, so nothing else has to know of a change:
//
//	files ──look──► pairs, authorities ──build──► listener ◄──GetConfigForClient── handshake
//
// If a file cannot be used, the old contents stay in use. Once the replica runs, only one
// goroutine calls look and change.
type certificates struct {
	log         *slog.Logger
	pairs       map[config.Certificate]*pair
	authorities map[string]*authority
	listeners   map[string]*listenerTLS // by their key in the configuration

	fixed    map[string]time.Time                 // ends of the certificates that are not a listener's, by file
	notAfter atomic.Pointer[map[string]time.Time] // ends of all certificates in use, by file
}

// pair is a certificate chain and its key.
type pair struct {
	watched
	cert tls.Certificate
}

// authority is a file with the authorities that sign clients' certificates.
type authority struct {
	watched
	pool *x509.CertPool
}

// tlsFiles are the files of one listener. A client that names no host, or one without a
// certificate here, gets the first pair.
type tlsFiles struct {
	pairs    []config.Certificate
	clientCA string // "" = none
}

// listenerTLS is the TLS of one listener.
type listenerTLS struct {
	files   tlsFiles
	base    *tls.Config // all but the contents of the files
	current atomic.Pointer[tls.Config]
}

func newCertificates(log *slog.Logger) *certificates {
	return &certificates{
		log:         log,
		pairs:       map[config.Certificate]*pair{},
		authorities: map[string]*authority{},
		listeners:   map[string]*listenerTLS{},
		fixed:       map[string]time.Time{},
	}
}

// listen makes the TLS of a listener. key is that of its section tls in the configuration, and
// base has the settings that never change. The returned config has the keys of session
// tickets, so sessions survive a change of the files. crypto/tls does not resume a session if
// the client's certificate is no longer accepted.
func (c *certificates) listen(key string, files tlsFiles, base *tls.Config) (*tls.Config, error) {
	if err := c.add(files); err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	l := &listenerTLS{files: files, base: base}
	c.listeners[key] = l
	c.build()
	out := base.Clone()
	out.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return l.current.Load(), nil }
	return out, nil
}

// listenerTLS makes the TLS of a listener. key is that of its section tls in the configuration.
func (s *Server) listenerTLS(key, clientAuth, minVersion string, verify func(tls.ConnectionState) error, protocols ...string) (*tls.Config, error) {
	if slices.Contains(protocols, "http/1.1") { // crypto/tls rejects a client that offers only unlisted protocols
		protocols = append(slices.Clip(protocols), "http/1.0")
	}
	base := &tls.Config{MinVersion: tlsVersion(minVersion), NextProtos: protocols, VerifyConnection: verify}
	switch clientAuth {
	case "ask": // whoever reads the certificate checks it, see clientCAs
		base.ClientAuth = tls.RequestClientCert
	case "request":
		base.ClientAuth = tls.VerifyClientCertIfGiven
	case "require":
		base.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return s.certificates.listen(key, filesOf(s.conf)[key], base)
}

// clientCAs returns a function that returns the authorities of clients at a listener, as last read.
func (c *certificates) clientCAs(key string) func() *x509.CertPool {
	l := c.listeners[key]
	return func() *x509.CertPool { return l.current.Load().ClientCAs }
}

// keep remembers when a certificate ends that does not belong to a listener.
func (c *certificates) keep(k config.Certificate) error {
	cert, err := textfile.Pair(k.CertFile, k.KeyFile)
	if err != nil {
		return err
	}
	c.fixed[k.CertFile] = cert.Leaf.NotAfter
	c.build()
	return nil
}

// change gives other files to listeners. After an error all listeners keep theirs.
func (c *certificates) change(files map[string]tlsFiles) error {
	for key, f := range files {
		if c.listeners[key] == nil {
			continue
		}
		if err := c.add(f); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	for key, f := range files {
		if l := c.listeners[key]; l != nil {
			l.files = f
		}
	}
	c.build()
	return nil
}

// add reads the files that are new.
func (c *certificates) add(files tlsFiles) error {
	for _, k := range files.pairs {
		if c.pairs[k] != nil {
			continue
		}
		p := &pair{watched: watched{files: []string{k.CertFile, k.KeyFile}}}
		p.changed(false)
		if _, err := p.load(); err != nil {
			return err
		}
		c.pairs[k] = p
	}
	if file := files.clientCA; file != "" && c.authorities[file] == nil {
		a := &authority{watched: watched{files: []string{file}}}
		a.changed(false)
		if _, err := a.load(); err != nil {
			return err
		}
		c.authorities[file] = a
	}
	return nil
}

// look reads the files again that have changed. With settle it waits until they were the same
// at two looks in a row: a renewal writes the certificate and its key one after the other.
func (c *certificates) look(settle bool) {
	some := false
	tell := func(file string, news bool, err error, more ...any) {
		switch {
		case err != nil:
			c.log.Error("certificate not reloaded", "file", file, "error", err, "advice", "the previous certificate remains in use")
		case news:
			some = true
			c.log.Info("certificate reloaded", append([]any{"file", file}, more...)...)
		}
	}
	for _, p := range c.pairs {
		if p.changed(settle) {
			news, err := p.load()
			tell(p.files[0], news, err, "not_after", p.cert.Leaf.NotAfter.UTC())
		}
	}
	for _, a := range c.authorities {
		if a.changed(settle) {
			news, err := a.load()
			tell(a.files[0], news, err)
		}
	}
	if some {
		c.build()
	}
}

// build gives each listener its TLS from the files as last read, and forgets files that no
// listener uses any more.
func (c *certificates) build() {
	usedPairs, usedAuthorities := map[config.Certificate]bool{}, map[string]bool{}
	for _, l := range c.listeners {
		t, index := l.base.Clone(), certificateIndex{}
		t.GetCertificate = index.get
		for _, k := range l.files.pairs {
			index.add(c.pairs[k].cert)
			usedPairs[k] = true
		}
		if file := l.files.clientCA; file != "" {
			t.ClientCAs = c.authorities[file].pool
			usedAuthorities[file] = true
		}
		l.current.Store(t)
	}
	maps.DeleteFunc(c.pairs, func(k config.Certificate, _ *pair) bool { return !usedPairs[k] })
	maps.DeleteFunc(c.authorities, func(file string, _ *authority) bool { return !usedAuthorities[file] })
	notAfter := maps.Clone(c.fixed)
	for k, p := range c.pairs {
		notAfter[k.CertFile] = p.cert.Leaf.NotAfter
	}
	c.notAfter.Store(&notAfter)
}

// load reads the pair. news says that it is another certificate than before.
func (p *pair) load() (news bool, err error) {
	cert, err := textfile.Pair(p.files[0], p.files[1])
	if err != nil {
		return false, err
	}
	news = !slices.EqualFunc(cert.Certificate, p.cert.Certificate, bytes.Equal)
	p.cert = cert
	return news, nil
}

func (a *authority) load() (news bool, err error) {
	pool, err := textfile.Pool(a.files[0])
	if err != nil {
		return false, err
	}
	news = !pool.Equal(a.pool)
	a.pool = pool
	return news, nil
}

// watched are files that belong together.
type watched struct {
	files      []string
	used, seen []os.FileInfo // when last read; when last looked at. nil: not there
}

// changed says whether the files have changed since they were last read. The caller must then
// read them. With settle it is true only if they are as they were at the look before.
func (w *watched) changed(settle bool) bool {
	now := make([]os.FileInfo, len(w.files))
	for i, f := range w.files {
		now[i], _ = os.Stat(f) // nil if it is not there; reading it reports the error
	}
	before := w.seen
	w.seen = now
	if slices.EqualFunc(now, w.used, sameFile) || settle && !slices.EqualFunc(now, before, sameFile) {
		return false
	}
	w.used = now
	return true
}

func sameFile(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

// endSoon is how long before its end a certificate is a problem. Automatic renewal happens
// earlier.
const endSoon = 14 * 24 * time.Hour

// ending has the certificates that end soon, by file.
func (c *certificates) ending(now time.Time) map[string]time.Time {
	soon := map[string]time.Time{}
	for file, end := range c.ends() {
		if end.Sub(now) < endSoon {
			soon[file] = end
		}
	}
	return soon
}

// ends is when each certificate in use ends, by file.
func (c *certificates) ends() map[string]time.Time {
	if all := c.notAfter.Load(); all != nil {
		return *all
	}
	return nil
}

var expiryDesc = prometheus.NewDesc("quorate_certificate_expiry_timestamp_seconds", "Expiry time of a certificate in use, as a Unix timestamp.", []string{"file"}, nil)

func (*certificates) Describe(ch chan<- *prometheus.Desc) { ch <- expiryDesc }

// Collect may be called at any time.
func (c *certificates) Collect(ch chan<- prometheus.Metric) {
	for file, end := range c.ends() {
		ch <- prometheus.MustNewConstMetric(expiryDesc, prometheus.GaugeValue, float64(end.Unix()), file)
	}
}
