package migrate

import (
	"strings"
	"testing"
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
		r := convertText(t, inTLSHost(directives))
		if got := listItems(t, r, "traffic.listeners"); !strings.Contains(got, want) || strings.Contains(string(r.Document), "request_headers") || r.Count(Manual) > 0 {
			t.Errorf("%s:\n%s\nwant %s\n%s", directives, got, want, r.Report(false))
		}
	}
}

func TestManagedDomainBecomesACME(t *testing.T) {
	r := convertText(t, `Listen 80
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
	if manualSteps(r) != "MDomain MDomain" || !reportMentions(r, "wildcard names") || !reportMentions(r, "quorate secret --out") || strings.Contains(r.Report(true), "c3dvcmRmaXNo") {
		t.Error(r.Report(true))
	}
}

func TestEncryptedKeyGetsPasswordFile(t *testing.T) {
	for key, want := range map[string]bool{"-----BEGIN ENCRYPTED PRIVATE KEY-----": true, "-----BEGIN PRIVATE KEY-----": false} {
		r := fakeFiles{"h": inTLSHost("SSLPassPhraseDialog exec:/bin/pass"), "/etc/a.key": key}.convert(t, Options{Secrets: "/etc/quorate"}, "h")
		if strings.Contains(string(r.Document), "key_password_file: /etc/quorate/a.key.password") != want || reportMentions(r, "write the passphrase") != want {
			t.Errorf("%s:\n%s%s", key, r.Document, r.Report(true))
		}
	}
}

func TestDifferentRevocationListsOnOneAddressAreReported(t *testing.T) {
	second := strings.NewReplacer("Listen 443\n", "", "shop", "bank").Replace(inTLSHost("SSLCARevocationFile /etc/b.crl"))
	expectClosedFirst(t, convertText(t, inTLSHost("SSLCARevocationFile /etc/a.crl")+second), "SSLCARevocationFile")
}

func TestElytronKeyStoreIsConverted(t *testing.T) {
	const xml = `<server xmlns="urn:jboss:domain:20.0"><profile><subsystem xmlns="urn:wildfly:elytron:18.0"><tls>
<key-stores><key-store name="ks"><credential-reference clear-text="hunter2"/><implementation type="PKCS12"/><file path="shop.p12" relative-to="jboss.server.config.dir"/></key-store></key-stores>
<key-managers><key-manager name="km" key-store="ks" alias-filter="shop"/></key-managers>
<server-ssl-contexts><server-ssl-context name="ctx" key-manager="km"/></server-ssl-contexts></tls></subsystem>
<subsystem xmlns="urn:jboss:domain:undertow:14.0"><server name="s"><https-listener name="https" socket-binding="https" ssl-context="ctx"/>
<http-listener name="m" socket-binding="m"/><host name="h"><filter-ref name="lb"/></host></server><filters><mod-cluster name="lb" management-socket-binding="m"/></filters></subsystem></profile>
<interfaces><interface name="public"><inet-address value="127.0.0.1"/></interface></interfaces>
<socket-binding-group name="g" default-interface="public"><socket-binding name="https" port="8443"/><socket-binding name="m" port="8090"/></socket-binding-group></server>`
	convert := func(old, replacement string) *Result {
		return fakeFiles{"/wf/s.xml": strings.Replace(xml, old, replacement, 1)}.convert(t, Options{Secrets: "/etc/quorate"}, "/wf/s.xml")
	}
	r := convert("", "")
	const want = "cert_file: /wf/shop.p12, key_password_file: /etc/quorate/shop.p12.password, key_alias: shop"
	if got := listItems(t, r, "traffic.listeners"); !strings.Contains(got, want) || len(r.Secrets) != 1 || string(r.Secrets[0].Text) != "hunter2\n" || strings.Contains(r.Report(true), "hunter2") {
		t.Errorf("%s\nwant %s\n%s", got, want, r.Report(true))
	}
	if r := convert(`"PKCS12"`, `"JKS"`); !reportMentions(r, "keytool -importkeystore -srckeystore /wf/shop.p12") {
		t.Error(r.Report(true))
	}
	if r := convert(`key-manager="km"`, `key-manager="km" need-client-auth="true"`); strings.Contains(string(r.Document), "8443") {
		t.Errorf("the listener lost its client authentication:\n%s", r.Document)
	}
}
