package config

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestACMEValidation(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("data", 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"key", "data/key"} {
		writeTestFile(t, name, "not base64!\n", 0o600)
	}
	writeTestFile(t, "q.yaml", `
replica: {data_dir: data}
traffic: {listeners: [{address: ":443", tls: {acme: true}}]}
acme: {key_file: key}
shared: {acme: {hosts: [Shop.Example., bücher.example], accept_terms: true}}
`, 0o600)
	if got := mustLoad(t, Source{File: "q.yaml"}).Shared.ACME.Hosts; !slices.Equal(got, []string{"shop.example", "xn--bcher-kva.example"}) {
		t.Errorf("hosts %q", got)
	}
	for set, want := range map[string]string{
		"shared.acme.hosts=*.example.org":            "requires the section acme.dns",
		"shared.acme.hosts=a.*.example.org":          "only as its whole first label",
		"shared.acme.hosts=*.192.0.2.1":              "must be a DNS name",
		"acme.dns.resolvers=192.0.2.53":              "requires either server and tsig_key_file, or command",
		"acme.dns.resolvers=udp://ns":                "must be the HOST or HOST:PORT of a name server",
		"acme.dns.server=ns1":                        "requires acme.dns.tsig_key_file",
		"acme.dns.command=hook":                      "must start with the absolute path",
		"shared.acme.hosts=192.0.2.1":                "must be a DNS name",
		"shared.acme.hosts=https://a.example":        "must be a DNS name",
		"shared.acme.hosts=a.example:443":            "must be a DNS name",
		"shared.acme.hosts=a..example":               "must be a DNS name",
		"shared.acme.hosts=a.example,A.example":      "is the same name as shared.acme.hosts[0]",
		"shared.acme.accept_terms=false":             "requires shared.acme.accept_terms: true",
		"shared.acme.email=Ops <ops@example.org>":    "must be one e-mail address",
		"shared.acme.directory=http://ca.example/":   "https:// URL",
		"shared.acme.challenges=dns-01":              "requires the section acme.dns",
		"shared.acme.challenges=dns":                 "must be http-01, tls-alpn-01 or dns-01",
		"shared.acme.challenges=http-01,http-01":     "once each",
		"shared.acme.eab_key_id=1":                   "requires acme.eab_key_file",
		"acme.eab_key_file=key":                      "in base64url",
		"acme.key_file=":                             "is required to encrypt",
		"acme.key_file=data/key":                     "is inside replica.data_dir",
		"traffic.listeners[0].tls.acme=false":        "is required",
		"traffic.listeners[0].tls.chain_file=q.yaml": "requires cert_file",
	} {
		if _, err := Load(Source{File: "q.yaml", Set: []string{set}}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", set, err, want)
		}
	}
	// The cluster may have accepted the terms already.
	if _, err := LoadSent("body", []byte("shared: {acme: {hosts: [a.example]}}")); err != nil {
		t.Error(err)
	}
}

func TestACMEDNSProviders(t *testing.T) {
	t.Chdir(t.TempDir())
	writeTestFile(t, "key", "secret\n", 0o600)
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	common := []string{"acme.key_file=key", "shared.acme.hosts=*.Bücher.Example.", "shared.acme.accept_terms=true"}
	server, command := []string{"acme.dns.server=2001:db8::53", "acme.dns.tsig_key_file=key"}, []string{"acme.dns.command=" + program}
	for _, provider := range [][]string{server, command} {
		if got := mustLoad(t, Source{Set: slices.Concat(common, provider)}).Shared.ACME.Hosts; got[0] != "*.xn--bcher-kva.example" {
			t.Errorf("hosts %q", got)
		}
	}
	if _, err := Load(Source{Set: slices.Concat(common, server, command)}); !strings.Contains(fmt.Sprint(err), "cannot be combined") {
		t.Errorf("both providers: %v", err)
	}
	for _, unusedKey := range []bool{false, true} {
		set := slices.Concat(common, command)
		if unusedKey {
			set = append(set, "acme.dns.tsig_key_file=key")
		}
		warnings := mustLoad(t, Source{Set: set}).Warnings
		if strings.Contains(fmt.Sprint(warnings), "has no effect without acme.dns.server") != unusedKey {
			t.Errorf("%q: warnings %q", set, warnings)
		}
	}
	missing := append(common, "acme.dns.command="+program+" --verbose")
	if _, err := Load(Source{Set: missing}); !strings.Contains(fmt.Sprint(err), "is not an executable file") {
		t.Errorf("a command line: %v", err)
	}
	mustLoad(t, Source{Set: missing, NoFiles: true})

	// Nothing that an admin token can send contains the command.
	if _, err := LoadSent("body", []byte("shared: {acme: {dns: {command: [/bin/sh]}}}")); !strings.Contains(fmt.Sprint(err), "unknown setting") {
		t.Errorf("a shared command: %v", err)
	}
}
