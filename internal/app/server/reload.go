package server

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/app/hostenv"
)

// certCheckInterval is how often certificate files are checked for changes.
const certCheckInterval = time.Second

// reloader applies changes to the configuration and related files at run time:
//
//	SIGHUP         certificates, tokens, cluster secret, advertise key, log level, timeouts,
//	               limits, trusted proxies, the sections upstream and tracing
//	SIGUSR1        reopens the log files
//	automatically  certificates whose files have changed
//
// The admin API offers the same operations as the signals. Changes to other keys are logged and take
// effect at the next restart. docs/configuration.md marks the reloadable keys.
type reloader struct {
	s         *Server
	load      func() (*config.Config, error)
	hup, usr1 chan os.Signal
	requests  chan func() // operations from the admin API, which Run executes

	// The following fields are used only by Run.
	running *config.Config    // the configuration in effect
	digests map[string]string // digests of the files in effect, by key
}

// newReloader installs the signal handlers immediately, so that the signals cannot terminate the
// process before Run starts.
func newReloader(s *Server, load func() (*config.Config, error)) *reloader {
	r := &reloader{
		s: s, load: load,
		hup: make(chan os.Signal, 1), usr1: make(chan os.Signal, 1), requests: make(chan func()),
		running: s.cfg, digests: fileDigests(s.cfg),
	}
	if read, err := readCredentials(s.cfg, s.cfg); err == nil { // opening the components reports an error
		s.localDigests.update(s.cfg, &read)
	}
	hostenv.NotifyReload(r.hup, r.usr1)
	return r
}

// close removes the signal handlers.
func (r *reloader) close() {
	signal.Stop(r.hup)
	signal.Stop(r.usr1)
}

// Run handles reloads until ctx is canceled.
func (r *reloader) Run(ctx context.Context) error {
	tick := time.NewTicker(certCheckInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-r.hup:
			r.reload()
		case <-r.usr1:
			r.reopenLogs()
		case operation := <-r.requests:
			operation()
		case <-tick.C:
			r.s.certificates.reload(true)
			r.s.certificates.tickets.Rotate()
			r.s.configFile.refresh(r.s.options.ConfigFile, r.load, r.s.replica.State().State.Settings(), len(r.s.sharedKeyDrift()) > 0)
		}
	}
}

// Reload reloads the configuration and waits for the result.
func (r *reloader) Reload(ctx context.Context) (result admin.ReloadResult, err error) {
	err = r.execute(ctx, func() (err error) {
		result, err = r.reload()
		return err
	})
	return result, err
}

// ReopenLogs reopens the log files and waits for the result.
func (r *reloader) ReopenLogs(ctx context.Context) error { return r.execute(ctx, r.reopenLogs) }

// execute runs an operation on the goroutine of Run. Canceling ctx has no effect once it has started.
func (r *reloader) execute(ctx context.Context, operation func() error) error {
	done := make(chan error, 1)
	select {
	case r.requests <- func() { done <- operation() }:
		return <-done
	case <-ctx.Done():
		return ctx.Err()
	}
}

// reload reloads the configuration and logs the result.
func (r *reloader) reload() (admin.ReloadResult, error) {
	defer r.s.supervisor.Reloading()()
	changed, restart, err := r.applyConfig()
	if err != nil {
		r.s.log.Error("configuration not reloaded", "errors", strings.Split(err.Error(), "\n"))
		return admin.ReloadResult{}, err
	}
	result := admin.ReloadResult{Changed: append([]string{}, changed...), NeedsRestart: append([]string{}, restart...)}
	r.s.log.Info("configuration reloaded", "changed", result.Changed, "needs_restart", result.NeedsRestart)
	r.s.warnIgnoredSharedKeys()
	return result, nil
}

// applyConfig loads the configuration and applies the reloadable keys. It returns the keys that
// were changed and those that require a restart. It reads all files before it changes anything.
func (r *reloader) applyConfig() (changed, restart []string, err error) {
	conf, err := r.load()
	if err != nil {
		return nil, nil, err
	}
	if _, err := clusterSecrets(conf); err != nil {
		return nil, nil, err
	}
	next, held := mergeReloadable(r.running, conf), fileDigests(conf)
	t, err := readCredentials(next, conf)
	if err != nil {
		return nil, nil, err
	}
	upstream, err := proxyUpstream(next)
	if err != nil {
		return nil, nil, err
	}
	traces, err := tracingSettings(next, r.s.options.Version)
	if err != nil {
		return nil, nil, err
	}
	if t.secrets != nil {
		if err := r.s.replica.CheckSecrets(t.secrets); err != nil {
			return nil, nil, fmt.Errorf("cluster.secret_file: %w", err)
		}
	}
	keyring, err := acmeKeyring(next)
	if err == nil {
		err = r.s.acme.store.CheckKeyring(keyring)
	}
	if err != nil {
		return nil, nil, err
	}
	if err := r.s.certificates.setFiles(listenerFiles(next)); err != nil {
		return nil, nil, err
	}

	for _, w := range conf.Warnings {
		r.s.log.Warn("configuration", "warning", w)
	}
	r.s.certificates.reload(false)
	changed = config.Changed(r.running, next)
	restart = slices.DeleteFunc(config.Changed(next, conf), func(key string) bool { return strings.HasPrefix(key, "shared.") })
	for _, key := range credentialKeys {
		if !t.taken[key] || held[key] == r.digests[key] {
			continue
		}
		r.digests[key] = held[key]
		changed = appendUnique(changed, key)
	}
	if !slices.Equal(keyring.IDs(), r.s.acme.store.Keyring().IDs()) {
		r.s.acme.store.SetKeyring(keyring)
	}
	if err := t.applyTo(r.s); err != nil {
		return nil, nil, err
	}
	if err := r.s.options.Logs.SetLevel(next.Log.Level); err != nil {
		return nil, nil, err
	}
	r.s.proxy.Tune(proxyTuning(next.Traffic, r.s.log))
	r.s.tracer.Configure(traces)
	configureFiles(r.s.proxy.Settings().Files, next, conf)
	if err := r.s.useUpstream(next, upstream); err != nil {
		return nil, nil, err
	}
	for _, key := range slices.Concat(upstreamFileKeys, acmeFileKeys, tracingFileKeys) {
		if held[key] != r.digests[key] {
			r.digests[key] = held[key]
			changed = appendUnique(changed, key)
		}
	}
	r.running = next
	r.s.latestCfg.Store(conf)
	r.s.configFile.current.Store(conf)
	r.s.localDigests.update(next, &t)
	return changed, restart, nil
}

// appendUnique appends a key to the list unless it is already present.
func appendUnique(keys []string, key string) []string {
	if slices.Contains(keys, key) {
		return keys
	}
	return append(keys, key)
}

// mergeReloadable returns a copy of the running configuration with the reloadable values taken from
// conf.
//
// Keys that control who may connect, such as client_auth or whether tokens are required, are not
// reloadable. Otherwise a reload could remove one protection while its replacement still awaits a
// restart.
func mergeReloadable(running, conf *config.Config) *config.Config {
	next := *running
	next.Log.Level, next.Upstream, next.ACME, next.Tracing = conf.Log.Level, conf.Upstream, conf.ACME, conf.Tracing
	t, u := &next.Traffic, conf.Traffic
	t.TrustedProxies, t.Timeouts, t.BodyMinRate, t.Limits = u.TrustedProxies, u.Timeouts, u.BodyMinRate, u.Limits
	t.MaxSlowUploads, t.TrustClientCertHeaders = u.MaxSlowUploads, u.TrustClientCertHeaders
	t.AllowedDirectories = u.AllowedDirectories
	replaceFileName(&next.Cluster.SecretFile, conf.Cluster.SecretFile)
	if next.Cluster.TLS.CertFile != "" && conf.Cluster.TLS.CertFile != "" {
		next.Cluster.TLS = conf.Cluster.TLS
	}
	replaceFileName(&next.Admin.TokensFile, conf.Admin.TokensFile)
	replaceFileName(&next.MCMP.TokensFile, conf.MCMP.TokensFile)
	replaceFileName(&next.MCMP.Advertise.SecurityKeyFile, conf.MCMP.Advertise.SecurityKeyFile)

	a, b := &next.Admin.TLS, conf.Admin.TLS
	if a.CertFile != "" && b.CertFile != "" {
		a.CertFile, a.KeyFile, a.KeyPairOptions = b.CertFile, b.KeyFile, b.KeyPairOptions
	}
	replaceFileName(&a.ClientCAFile, b.ClientCAFile)
	mergeClientVerification(&a.ClientVerification, b.ClientVerification)
	t.Listeners = slices.Clone(t.Listeners)
	for i := range t.Listeners {
		a := &t.Listeners[i]
		if len(t.Listeners) != len(u.Listeners) || a.Address != u.Listeners[i].Address || a.TLS == nil || u.Listeners[i].TLS == nil {
			continue
		}
		files, from := *a.TLS, u.Listeners[i].TLS
		files.Certificates = from.Certificates
		mergeTLSFiles(&files.TLS, from.TLS)
		a.TLS = &files
	}
	m, n := &next.MCMP, conf.MCMP
	m.Listeners = slices.Clone(m.Listeners)
	for i := range m.Listeners {
		a := &m.Listeners[i]
		if len(m.Listeners) != len(n.Listeners) || a.Address != n.Listeners[i].Address || a.TLS == nil || n.Listeners[i].TLS == nil {
			continue
		}
		files, from := *a.TLS, n.Listeners[i].TLS
		mergeTLSFiles(&files, *from)
		a.TLS = &files
	}
	return &next
}

// mergeTLSFiles takes the reloadable values of a listener's tls section from a new configuration.
func mergeTLSFiles(running *config.TLS, conf config.TLS) {
	running.CertFile, running.KeyFile, running.KeyPairOptions = conf.CertFile, conf.KeyFile, conf.KeyPairOptions
	replaceFileName(&running.ClientCAFile, conf.ClientCAFile)
	mergeClientVerification(&running.ClientVerification, conf.ClientVerification)
}

// replaceFileName replaces a configured file name with a new one. It does nothing if either name is
// empty, because a reload cannot add or remove a file.
func replaceFileName(file *string, by string) {
	if *file != "" && by != "" {
		*file = by
	}
}

// reopenLogs reopens the log files and logs the result.
func (r *reloader) reopenLogs() error {
	err := r.s.options.Logs.Reopen()
	if err != nil {
		r.s.log.Error("failed to reopen a log file", "output", r.running.Log.Output, "error", err)
	}
	if r.s.access != nil {
		if e := r.s.access.Reopen(); e != nil {
			err = e
			r.s.log.Error("failed to reopen a log file", "output", r.running.AccessLog.Output, "error", e)
		}
	}
	if err == nil {
		r.s.log.Info("logs reopened", "log", r.running.Log.Output, "access_log", r.running.AccessLog.Output)
	}
	return err
}
