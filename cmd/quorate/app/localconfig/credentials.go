package localconfig

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/raftnode"
)

// Keys of the files whose contents a reload compares. Listener certificates are handled by
// package listenertls instead.
var (
	CredentialKeys = []string{"cluster.secret_file", "cluster.tls.cert_file", "cluster.tls.key_file", "cluster.tls.chain_file", "cluster.tls.ca_file",
		"mcmp.tokens_file", "mcmp.advertise.security_key_file", "admin.tokens_file"}
	UpstreamFileKeys = []string{"upstream.ajp.secret_file", "upstream.tls.ca_file", "upstream.tls.cert_file", "upstream.tls.key_file", "upstream.tls.chain_file"}
	TracingFileKeys  = []string{"tracing.headers_file", "tracing.ca_file"}
	ACMEFileKeys     = []string{"acme.ca_file", "acme.eab_key_file", "acme.key_file", "acme.dns.tsig_key_file"}
)

// FileDigests returns the SHA-256 digests of the files that a reload compares, by key.
func FileDigests(c *config.Config) map[string]string {
	all := map[string]string{}
	acmeDNS := cmp.Or(c.ACME.DNS, new(config.ACMEDNS))
	for key, file := range map[string]string{
		"mcmp.tokens_file":                 c.MCMP.TokensFile,
		"admin.tokens_file":                c.Admin.TokensFile,
		"mcmp.advertise.security_key_file": c.MCMP.Advertise.SecurityKeyFile,
		"cluster.secret_file":              c.Cluster.SecretFile,
		"cluster.tls.cert_file":            c.Cluster.TLS.CertFile,
		"cluster.tls.key_file":             c.Cluster.TLS.KeyFile,
		"cluster.tls.chain_file":           c.Cluster.TLS.ChainFile,
		"cluster.tls.ca_file":              c.Cluster.TLS.CAFile,
		"upstream.ajp.secret_file":         c.Upstream.AJP.SecretFile,
		"upstream.tls.ca_file":             c.Upstream.TLS.CAFile,
		"upstream.tls.cert_file":           c.Upstream.TLS.CertFile,
		"upstream.tls.key_file":            c.Upstream.TLS.KeyFile,
		"upstream.tls.chain_file":          c.Upstream.TLS.ChainFile,
		"tracing.headers_file":             c.Tracing.HeadersFile,
		"tracing.ca_file":                  c.Tracing.CAFile,
		"acme.ca_file":                     c.ACME.CAFile,
		"acme.eab_key_file":                c.ACME.EABKeyFile,
		"acme.key_file":                    c.ACME.KeyFile,
		"acme.dns.tsig_key_file":           acmeDNS.TSIGKeyFile,
	} {
		if file == "" {
			continue
		}
		text, err := os.ReadFile(file) // any read error was already reported when the configuration was loaded
		if err == nil {
			all[key] = fmt.Sprintf("%x", sha256.Sum256(text))
		}
	}
	return all
}

// Credentials holds the contents of the secret, token and key files that CredentialKeys lists.
type Credentials struct {
	Taken        map[string]bool // keys whose files were read
	MCMP         []string
	AdvertiseKey []byte // advertise security key
	Admin        []admin.Token

	Secrets []raftnode.Secret
	Cluster *raftnode.Credentials // from cluster.tls
}

// ReloadsClusterTLS reports whether a reload applies the files of cluster.tls. Adding or removing that
// section requires a restart. The arguments are those of ReadCredentials.
func ReloadsClusterTLS(next, conf *config.Config) bool {
	return conf.Cluster.TLS.CertFile != "" && conf.Cluster.TLS == next.Cluster.TLS
}

// ReadCredentials reads the credential files that a reload can apply. These are the files that have
// the same path in the newly loaded configuration (conf) and in the one that takes effect (next).
func ReadCredentials(next, conf *config.Config) (t Credentials, err error) {
	t.Taken = map[string]bool{}
	if file := conf.Cluster.SecretFile; file != "" && file == next.Cluster.SecretFile {
		t.Taken["cluster.secret_file"] = true
		t.Secrets, err = ClusterSecrets(conf)
		if err != nil {
			return t, err
		}
	}
	if ReloadsClusterTLS(next, conf) {
		for _, key := range []string{"cert_file", "key_file", "chain_file", "ca_file"} {
			t.Taken["cluster.tls."+key] = true
		}
		t.Cluster, err = ClusterCredentials(conf.Cluster.TLS)
		if err != nil {
			return t, fmt.Errorf("cluster.tls: %w", err)
		}
	}
	if file := conf.MCMP.TokensFile; file != "" && file == next.MCMP.TokensFile {
		t.Taken["mcmp.tokens_file"] = true
		t.MCMP, err = MCMPTokens(conf)
		if err != nil {
			return t, err
		}
	}
	if file := conf.MCMP.Advertise.SecurityKeyFile; file != "" && file == next.MCMP.Advertise.SecurityKeyFile {
		t.Taken["mcmp.advertise.security_key_file"] = true
		t.AdvertiseKey, err = AdvertiseKey(conf)
		if err != nil {
			return t, err
		}
	}
	if file := conf.Admin.TokensFile; file != "" && file == next.Admin.TokensFile {
		t.Taken["admin.tokens_file"] = true
		t.Admin, err = AdminTokens(conf)
		if err != nil {
			return t, err
		}
	}
	return t, nil
}
