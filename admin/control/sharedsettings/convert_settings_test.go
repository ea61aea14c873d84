package sharedsettings

import (
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// The status and dry runs show which rules differ without revealing their secrets.
func TestDifferencesWithoutSecrets(t *testing.T) {
	with := func(status int, password string) *fsm.Settings {
		s := fsm.DefaultSettings()
		s.Rules = []fsm.Rule{{PathPrefix: "/", Action: "reject", Status: status,
			RequestHeaders: fsm.HeaderChanges{Set: []fsm.Header{{Name: "Authorization", Value: password}}}}}
		return &s
	}
	for _, x := range []struct {
		b    *fsm.Settings
		want string
	}{
		{with(404, "hunter2"), ""},
		{with(404, "hunter3"), "another secret"},
		{with(410, "hunter3"), "status: 410"},
	} {
		got := ""
		for _, d := range settingsDifferences(with(404, "hunter2"), x.b, fsm.OrdinaryValues) {
			got += d.Key + d.A + d.B
		}
		if strings.Contains(got, "hunter") || !strings.Contains(got, x.want) || (got == "") != (x.want == "") {
			t.Errorf("%q, want %q", got, x.want)
		}
	}
}

// Settings that a new cluster would reject are reported as configuration errors with a line number.
func TestInvalidSharedSettingsAreConfigErrors(t *testing.T) {
	testenv.SkipIfShort(t)
	file := filepath.Join(t.TempDir(), "q.yaml")
	for name, x := range map[string]struct{ text, want string }{
		"defaults":       {"", ""},
		"10000 rules":    {"shared:\n  rules:\n" + strings.Repeat("  - {action: reject}\n", 10_000), ""},
		"too many rules": {"shared:\n  rules:\n" + strings.Repeat("  - {action: reject}\n", 12_000), ":10003: shared.rules[10000]: {...}: the cluster would reject this configuration: too many rules: there may be 10000"},
		"a new key":      {"shared: {rules: [{allow_clients: [10.0.0.0/8]}]}\n", ""},
		"long rules": {"shared:\n  rules:\n    - &r {action: reject, error_pages: {503: " + strings.Repeat("a", 60_000) + "}}\n" + strings.Repeat("    - *r\n", 40),
			":37: shared.rules[34]: {...}: the rules exceed their total size limit of 2 MiB from this rule on (2403 KiB in total); put repeated headers and error pages into one rule that matches all of their hosts"},
		"too many workers": {"shared: {limits: {workers: 1}, workers: [{name: a, url: 'http://a'}, {name: b, url: 'http://b'}]}",
			":1: shared.workers[1]: {...}: 2 static workers exceed shared.limits.workers, which is 1: raise that limit"},
		"no limit": {"shared: {limits: {workers: 0}, workers: [{name: a, url: 'http://a'}, {name: b, url: 'http://b'}]}", ""},
		"too many hosts": {"shared: {limits: {aliases_per_worker: 1}, workers: [{name: a, url: 'http://a', hosts: [x, y]}]}",
			":1: shared.workers[0].hosts: [x, y]: 2 hosts exceed shared.limits.aliases_per_worker, which is 1: raise that limit"},
		"too many contexts": {"shared: {limits: {contexts_per_worker: 1}, workers: [{name: a, url: 'http://a', contexts: [/x, /y]}]}",
			":1: shared.workers[0].contexts: [/x, /y]: 2 contexts exceed shared.limits.contexts_per_worker, which is 1: raise that limit"},
	} {
		if err := os.WriteFile(file, []byte(x.text), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := config.Load(config.Source{File: file})
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if err := CheckShared(c); err != nil {
			got, _, _ = strings.Cut(strings.TrimPrefix(err.Error(), file), "\n")
		}
		if got != x.want {
			t.Errorf("%s: %q, want %q", name, got, x.want)
		}
	}
}

// A 64-bit leader must not replicate a value that a 32-bit replica would truncate, because their
// state hashes would differ.
func TestWaitWorkerFitsInto32Bits(t *testing.T) {
	for wait, want := range map[time.Duration]int{1500 * time.Millisecond: 1, 1 << 31 * time.Second: math.MaxInt32, math.MaxInt64: math.MaxInt32} {
		shared := config.Shared{WaitWorker: config.Auto[time.Duration]{Given: true, Value: wait}}
		if got := *FromConfig(shared, 0).WaitWorker; got != want {
			t.Errorf("wait_worker %s is replicated as %d seconds, want %d", wait, got, want)
		}
	}
}
