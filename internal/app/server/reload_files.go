package server

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strconv"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/raftnode"
)

// listenerFiles returns the TLS files of all listeners, by the key of each listener's tls section.
func listenerFiles(c *config.Config) map[string]tlsFiles {
	files := map[string]tlsFiles{}
	for i, l := range c.Traffic.Listeners {
		if l.TLS != nil {
			files[listenerKey("traffic", i)+".tls"] = tlsFiles{l.TLS.Pairs(), l.TLS.Source(l.TLS.ClientCAFile)}
		}
	}
	for i, l := range c.MCMP.Listeners {
		if l.TLS != nil {
			files[listenerKey("mcmp", i)+".tls"] = tlsFiles{[]config.Certificate{l.TLS.Pair()}, l.TLS.Source(l.TLS.ClientCAFile)}
		}
	}
	if t := c.Admin.TLS; t.CertFile != "" {
		files["admin.tls"] = tlsFiles{[]config.Certificate{t.Pair()}, t.Source(t.ClientCAFile)}
	}
	return files
}

func listenerKey(section string, i int) string {
	return section + ".listeners[" + strconv.Itoa(i) + "]"
}

// Keys of the files whose contents a reload compares. Listener certificates are handled by the
// certificates type instead.
var (
	credentialKeys = []string{"cluster.secret_file", "cluster.tls.cert_file", "cluster.tls.key_file", "cluster.tls.chain_file", "cluster.tls.ca_file",
		"mcmp.tokens_file", "mcmp.advertise.security_key_file", "admin.tokens_file"}
	upstreamFileKeys = []string{"upstream.ajp.secret_file", "upstream.tls.ca_file", "upstream.tls.cert_file", "upstream.tls.key_file", "upstream.tls.chain_file"}
	tracingFileKeys  = []string{"tracing.headers_file", "tracing.ca_file"}
	acmeFileKeys     = []string{"acme.ca_file", "acme.eab_key_file", "acme.key_file"}
)

// fileDigests returns the SHA-256 digests of the files that a reload compares, by key.
func fileDigests(c *config.Config) map[string]string {
	all := map[string]string{}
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

// credentials holds the contents of the secret, token and key files that credentialKeys lists.
type credentials struct {
	taken map[string]bool // keys whose files were read
	mcmp  []string
	key   []byte // advertise security key
	admin []admin.Token

	secrets []raftnode.Secret
	cluster *raftnode.Credentials // from cluster.tls
	pair    config.Certificate    // the files of cluster.tls
}

// readCredentials reads the credential files that a reload can apply. These are the files that have
// the same path in the newly loaded configuration (conf) and in the one that takes effect (next).
func readCredentials(next, conf *config.Config) (t credentials, err error) {
	t.taken = map[string]bool{}
	if file := conf.Cluster.SecretFile; file != "" && file == next.Cluster.SecretFile {
		t.taken["cluster.secret_file"] = true
		if t.secrets, err = clusterSecrets(conf); err != nil {
			return t, err
		}
	}
	if c := conf.Cluster.TLS; c.CertFile != "" && c == next.Cluster.TLS {
		for _, key := range []string{"cert_file", "key_file", "chain_file", "ca_file"} {
			t.taken["cluster.tls."+key] = true
		}
		t.pair = c.Pair()
		if t.cluster, err = clusterCredentials(c); err != nil {
			return t, fmt.Errorf("cluster.tls: %w", err)
		}
	}
	if file := conf.MCMP.TokensFile; file != "" && file == next.MCMP.TokensFile {
		t.taken["mcmp.tokens_file"] = true
		if t.mcmp, err = mcmpTokens(conf); err != nil {
			return t, err
		}
	}
	if file := conf.MCMP.Advertise.SecurityKeyFile; file != "" && file == next.MCMP.Advertise.SecurityKeyFile {
		t.taken["mcmp.advertise.security_key_file"] = true
		if t.key, err = advertiseKey(conf); err != nil {
			return t, err
		}
	}
	if file := conf.Admin.TokensFile; file != "" && file == next.Admin.TokensFile {
		t.taken["admin.tokens_file"] = true
		if t.admin, err = adminTokens(conf); err != nil {
			return t, err
		}
	}
	return t, nil
}

// applyTo passes the credentials to the running components.
func (t *credentials) applyTo(s *Server) error {
	if t.secrets != nil {
		if err := s.replica.UseSecrets(t.secrets); err != nil {
			return err
		}
		s.certificates.tickets.Bind(t.secrets[0])
		if err := s.gossip.UseKeys(gossipKeys(t.secrets)); err != nil {
			return err
		}
	}
	if t.cluster != nil {
		s.replica.UseCredentials(t.cluster)
		if err := s.certificates.trackExpiry(t.pair); err != nil {
			return err
		}
	}
	if t.mcmp != nil {
		if err := s.mcmp.SetTokens(t.mcmp); err != nil {
			return err
		}
	}
	if t.taken["mcmp.advertise.security_key_file"] && s.adverts != nil {
		s.adverts.SetKey(t.key, true)
	}
	if t.admin != nil {
		return s.admin.SetTokens(t.admin)
	}
	return nil
}
