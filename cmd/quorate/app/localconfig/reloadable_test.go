package localconfig

import (
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/test/testcert"
)

// chdirToCertDir changes to a directory with the certificates a, b and c and two token files.
func chdirToCertDir(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	for _, name := range []string{"a", "b", "c"} {
		if _, _, err := testcert.New(name+".example").Write(dir, name); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"tokens", "more"} {
		if err := os.WriteFile(name, []byte("s3cret\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// Changed keys are split into those that a reload applies and those that require a restart.
func TestReloadAppliesOnlyReloadableKeys(t *testing.T) {
	chdirToCertDir(t)
	tls := func(listener, pair string, more ...string) []string {
		set := []string{listener + ".tls.cert_file=" + pair + ".pem", listener + ".tls.key_file=" + pair + "-key.pem"}
		for _, m := range more {
			set = append(set, listener+".tls."+m)
		}
		return set
	}
	const users, workers, operator = "traffic.listeners[0]", "mcmp.listeners[0]", "admin"
	for _, x := range []struct {
		name             string
		a, b             []string
		changed, restart string
	}{
		{"nothing", nil, nil, "", ""},
		{"timeouts and limits", nil, []string{"traffic.timeouts.body=1s", "traffic.limits.headers=50", "traffic.body_min_rate=1KiB/s", "traffic.max_slow_uploads=5", "traffic.trusted_proxies=10.0.0.0/8", "log.level=warn"},
			"traffic.trusted_proxies traffic.timeouts.body traffic.body_min_rate traffic.max_slow_uploads traffic.limits.headers log.level", ""},
		{"everything else", nil, []string{"replica.name=other", "traffic.listeners=:8081", "upstream.health.interval=9s", "shared.voters=3", "log.format=text", "access_log.sample=0.5", "metrics.enabled=false"},
			"upstream.health.interval", "replica.name traffic.listeners[0].address shared.voters log.format access_log.sample metrics.enabled"},
		{"one more listener", tls(users, "a"), append(tls(users, "b"), "traffic.listeners[1].address=:8081"), "", "traffic.listeners"},
		{"another address", tls(users, "a"), append(tls(users, "b"), users+".address=:8081"),
			"", "traffic.listeners[0].address traffic.listeners[0].tls.cert_file traffic.listeners[0].tls.key_file"},
		{"certificates", append(append(tls(users, "a"), tls(workers, "a")...), tls(operator, "a")...), append(append(tls(users, "b"), tls(workers, "b")...), tls(operator, "b")...),
			"mcmp.listeners[0].tls.cert_file mcmp.listeners[0].tls.key_file traffic.listeners[0].tls.cert_file traffic.listeners[0].tls.key_file admin.tls.cert_file admin.tls.key_file", ""},
		{"tls begun", nil, tls(users, "a"), "", "traffic.listeners[0].tls"},
		{"tls ended", tls(operator, "a"), nil, "", "admin.tls.cert_file admin.tls.key_file"},
		{"admin tls begun", nil, tls(operator, "a"), "", "admin.tls.cert_file admin.tls.key_file"},
		{"traffic tls ended", tls(users, "a"), nil, "", "traffic.listeners[0].tls"},
		{"mcmp tls begun", nil, tls(workers, "a"), "", "mcmp.listeners[0].tls"},
		{"mcmp tls ended", tls(workers, "a"), nil, "", "mcmp.listeners[0].tls"},
		{"one more mcmp listener", tls(workers, "a"), append(tls(workers, "b"), "mcmp.listeners[1].address=127.0.0.1:8081"), "", "mcmp.listeners"},
		{"authorities", tls(users, "a", "client_auth=require", "client_ca_file=b.pem"), tls(users, "a", "client_auth=require", "client_ca_file=c.pem"),
			"traffic.listeners[0].tls.client_ca_file", ""},
		{"whom to let in", tls(workers, "a", "client_auth=require", "client_ca_file=b.pem"), tls(workers, "a", "min_version=1.3"),
			"", "mcmp.listeners[0].tls.client_auth mcmp.listeners[0].tls.client_ca_file mcmp.listeners[0].tls.min_version"},
		{"tokens", []string{"mcmp.tokens_file=tokens", "admin.tokens_file=tokens"}, []string{"mcmp.tokens_file=more", "admin.tokens_file=more"},
			"mcmp.tokens_file admin.tokens_file", ""},
		{"advertising", []string{"mcmp.advertise.security_key_file=tokens"}, []string{"mcmp.advertise.security_key_file=more", "mcmp.advertise.interval=1s"},
			"mcmp.advertise.security_key_file", "mcmp.advertise.interval"},
		{"tokens begun and ended", []string{"mcmp.tokens_file=tokens"}, []string{"admin.tokens_file=tokens"}, "", "mcmp.tokens_file admin.tokens_file"},
	} {
		running, conf := loadConfig(t, x.a...), loadConfig(t, x.b...)
		before := *running
		next := MergeReloadable(running, conf)
		if got := strings.Join(config.Changed(running, next), " "); got != x.changed {
			t.Errorf("%s: changed %s\nwant %s", x.name, got, x.changed)
		}
		if got := strings.Join(config.Changed(next, conf), " "); got != x.restart {
			t.Errorf("%s: needs restart %s\nwant %s", x.name, got, x.restart)
		}
		if keys := config.Changed(&before, running); len(keys) > 0 {
			t.Errorf("%s: what was running has changed: %s", x.name, keys)
		}
	}
}

// New file contents count as a change of the key that refers to the file.
func TestFileDigestsDetectChanges(t *testing.T) {
	chdirToCertDir(t)
	c := loadConfig(t, "admin.tokens_file=tokens", "mcmp.tokens_file=more", "upstream.tls.ca_file=a.pem")
	before := FileDigests(c)
	if err := os.WriteFile("tokens", []byte("other\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	after := FileDigests(c)
	if len(after) != 3 || after["admin.tokens_file"] == before["admin.tokens_file"] ||
		after["mcmp.tokens_file"] != before["mcmp.tokens_file"] || after["upstream.tls.ca_file"] != before["upstream.tls.ca_file"] {
		t.Errorf("before %v, after %v", before, after)
	}
}

func loadConfig(t *testing.T, set ...string) *config.Config {
	t.Helper()
	c, err := config.Load(config.Source{Set: set})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestReloadCannotSwitchClusterTLSOnOrOff(t *testing.T) {
	without, with := new(config.Config), new(config.Config)
	with.Cluster.TLS.CertFile = "a.pem"
	for running, conf := range map[*config.Config]*config.Config{without: with, with: without} {
		if got := MergeReloadable(running, conf).Cluster.TLS; got != running.Cluster.TLS {
			t.Errorf("%+v became %+v", running.Cluster.TLS, got)
		}
	}
}

func TestReloadCanReplaceButNotRemoveCRLs(t *testing.T) {
	file, dir := config.ClientVerification{ClientCRLFile: "crl.pem"}, config.ClientVerification{ClientCRLDir: "crls"}
	for _, c := range []struct{ running, conf, want config.ClientVerification }{
		{conf: file, want: file},
		{running: file, conf: dir, want: dir},
		{running: file, want: file},
	} {
		got := c.running
		mergeClientVerification(&got, c.conf)
		if got != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
