package route

import (
	"math/rand/v2"
	"path"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func tableWithSlashRules(t *testing.T, rules ...fsm.Rule) *Table {
	t.Helper()
	settings := fsm.DefaultSettings()
	settings.Rules = rules
	state, results, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Commands: []fsm.Command{
		{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, {Op: fsm.OpSettings, Settings: &settings}}})
	if err != nil || results[1].Code != fsm.OK {
		t.Fatal(results, err)
	}
	return Compile(state, Options{})
}

func TestParseTargetAppliesSlashRules(t *testing.T) {
	table := tableWithSlashRules(t,
		fsm.Rule{PathPrefix: "/keep/admin", Action: "reject"},
		fsm.Rule{PathPrefix: "/keep", EncodedSlash: "keep"},
		fsm.Rule{PathPrefix: "/decode", EncodedSlash: "decode"},
		fsm.Rule{PathPrefix: "/reject", EncodedSlash: "reject"})
	for _, c := range []struct {
		global       EncodedSlash
		target, want string
	}{
		{SlashReject, "/keep/a%2Fb?q", "/keep/a%2Fb?q"},
		{SlashDecode, "/keep/a%2f%2Fb", "/keep/a%2f%2Fb"},
		{SlashKeep, "/decode/a%2Fb", "/decode/a/b"},
		{SlashKeep, "/other/a%2Fb", "/other/a%2Fb"},
		{SlashKeep, "/reject/a;p=%2F?q=%2F", "/reject/a;p=%2F?q=%2F"},
		{SlashKeep, "/reject/a%2Fb", SlashRejected.String()},
		{SlashReject, "/other/a%2Fb", SlashEscaped.String()},
		{SlashReject, "/decode/a%2F..%2Fb", DotSegment.String()},
		{SlashDecode, "/reject%2Fa", SlashAmbiguous.String()},
		{SlashReject, "/keep/admin%2Fx", SlashAmbiguous.String()},
		{SlashReject, "/keep/%2Fadmin", SlashAmbiguous.String()},
		{SlashReject, "/keep/a%2F..%2Fadmin", SlashAmbiguous.String()},
	} {
		var f Request
		var m Matched
		scratch := make([]byte, 0, 1024)
		var why Reason
		allocs := testing.AllocsPerRun(100, func() { _, why = table.ParseTarget(&f, &m, c.target, PathOptions{EncodedSlash: c.global}, scratch) })
		got := f.Path.Target
		if why != None {
			got = why.String()
		}
		if got != c.want || allocs > 0 || m.Any() {
			t.Errorf("%s with the global policy %d: %s with %v allocations, want %s", c.target, c.global, got, allocs, c.want)
		}
	}
}

func TestKeptSlashInRewrittenPathIsGuarded(t *testing.T) {
	table := tableWithSlashRules(t,
		fsm.Rule{PathPrefix: "/app/admin", Action: "reject"},
		fsm.Rule{PathRegex: "^/public/x(.*)", RewritePath: "/app/$1", EncodedSlash: "keep"})
	for target, want := range map[string]Reason{"/public/xa%2Fb": NoContext, "/public/xadmin%2Fb": Rejected, "/public/x..%2Fb": BadRewrite} {
		var f Request
		if _, why := table.ParseTarget(&f, new(Matched), target, PathOptions{}, nil); why != None {
			t.Fatalf("%s: %s", target, why)
		}
		if got := Decide(table, &f).Why; got != want {
			t.Errorf("%s: %s, want %s", target, got, want)
		}
	}
}

// No forwarded path denotes a denied one, even for a worker that decodes and normalizes everything.
func TestSlashRulesDoNotBypassAccessRules(t *testing.T) {
	pieces := []string{"/", "/", "%2F", "%2f", "app", "admin", "%61dmin", "secret", "..", "%2e%2E", ".", ";p", "x"}
	decoder := strings.NewReplacer("%2F", "/", "%2f", "/", "%61", "a", "%2e", ".", "%2E", ".")
	random := rand.New(rand.NewPCG(1, 2))
	for _, policy := range []string{"keep", "decode"} {
		table := tableWithSlashRules(t,
			fsm.Rule{PathPrefix: "/app", EncodedSlash: policy},
			fsm.Rule{PathPrefix: "/app/admin", AllowClients: []string{"none"}},
			fsm.Rule{PathPrefix: "/secret", Action: "reject"})
		forwarded := 0
		for range 50_000 {
			target := "/app/"
			for range 1 + random.IntN(7) {
				target += pieces[random.IntN(len(pieces))]
			}
			var f Request
			var m Matched
			o := PathOptions{ResolveDots: random.IntN(2) == 0, MergeSlashes: random.IntN(2) == 0}
			if _, why := table.ParseTarget(&f, &m, target, o, nil); why != None {
				continue
			}
			if table.Match(&f, &m); Decide(table, &f).Why != NoContext {
				continue
			}
			if hasEncodedSlash(target) {
				forwarded++
			}
			segments := strings.Split(f.Path.Target, "/")
			for i := range segments {
				segments[i], _, _ = strings.Cut(segments[i], ";")
			}
			if served := path.Clean(decoder.Replace(strings.Join(segments, "/"))) + "/"; strings.HasPrefix(served, "/app/admin/") || strings.HasPrefix(served, "/secret/") {
				t.Fatalf("%s, %+v: %s is forwarded as %s, which denotes %s", policy, o, target, f.Path.Target, served)
			}
		}
		if forwarded < 1000 {
			t.Errorf("%s: only %d paths with %%2F were forwarded", policy, forwarded)
		}
	}
}
