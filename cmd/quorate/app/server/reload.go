package server

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/handover"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/cmd/quorate/app/tls/listenertls"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/proxy"
)

// certCheckInterval is how often certificate files are checked for changes.
const certCheckInterval = time.Second

// reloader applies changes to the configuration and related files at run time:
//
//	SIGHUP         certificates, tokens, cluster secret, advertise key, log level, timeouts,
//	               limits, trusted proxies, the sections upstream and tracing
//	SIGUSR1        reopens the log files
//	automatically  certificate, key, CA and CRL files that have changed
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
		running: s.cfg, digests: localconfig.FileDigests(s.cfg),
	}
	if read, err := localconfig.ReadCredentials(s.cfg, s.cfg); err == nil { // opening the components reports an error
		s.localDigests.Update(s.cfg, &read)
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
			r.reloadCertificates()
			r.s.certificates.Tickets.Rotate()
			r.s.configFile.refresh(r.s.options.ConfigFile, r.load, r.s.replica.State().State.Settings(), len(r.s.sharedKeyDrift()) > 0)
		}
	}
}

// catchUp repeats the reloads and log rotations that the predecessor has handled since this process has read
// its configuration. Run must not have started.
func (r *reloader) catchUp() error {
	_ = r.reopenOwnLogs() // the files that are open still work
	conf, err := r.load()
	if err == nil && len(config.Changed(r.running, conf)) > 0 {
		_, err = r.reload()
	}
	return err
}

// forwardSignals passes the signals that this process has received since Run has ended, or still receives, to
// its successor. It returns when ctx is canceled and none is left.
func (r *reloader) forwardSignals(ctx context.Context, to *handover.Link) {
	for ctx.Err() == nil || len(r.hup)+len(r.usr1) > 0 {
		select {
		case <-r.hup:
			to.Send(handover.Message{Reload: true})
		case <-r.usr1:
			to.Send(handover.Message{ReopenLogs: true})
		case <-ctx.Done():
		}
	}
}

// raise acts like a signal for one of the reloader's channels.
func raise(signals chan<- os.Signal) {
	select {
	case signals <- nil:
	default: // one is already pending
	}
}

// reloadCertificates applies the TLS files that have changed. It records their digests, so that a later
// reload of the configuration does not list them as its own changes.
func (r *reloader) reloadCertificates() {
	for _, section := range r.s.certificates.Reload(true) {
		for key, digest := range localconfig.FileDigests(r.running) {
			if strings.HasPrefix(key, section+".") {
				r.digests[key] = digest
			}
		}
	}
}

// Reload reloads the configuration and waits for the result.
func (r *reloader) Reload(ctx context.Context) (result api.ReloadResult, err error) {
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
func (r *reloader) reload() (api.ReloadResult, error) {
	defer r.s.supervisor.Reloading()()
	changed, restart, err := r.applyConfig()
	if err != nil {
		r.s.log.Error("configuration not reloaded", "errors", strings.Split(err.Error(), "\n"))
		return api.ReloadResult{}, err
	}
	result := api.ReloadResult{Changed: append([]string{}, changed...), NeedsRestart: append([]string{}, restart...)}
	r.s.log.Info("configuration reloaded", "changed", result.Changed, "needs_restart", result.NeedsRestart)
	result.IgnoredShared = slices.Sorted(maps.Keys(r.s.sharedKeyDrift()))
	r.s.warnIgnoredSharedKeys()
	for _, files := range r.s.certificates.ReloadFailures() {
		result.UnusableFiles = append(result.UnusableFiles, files.Failure.Error())
	}
	return result, nil
}

// applyConfig loads the configuration and applies the reloadable keys. It returns the keys that
// were changed and those that require a restart. It reads all files before it changes anything.
func (r *reloader) applyConfig() (changed, restart []string, err error) {
	conf, err := r.load()
	if err != nil {
		return nil, nil, err
	}
	if _, err := localconfig.ClusterSecrets(conf); err != nil {
		return nil, nil, err
	}
	next := localconfig.MergeReloadable(r.running, conf)
	held := localconfig.FileDigests(conf)
	var clusterFiles *listenertls.Section
	if localconfig.ReloadsClusterTLS(next, conf) {
		if clusterFiles, err = listenertls.LoadCluster(next); err != nil {
			return nil, nil, err
		}
	}
	upstreamFiles, err := listenertls.LoadUpstream(next)
	if err != nil {
		return nil, nil, err
	}
	t, err := localconfig.ReadCredentials(next, conf)
	if err != nil {
		return nil, nil, err
	}
	upstream, err := localconfig.ProxyUpstream(next)
	if err != nil {
		return nil, nil, err
	}
	traces, err := localconfig.TracingSettings(next, r.s.options.Version)
	if err != nil {
		return nil, nil, err
	}
	if t.Secrets != nil {
		if err := r.s.replica.CheckSecrets(t.Secrets); err != nil {
			return nil, nil, fmt.Errorf("cluster.secret_file: %w", err)
		}
	}
	keyring, err := localconfig.ACMEKeyring(next)
	if err == nil {
		err = r.s.acme.store.CheckKeyring(keyring)
	}
	if err != nil {
		return nil, nil, err
	}
	if err := r.s.certificates.CheckSuccessors(clusterFiles, upstreamFiles); err != nil {
		return nil, nil, err
	}
	if err := r.s.certificates.Reconfigure(next); err != nil {
		return nil, nil, err
	}

	for _, w := range conf.Warnings {
		r.s.log.Warn("configuration", "warning", w)
	}
	changed = config.Changed(r.running, next)
	restart = slices.DeleteFunc(config.Changed(next, conf), func(key string) bool { return strings.HasPrefix(key, "shared.") })
	for _, key := range localconfig.CredentialKeys {
		if !t.Taken[key] || held[key] == r.digests[key] {
			continue
		}
		r.digests[key] = held[key]
		changed = appendUnique(changed, key)
	}
	if !slices.Equal(keyring.IDs(), r.s.acme.store.Keyring().IDs()) {
		r.s.acme.store.SetKeyring(keyring)
	}
	if err := r.s.useCredentials(&t); err != nil {
		return nil, nil, err
	}
	if err := r.s.options.Logs.SetLevel(next.Log.Level); err != nil {
		return nil, nil, err
	}
	r.s.proxy.Tune(localconfig.ProxyTuning(next.Traffic, r.s.log))
	r.s.tracer.Configure(traces)
	localconfig.ConfigureFiles(r.s.proxy.Settings().Files, next, conf)
	if err := r.s.useUpstream(next, upstream); err != nil {
		return nil, nil, err
	}
	if clusterFiles != nil {
		r.s.certificates.Watch(clusterFiles, r.s.renewClusterTLS)
	}
	r.s.certificates.Watch(upstreamFiles, r.s.renewUpstreamTLS)
	r.s.certificates.Reload(false)
	for _, key := range slices.Concat(localconfig.UpstreamFileKeys, localconfig.ACMEFileKeys, localconfig.TracingFileKeys) {
		if held[key] != r.digests[key] {
			r.digests[key] = held[key]
			changed = appendUnique(changed, key)
		}
	}
	r.s.shareAdmission(next)
	r.running = next
	r.s.latestCfg.Store(conf)
	r.s.configFile.current.Store(conf)
	r.s.localDigests.Update(next, &t)
	return changed, restart, nil
}

// appendUnique appends a key to the list unless it is already present.
func appendUnique(keys []string, key string) []string {
	if slices.Contains(keys, key) {
		return keys
	}
	return append(keys, key)
}

// reopenLogs reopens the log files and logs the result.
func (r *reloader) reopenLogs() error {
	r.s.old.Send(handover.Message{ReopenLogs: true})
	err := r.reopenOwnLogs()
	if err == nil {
		r.s.log.Info("logs reopened", "log", r.running.Log.Output, "access_log", r.running.AccessLog.Output)
	}
	return err
}

// reopenOwnLogs reopens the log files of this process, and logs a failure.
func (r *reloader) reopenOwnLogs() error {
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
	return err
}

// useUpstream applies a reloaded upstream section. u is the result of localconfig.ProxyUpstream for c.
func (s *Server) useUpstream(c *config.Config, u proxy.Upstream) error {
	if err := s.proxy.SetUpstream(u); err != nil {
		return err
	}
	s.replica.SetExpireAfter(c.Upstream.Health.RemoveAfter)
	return nil
}

// useCredentials passes the credentials to the running components.
func (s *Server) useCredentials(t *localconfig.Credentials) error {
	if t.Secrets != nil {
		if err := s.replica.UseSecrets(t.Secrets); err != nil {
			return err
		}
		s.certificates.Tickets.Bind(t.Secrets[0])
		if err := s.gossip.UseKeys(localconfig.GossipKeys(t.Secrets)); err != nil {
			return err
		}
	}
	if t.Cluster != nil {
		s.replica.UseCredentials(t.Cluster)
	}
	if t.MCMP != nil {
		if err := s.mcmp.SetTokens(t.MCMP); err != nil {
			return err
		}
	}
	if t.Taken["mcmp.advertise.security_key_file"] && s.adverts != nil {
		s.adverts.SetKey(t.AdvertiseKey, true)
	}
	if t.Admin != nil {
		return s.admin.SetTokens(t.Admin)
	}
	return nil
}
