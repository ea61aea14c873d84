package config

import (
	"encoding/base64"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testcert"
)

func TestTLSErrorsAndWarningsNameTheKey(t *testing.T) {
	keystore, err := os.ReadFile("../internal/certfile/testdata/keys/keytool.p12")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	ca := testcert.New("ca")
	sub := ca.IssueCA("sub")
	leaf := sub.Issue("shop.example")
	if err := os.Mkdir("crls", 0o700); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string][]byte{
		"ca.pem": ca.CertPEM(), "key.pem": ca.KeyPEM(), "shop.p12": keystore, "right": []byte("correct horse\r\n"), "wrong": []byte("hunter2\n"),
		"expired.crl": ca.CRL(time.Now().Add(-time.Hour)), "crls/forged.crl": testcert.New("ca").CRL(time.Now().Add(time.Hour)),
		"leaf.pem": append(leaf.CertPEM(), leaf.KeyPEM()...), "sub.pem": sub.CertPEM(), "gap.pem": slices.Concat(leaf.KeyPEM(), ca.CertPEM(), leaf.CertPEM()),
		"secret":      []byte(base64.StdEncoding.EncodeToString(ca.TLS.Leaf.Signature[:32]) + "\n"),
		"foreign.crl": testcert.New("other").CRL(time.Now().Add(time.Hour)),
	} {
		writeTestFile(t, name, string(content), 0o600)
	}
	const pair, clients = "cert_file=ca.pem key_file=key.pem ", "cert_file=ca.pem key_file=key.pem client_auth=require client_ca_file=ca.pem "
	for keys, want := range map[string]string{
		"cert_file=shop.p12 key_password_file=right key_alias=shop": "",
		"cert_file=shop.p12 key_password_file=wrong":                "key_password_file: wrong: does not contain the password of shop.p12",
		"cert_file=shop.p12 key_password_file=right":                "cert_file: shop.p12: contains 2 private keys",
		"cert_file=ca.pem":                                    "cert_file: ca.pem: requires key_file",
		pair + "chain_file=right":                             "chain_file: right: contains no PEM certificate",
		pair + "client_crl_file=expired.crl":                  "client_crl_file: expired.crl: requires client_auth",
		pair + "client_cert_headers=ssl":                      "client_cert_headers: ssl: requires client_auth",
		pair + "client_auth=request client_ca_dir=.":          `client_ca_dir: .: expired.crl contains a CRL of "CN=ca" that expired`,
		clients + "client_crl_file=expired.crl":               "so all certificates of this CA are rejected",
		clients + "client_crl_file=foreign.crl":               "which is not a configured CA",
		clients + "client_crl_file=crls":                      "use client_crl_dir",
		clients + "client_crl_dir=crls":                       "client_crl_dir: crls: forged.crl contains a CRL that is not signed",
		clients + "client_verify_depth=-1":                    "client_verify_depth: -1: ",
		pair + "cipher_suites=RC4-SHA":                        "cipher_suites[0]: RC4-SHA: is not a supported cipher suite",
		pair + "cipher_suites=TLS_AES_128_GCM_SHA256":         "is a TLS 1.3 cipher suite",
		pair + "cipher_suites=ECDHE-ECDSA-AES128-SHA":         "no cipher suite that HTTP/2 allows",
		pair + "cipher_suites=ECDHE-RSA-AES128-GCM-SHA256":    "no usable suite for the ECDSA certificate",
		"cert_file=leaf.pem":                                  "",
		"cert_file=gap.pem chain_file=sub.pem":                "",
		"cert_file=leaf.pem chain_file=ca.pem":                `chain_file: ca.pem: lacks the certificate of the issuer "CN=sub"`,
		"cert_file=gap.pem":                                   `cert_file: gap.pem: lacks the certificate of the issuer "CN=sub"`,
		"acme=true cipher_suites=ECDHE-RSA-AES128-GCM-SHA256": "no usable suite for the ECDSA certificate of each ACME host",
		"acme=true curves=X25519":                             "lacks P-256, the curve of the certificate of each ACME host",
		pair + "curves=X448":                                  "curves[0]: X448: must be X25519MLKEM768",
		pair + "curves=X25519MLKEM768":                        "only groups that require TLS 1.3",
		pair + "curves=X25519":                                "lacks P-256",
		pair + "curves=x25519,prime256v1 cipher_suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384": "",
	} {
		set := []string{"acme.key_file=secret"}
		for key := range strings.FieldsSeq(keys) {
			set = append(set, "traffic.listeners[0].tls."+key)
		}
		c, err := Load(Source{Set: set})
		got := fmt.Sprint(err)
		if err == nil {
			got = strings.Join(c.Warnings, "\n")
		}
		if !strings.Contains(got, want) || (want == "" && got != "") || strings.Contains(got, "hunter2") {
			t.Errorf("%s:\n%s\nwant %s", keys, got, want)
		}
	}
}
