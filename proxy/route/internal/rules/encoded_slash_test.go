package rules

import (
	"math/rand/v2"
	"path"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/reason"
	"github.com/quorate/quorate/proxy/route/internal/urlpath"
)

func TestParseTargetAppliesSlashRules(t *testing.T) {
	set := compile(
		fsm.Rule{PathPrefix: "/keep/admin", Action: "reject"},
		fsm.Rule{PathPrefix: "/keep", EncodedSlash: "keep"},
		fsm.Rule{PathPrefix: "/decode", EncodedSlash: "decode"},
		fsm.Rule{PathPrefix: "/reject", EncodedSlash: "reject"})
	for _, c := range []struct {
		global       urlpath.EncodedSlash
		target, want string
	}{
		{urlpath.SlashReject, "/keep/a%2Fb?q", "/keep/a%2Fb?q"},
		{urlpath.SlashDecode, "/keep/a%2f%2Fb", "/keep/a%2f%2Fb"},
		{urlpath.SlashKeep, "/decode/a%2Fb", "/decode/a/b"},
		{urlpath.SlashKeep, "/other/a%2Fb", "/other/a%2Fb"},
		{urlpath.SlashKeep, "/reject/a;p=%2F?q=%2F", "/reject/a;p=%2F?q=%2F"},
		{urlpath.SlashKeep, "/reject/a%2Fb", reason.SlashRejected.String()},
		{urlpath.SlashReject, "/other/a%2Fb", reason.SlashEscaped.String()},
		{urlpath.SlashReject, "/decode/a%2F..%2Fb", reason.DotSegment.String()},
		{urlpath.SlashDecode, "/reject%2Fa", reason.SlashAmbiguous.String()},
		{urlpath.SlashReject, "/keep/admin%2Fx", reason.SlashAmbiguous.String()},
		{urlpath.SlashReject, "/keep/%2Fadmin", reason.SlashAmbiguous.String()},
		{urlpath.SlashReject, "/keep/a%2F..%2Fadmin", reason.SlashAmbiguous.String()},
	} {
		var f Request
		var m Matched
		scratch := make([]byte, 0, 1024)
		var why reason.Reason
		allocs := testing.AllocsPerRun(100, func() {
			_, why = set.ParseTarget(&f, &m, c.target, urlpath.Options{EncodedSlash: c.global}, scratch)
		})
		got := f.Path.Target
		if why != reason.None {
			got = why.String()
		}
		if got != c.want || allocs > 0 || m.Any() {
			t.Errorf("%s with the global policy %d: %s with %v allocations, want %s", c.target, c.global, got, allocs, c.want)
		}
	}
}

func TestKeptSlashInRewrittenPathIsGuarded(t *testing.T) {
	set := compile(
		fsm.Rule{PathPrefix: "/app/admin", Action: "reject"},
		fsm.Rule{PathRegex: "^/public/x(.*)", RewritePath: "/app/$1", EncodedSlash: "keep"})
	for target, want := range map[string]reason.Reason{"/public/xa%2Fb": reason.None, "/public/xadmin%2Fb": reason.Rejected, "/public/x..%2Fb": reason.BadRewrite} {
		var f Request
		if _, why := set.ParseTarget(&f, new(Matched), target, urlpath.Options{}, nil); why != reason.None {
			t.Fatalf("%s: %s", target, why)
		}
		if got := judge(set, &f).Why; got != want {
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
		set := compile(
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
			o := urlpath.Options{ResolveDots: random.IntN(2) == 0, MergeSlashes: random.IntN(2) == 0}
			if _, why := set.ParseTarget(&f, &m, target, o, nil); why != reason.None {
				continue
			}
			if judge(set, &f).Why != reason.None {
				continue
			}
			if urlpath.HasEncodedSlash(target) {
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
