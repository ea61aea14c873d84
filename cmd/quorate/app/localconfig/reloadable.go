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
	next.Log.Level = conf.Log.Level
	next.Upstream = conf.Upstream
	next.ACME = conf.ACME
	next.Tracing = conf.Tracing
	t, u := &next.Traffic, conf.Traffic
	t.TrustedProxies = u.TrustedProxies
	t.Timeouts = u.Timeouts
	t.BodyMinRate = u.BodyMinRate
	t.Limits = u.Limits
	t.MaxSlowUploads = u.MaxSlowUploads
	t.TrustClientCertHeaders = u.TrustClientCertHeaders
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
		a.CertFile = b.CertFile
		a.KeyFile = b.KeyFile
		a.KeyPairOptions = b.KeyPairOptions
	}
	replaceFileName(&a.ClientCAFile, b.ClientCAFile)
	mergeClientVerification(&a.ClientVerification, b.ClientVerification)
	t.Listeners = slices.Clone(t.Listeners)
	for i := range t.Listeners {
		a := &t.Listeners[i]
		isSameListener := len(t.Listeners) == len(u.Listeners) && a.Address == u.Listeners[i].Address
		if !isSameListener || a.TLS == nil || u.Listeners[i].TLS == nil {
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
		isSameListener := len(m.Listeners) == len(n.Listeners) && a.Address == n.Listeners[i].Address
		if !isSameListener || a.TLS == nil || n.Listeners[i].TLS == nil {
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
	running.CertFile = conf.CertFile
	running.KeyFile = conf.KeyFile
	running.KeyPairOptions = conf.KeyPairOptions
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
		running.ClientCRLFile = conf.ClientCRLFile
		running.ClientCRLDir = conf.ClientCRLDir
	}
	running.ClientCRLAllowExpired = conf.ClientCRLAllowExpired
}
