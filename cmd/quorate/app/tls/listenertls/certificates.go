package listenertls

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/filewatch"
	"github.com/quorate/quorate/cmd/quorate/app/tls/autotls"
	"github.com/quorate/quorate/cmd/quorate/app/tls/tlstickets"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/internal/clientca"
)

// Certificates manages the TLS material of all listeners: certificates, client CAs and CRLs. Each
// handshake fetches the listener's current configuration, so a reload involves no other component:
//
//	files ──reload──► key pairs, CAs ──rebuild──► listener ◄──GetConfigForClient── handshake
//
// If a file is invalid, or clients would reject it, its previous contents stay in use. Once the replica is running, only one
// goroutine calls the methods that change it.
type Certificates struct {
	log          *slog.Logger
	started      time.Time
	pairs        map[config.Certificate]*keyPair
	clientTrusts map[clientca.Source]*clientTrust
	listeners    map[string]*listenerTLS // by configuration key
	sections     map[string]*Section     // by configuration key; see Watch
	traffic      []*listenerTLS          // does not change once the replica is running
	Tickets      *tlstickets.Keyring     // for traffic listeners

	chains   atomic.Pointer[map[string]certfile.Summary] // all certificates in use, by file
	crls     atomic.Pointer[map[string]*clientca.CRL]    // see crlsByFile
	failures atomic.Pointer[[]filewatch.Files]           // those whose latest version could not be loaded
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
	names   atomic.Pointer[servedNames]
	conns   clientca.Conns
}

// New returns a Certificates without listeners.
func New(log *slog.Logger) *Certificates {
	return &Certificates{
		log:          log,
		started:      time.Now(),
		pairs:        map[config.Certificate]*keyPair{},
		clientTrusts: map[clientca.Source]*clientTrust{},
		Tickets:      tlstickets.NewKeyring(),
		listeners:    map[string]*listenerTLS{},
		sections:     map[string]*Section{},
	}
}

// addListener returns the TLS configuration for a listener. The "key" argument is the configuration
// key of its tls section, and "base" holds the settings that never change. Sessions survive a
// Reload, because their client certificates are checked again on resumption.
func (c *Certificates) addListener(key string, files tlsFiles, base *tls.Config) (*tls.Config, error) {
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

// setFiles switches listeners to other files. On error, no listener is changed.
func (c *Certificates) setFiles(files map[string]tlsFiles) error {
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
func (c *Certificates) loadNew(files tlsFiles) error {
	for _, k := range files.pairs {
		if c.pairs[k] != nil {
			continue
		}
		p := &keyPair{Names: []string{k.CertFile, k.KeyFile, k.ChainFile, k.KeyPasswordFile}, source: k}
		p.HasChanged(false)
		if _, err := p.load(); err != nil {
			return err
		}
		c.pairs[k] = p
	}
	if files.verifiesClients() && c.clientTrusts[files.clients] == nil {
		a := &clientTrust{Names: files.clients.Files(), source: files.clients}
		a.HasChanged(false)
		if _, err := a.load(); err != nil {
			return err
		}
		c.clientTrusts[files.clients] = a
	}
	return nil
}

// Reload reloads the files that have changed. If the "awaitStable" argument is true, a changed file is
// loaded only once two consecutive calls see the same version, because a renewal writes the
// certificate and its key separately. It returns the keys of the Sections that have new contents.
func (c *Certificates) Reload(awaitStable bool) (renewedSections []string) {
	some := false
	var failures []filewatch.Files
	report := func(w filewatch.Files, changed bool, err error, more ...any) {
		switch {
		case err != nil:
			c.log.Error("certificate not reloaded", "file", w.Names[0], "error", err, "advice", "the previous certificate remains in use")
		case changed:
			some = true
			c.log.Info("certificate reloaded", append([]any{"file", w.Names[0]}, more...)...)
		}
		// Several key pairs can share the file at fault.
		if w.Failure != nil && !slices.ContainsFunc(failures, func(f filewatch.Files) bool { return f.Failure.Error() == w.Failure.Error() }) {
			failures = append(failures, w)
		}
	}
	for _, p := range c.pairs {
		changed, err := p.Reload(awaitStable, p.load)
		report(p.Files, changed, err, "not_after", certfile.Summarize(&p.cert).NotAfter.UTC())
	}
	for _, a := range c.clientTrusts {
		changed, err := a.reload(awaitStable)
		report(a.Files, changed, err, "crls", len(a.CRLs))
		if changed && a.IncompleteFile != "" {
			c.log.Warn("CA file is incomplete", "file", a.IncompleteFile, "advice", "the connections of a removed CA stay open until the file is repaired")
		}
	}
	for key, s := range c.sections {
		changed, err := s.files.Reload(awaitStable, s.reload)
		report(s.files, changed, err, s.logAttributes()...)
		if changed {
			renewedSections = append(renewedSections, key)
		}
	}
	slices.SortFunc(failures, func(a, b filewatch.Files) int { return slices.Compare(a.Names, b.Names) })
	c.failures.Store(&failures)
	if some {
		c.rebuild()
	}
	return renewedSections
}

// ReloadFailures returns the files that the last call of Reload left unloaded. It is safe for
// concurrent use.
func (c *Certificates) ReloadFailures() []filewatch.Files {
	if all := c.failures.Load(); all != nil {
		return *all
	}
	return nil
}

// rebuild regenerates the configuration of every listener from the loaded files, closes the
// connections that they exclude, and drops the files that are no longer used.
func (c *Certificates) rebuild() {
	c.closeUntrusted() // first; see clientca.Conns.SetTrust
	usedPairs := map[config.Certificate]bool{}
	usedTrusts := map[clientca.Source]bool{}
	for _, l := range c.listeners {
		t, index := l.base.Clone(), certificateIndex{}
		t.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) { return l.selectCertificate(index, hello) }
		for _, k := range l.files.pairs {
			index.add(c.pairs[k].cert)
			usedPairs[k] = true
		}
		l.names.Store(c.addFormerNames(index, l.files.pairs))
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
	chains := map[string]certfile.Summary{}
	for _, s := range c.sections {
		s.addChainTo(chains)
	}
	for k, p := range c.pairs {
		chains[k.CertFile] = certfile.Summarize(&p.cert)
	}
	c.chains.Store(&chains)
}

// Reconfigure switches the listeners to the files that cfg names. On error, no listener is changed.
func (c *Certificates) Reconfigure(cfg *config.Config) error { return c.setFiles(listenerFiles(cfg)) }
