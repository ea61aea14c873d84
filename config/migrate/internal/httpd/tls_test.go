package httpd_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/test/migratetest"
)

// inTLSHost returns a configuration with the directives in a virtual host that requires client
// certificates.
func inTLSHost(directives string) string {
	return "Listen 443\n<VirtualHost *:443>\nServerName shop.example.com\nSSLEngine on\nSSLCertificateFile /etc/a.pem\nSSLCertificateKeyFile /etc/a.key\n" +
		"SSLVerifyClient require\nSSLCACertificatePath /etc/cas\n" + directives + "\n</VirtualHost>\n"
}

func TestSSLDirectivesAreConverted(t *testing.T) {
	const gcm = "ECDHE-ECDSA-AES128-GCM-SHA256 ECDHE-RSA-AES128-GCM-SHA256 ECDHE-ECDSA-AES256-GCM-SHA384 ECDHE-RSA-AES256-GCM-SHA384"
	for directives, want := range map[string]string{
		"SSLCertificateChainFile /etc/chain.pem":                                 "chain_file: /etc/chain.pem",
		"SSLVerifyDepth 0":                                                       "client_ca_dir: /etc/cas, client_verify_depth: 0",
		"SSLCARevocationFile /etc/a.crl\nSSLCARevocationCheck chain":             "client_crl_file: /etc/a.crl",
		"SSLCARevocationPath /etc/crls":                                          "client_crl_dir: /etc/crls",
		"SSLCARevocationFile /etc/a.crl\nSSLCARevocationCheck none":              "client_ca_dir: /etc/cas, client_verify_depth: 1}",
		"SSLSessionTickets off":                                                  "session_tickets: false",
		"SSLCipherSuite HIGH:!aNULL:!MD5:!RSA:@STRENGTH":                         "client_ca_dir: /etc/cas, client_verify_depth: 1}",
		"SSLCipherSuite EECDH+AESGCM:EDH+AESGCM":                                 "cipher_suites: [" + gcm + "]",
		"SSLCipherSuite SSL !SHA1:ALL:-CHACHA20:+CHACHA20":                       "cipher_suites: [" + gcm + "]",
		"SSLCipherSuite DHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-CHACHA20-POLY1305": "cipher_suites: [ECDHE-ECDSA-CHACHA20-POLY1305]",
		"SSLOpenSSLConfCmd Curves X25519:prime256v1:X448":                        "curves: [X25519 P-256]",
		"RequestHeader set SSL_CLIENT_CERT \"\"\nRequestHeader set SSL_CLIENT_CERT \"%{SSL_CLIENT_CERT}s\"\nRequestHeader set SSL_CIPHER \"%{SSL_CIPHER}s\"": "client_cert_headers: ssl",
	} {
		r := migratetest.ConvertText(t, inTLSHost(directives))
		if got := migratetest.ListItems(t, r, "traffic.listeners"); !strings.Contains(got, want) || strings.Contains(string(r.Document), "request_headers") || r.Count(migrate.Manual) > 0 {
			t.Errorf("%s:\n%s\nwant %s\n%s", directives, got, want, r.Report(false))
		}
	}
}

func TestManagedDomainBecomesACME(t *testing.T) {
	r := migratetest.ConvertText(t, `Listen 80
Listen 443
MDomain shop.example.com *.shop.example.com
MDCertificateAgreement accepted
MDContactEmail ops@example.com
MDCertificateAuthority https://ca.example/directory
MDCAChallenges dns-01 tls-alpn-01
MDExternalAccountBinding kid-1 c3dvcmRmaXNo
MDRequireHttps permanent
MDStoreDir /var/md
<VirtualHost *:80>
ServerName shop.example.com
</VirtualHost>
<VirtualHost *:443>
ServerName shop.example.com
ServerAlias www.example.com
SSLEngine on
</VirtualHost>
`)
	for _, want := range []string{"hosts: [shop.example.com, www.example.com]", "accept_terms: true", "ops@example.com", "https://ca.example/directory", "challenges: [tls-alpn-01]",
		"eab_key_id: kid-1", "eab_key_file: /etc/quorate/acme-eab-key", "key_file: /etc/quorate/acme-key", "acme: true", "redirect_to_https: true", "max-age=15768000"} {
		if !strings.Contains(string(r.Document), want) {
			t.Errorf("the configuration lacks %q:\n%s", want, r.Document)
		}
	}
	if migratetest.ManualSteps(r) != "MDomain MDomain" || !migratetest.ReportMentions(r, "wildcard names") || !migratetest.ReportMentions(r, "quorate secret --out") || strings.Contains(r.Report(true), "c3dvcmRmaXNo") {
		t.Error(r.Report(true))
	}
}

func TestEncryptedKeyGetsPasswordFile(t *testing.T) {
	for key, want := range map[string]bool{"-----BEGIN ENCRYPTED PRIVATE KEY-----": true, "-----BEGIN PRIVATE KEY-----": false} {
		r := migratetest.FakeFiles{"h": inTLSHost("SSLPassPhraseDialog exec:/bin/pass"), "/etc/a.key": key}.Convert(t, migrate.Options{Secrets: "/etc/quorate"}, "h")
		if strings.Contains(string(r.Document), "key_password_file: /etc/quorate/a.key.password") != want || migratetest.ReportMentions(r, "write the passphrase") != want {
			t.Errorf("%s:\n%s%s", key, r.Document, r.Report(true))
		}
	}
}

func TestDifferentRevocationListsOnOneAddressAreReported(t *testing.T) {
	second := strings.NewReplacer("Listen 443\n", "", "shop", "bank").Replace(inTLSHost("SSLCARevocationFile /etc/b.crl"))
	expectClosedFirst(t, migratetest.ConvertText(t, inTLSHost("SSLCARevocationFile /etc/a.crl")+second), "SSLCARevocationFile")
}
