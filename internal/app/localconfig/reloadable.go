package localconfig

import (
	"slices"

	"github.com/quorate/quorate/config"
)

// MergeReloadable returns a copy of the running configuration with the reloadable values taken from
// conf.
//
// Keys that control who may connect, such as client_auth or whether tokens are required, are not
// reloadable. Otherwise a reload could remove one protection while its replacement still awaits a
// restart.
func MergeReloadable(running, conf *config.Config) *config.Config {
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

// mergeClientVerification takes the reloadable values from a new configuration. A reload can enable
// revocation checks, but disabling them requires a restart.
func mergeClientVerification(running *config.ClientVerification, conf config.ClientVerification) {
	replaceFileName(&running.ClientCADir, conf.ClientCADir)
	if conf.ClientCRLFile != "" || conf.ClientCRLDir != "" {
		running.ClientCRLFile, running.ClientCRLDir = conf.ClientCRLFile, conf.ClientCRLDir
	}
	running.ClientCRLAllowExpired = conf.ClientCRLAllowExpired
}
