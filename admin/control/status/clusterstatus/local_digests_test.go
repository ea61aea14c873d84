package clusterstatus_test

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/raftnode"
)

func TestDifferingTokensAndSettingsAreReported(t *testing.T) {
	type replica struct {
		tokens string
		secret raftnode.Secret
		set    []string
	}
	secret := raftnode.NewSecret()
	ops, alice := "ops admin "+strings.Repeat("ab", 32)+"\n", "alice admin "+strings.Repeat("cd", 32)+"\n"
	member := func(name string, r replica) raftnode.Member {
		file := filepath.Join(t.TempDir(), "tokens")
		if err := os.WriteFile(file, []byte(cmp.Or(r.tokens, ops)), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg := clusterstatus.LoadConfig(t, append(r.set, "admin.tokens_file="+file, "replica.name="+name)...)
		read, err := localconfig.ReadCredentials(cfg, cfg)
		if err != nil {
			t.Fatal(err)
		}
		read.Secrets = []raftnode.Secret{cmp.Or(r.secret, secret)}
		var l localconfig.Digests
		l.Update(cfg, &read)
		return raftnode.Member{Name: name, Reachable: true, Report: raftnode.Report{Local: l.Published()}}
	}
	lb1, lb2 := member("lb1", replica{}), member("lb2", replica{})
	crashed := member("lb3", replica{tokens: alice})
	crashed.Reachable = false
	for name, c := range map[string]struct {
		lb3  raftnode.Member
		want string
	}{
		"same tokens":         {member("lb3", replica{tokens: "# operators\n" + ops}), ""},
		"one more token":      {member("lb3", replica{tokens: ops + alice}), "tokens_differ: the content of admin.tokens_file differs between [lb1, lb2] and [lb3]"},
		"another timeout":     {member("lb3", replica{set: []string{"upstream.response_timeout=5s"}}), "settings_differ: upstream.response_timeout differs between [lb1, lb2] and [lb3]"},
		"other check headers": {member("lb3", replica{set: []string{"upstream.health_headers.X-A=1"}}), "settings_differ: upstream.health_headers differs between [lb1, lb2] and [lb3]"},
		"smaller host":        {member("lb3", replica{set: []string{"traffic.limits.connections=100"}}), ""},
		"secret rotation":     {member("lb3", replica{secret: raftnode.NewSecret()}), ""},
		"older version":       {raftnode.Member{Name: "lb3", Reachable: true}, ""},
		"crashed":             {crashed, ""},
	} {
		var got string
		for _, p := range clusterstatus.LocalDriftProblems(clusterstatus.ReportsOf(nil, time.Time{}, lb1, lb2, c.lb3)) {
			got += fmt.Sprintf("%s: %s", p.Code, p.Detail)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	other := member("lb3", replica{secret: raftnode.NewSecret()}).Report.Local.ByKey
	for key := range maps.Keys(other) {
		if other[key] == lb1.Report.Local.ByKey[key] {
			t.Errorf("the digest of %s can be computed without the cluster secret", key)
		}
	}
}
