package config

import (
	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/internal/clientca"
)

// KeyPairOptions holds the optional keys that accompany cert_file and key_file.
type KeyPairOptions struct {
	ChainFile       string `key:"chain_file" file:"plain" reload:"yes" doc:"Intermediate certificates, if cert_file lacks them"`
	KeyPasswordFile string `key:"key_password_file" also:"password_file|password|passphrase|keystore_password" file:"secret" reload:"yes" doc:"Password of the encrypted key or the PKCS#12 keystore"`
	KeyAlias        string `key:"key_alias" also:"alias" reload:"yes" doc:"Entry to use if the PKCS#12 keystore has several keys"`
}

// ClientVerification holds the optional keys that accompany client_ca_file.
type ClientVerification struct {
	ClientCADir           string    `key:"client_ca_dir" also:"client_ca_path" file:"dir" reload:"yes" doc:"Directory of CA certificates, instead of or in addition to client_ca_file"`
	ClientCRLFile         string    `key:"client_crl_file" also:"crl_file|crl" file:"crl" reload:"yes" doc:"Certificate revocation lists (CRLs) for client certificates, in PEM or DER format"`
	ClientCRLDir          string    `key:"client_crl_dir" also:"crl_dir|crl_path" file:"dir" reload:"yes" doc:"Directory of CRLs"`
	ClientCRLAllowExpired bool      `key:"client_crl_allow_expired" default:"false" reload:"yes" doc:"Keep using an expired CRL. false: reject all certificates of its CA"`
	ClientVerifyDepth     Auto[int] `key:"client_verify_depth" also:"verify_depth" max:"100" doc:"Maximum number of CAs above a client certificate, up to the first trusted one. auto: no limit"`
}

// Pair returns the files of the replica's certificate.
func (t ClusterTLS) Pair() Certificate { return Certificate{t.CertFile, t.KeyFile, t.KeyPairOptions} }

// Pair returns the files of the listener's certificate.
func (t TLS) Pair() Certificate { return Certificate{t.CertFile, t.KeyFile, t.KeyPairOptions} }

// Pair returns the files of the admin port's certificate.
func (t AdminTLS) Pair() Certificate { return Certificate{t.CertFile, t.KeyFile, t.KeyPairOptions} }

// Pair returns the files of the client certificate for workers.
func (t UpstreamTLS) Pair() Certificate { return Certificate{t.CertFile, t.KeyFile, t.KeyPairOptions} }

// Files returns the loader of the certificate.
func (c Certificate) Files() certfile.KeyPairFiles {
	return certfile.KeyPairFiles{Cert: c.CertFile, Key: c.KeyFile, Chain: c.ChainFile, Password: c.KeyPasswordFile, Alias: c.KeyAlias}
}

// Source returns the loader of the client CAs and CRLs, given the value of client_ca_file.
func (v ClientVerification) Source(caFile string) clientca.Source {
	return clientca.Source{CAFile: caFile, CADir: v.ClientCADir, CRLFile: v.ClientCRLFile, CRLDir: v.ClientCRLDir,
		MaxDepth: v.ClientVerifyDepth.Or(-1), AcceptExpired: v.ClientCRLAllowExpired}
}
