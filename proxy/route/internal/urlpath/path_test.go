package urlpath

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/proxy/route/internal/reason"
)

var pathSeeds = []string{
	"/", "/app", "/app/x;jsessionid=8F.w1?q", "//a//b", "/a%2Fb", "/a/%2e%2e/b", "/a/..;x", "/%", "/a;b/;c", "/a%5Cb", "/%00", "/a?b?c", "/a/b/..",
	"/a|b;c=[d]?e=|", "/caf\xc3\xa9/%41?\xff",
}

// The matched path has no dot segments, and parsing the forwarded target gives the same matched
// path.
func FuzzParsePath(f *testing.F) {
	for i, s := range pathSeeds {
		f.Add(s, uint8(i))
	}
	f.Fuzz(func(t *testing.T, target string, options uint8) {
		o := Options{EncodedSlash: EncodedSlash(options % 3), ResolveDots: options&4 != 0, MergeSlashes: options&8 != 0}
		p, why := Parse(target, o)
		if why != reason.None {
			if why > reason.EmptySegment {
				t.Fatalf("%q refused: %s", target, why)
			}
			return
		}
		for s := range strings.SplitSeq(p.Match, "/") {
			if s == "." || s == ".." {
				t.Fatalf("%q is matched as %q", target, p.Match)
			}
		}
		if !strings.HasPrefix(p.Match, "/") || !strings.HasPrefix(p.Target, "/") || p.Sent()+p.Query() != p.Target {
			t.Fatalf("%q: %+v", target, p)
		}
		if _, query, _ := strings.Cut(Escape(target), "?"); p.Query() != "" && p.Query() != "?"+query {
			t.Fatalf("%q: query %q", target, p.Query())
		}
		again, why := Parse(p.Target, o)
		if why != reason.None || again != p {
			t.Fatalf("%q is sent as %q, which is %s, %+v, not %+v", target, p.Target, why, again, p)
		}
		empty := strings.Contains(p.Match[:len(p.Match)-1], "//") || strings.HasSuffix(p.Match, "//")
		if empty != (p.Collapsed != "") || strings.Contains(p.Collapsed, "//") {
			t.Fatalf("%q: %q collapses to %q", target, p.Match, p.Collapsed)
		}
		if empty && o.MergeSlashes {
			t.Fatalf("%q: %q is not merged", target, p.Match)
		}
		// A target that the strict options accept has the same result under the lenient options.
		if strict, why := Parse(target, Options{}); why == reason.None && !o.MergeSlashes && strict != p {
			t.Fatalf("%q: strictly %+v, with %+v %+v", target, strict, o, p)
		}
	})
}

func TestPartsKeepTheClientsEncoding(t *testing.T) {
	p, _ := Parse("/%61;x/b%2F%5C;id=1?q=a+%41%", Options{KeepBackslash: true, EncodedSlash: SlashKeep})
	replaced := p
	replaced.ReplacePrefix("/a", "/v 2", "/v%202", nil)
	for _, c := range []struct{ got, want string }{
		{p.AfterPrefix("/a"), "/b%2F%5C;id=1"},
		{p.TrailingParams(), ";id=1"},
		{DecodeQuery(p.RawQuery()), "q=a A%"},
		{string(p.AppendEncoded(nil, 1, 4)), "%61;x/b"},
		{string(AppendWithSlashes(nil, p.Sent())), "/%61;x/b%2F/;id=1"},
		{replaced.Match, `/v 2/b%2F\`},
		{replaced.Sent(), "/v%202/b%2F%5C;id=1"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

func TestDerivedTargetGainsNoBackslash(t *testing.T) {
	for original, want := range map[string]reason.Reason{"/a": reason.Backslash, "/a;%5C": reason.Backslash, "/a%5C": reason.None} {
		p, _ := Parse(original, Options{KeepBackslash: true})
		if _, got := Parse("/b%5C", p.DerivedOptions(SlashKeep)); got != want {
			t.Errorf("%s: got %s, want %s", original, got, want)
		}
	}
}

func TestParseNamesTheReasonForARejection(t *testing.T) {
	for target, want := range map[string]reason.Reason{
		"":         reason.BadTarget,
		"a":        reason.BadTarget,
		"/a b":     reason.BadByte,
		`/a?\#`:    reason.BadByte,
		`/a\b`:     reason.Backslash,
		"/%4":      reason.BadEscape,
		"/%4g":     reason.BadEscape,
		"/%g4":     reason.BadEscape,
		"/%00":     reason.EncodedNUL,
		"/a%2Fb":   reason.SlashEscaped,
		"/a/../..": reason.DotSegment,
		"/a//../b": reason.EmptySegment,
	} {
		if _, got := Parse(target, Options{ResolveDots: true}); got != want {
			t.Errorf("%q: got %s, want %s", target, got, want)
		}
	}
}

func TestLenientOptionsNormalizeBothFormsOfThePath(t *testing.T) {
	for _, c := range []struct{ target, match, forwarded string }{
		{"/a/./b/../c?q", "/a/c", "/a/c?q"},
		{"/a/b;p/..", "/a/", "/a/"},
		{"//a//b/", "/a/b/", "/a/b/"},
		{"/a%2Fb;p=%2F/%20%3F", "/a/b/ ?", "/a/b;p=%2F/%20%3F"},
		{"/a|b;p", "/a|b", "/a%7Cb;p"},
		{"/a;p/b", "/a/b", "/a;p/b"},
	} {
		p, why := Parse(c.target, Options{EncodedSlash: SlashDecode, ResolveDots: true, MergeSlashes: true})
		if why != reason.None || p.Match != c.match || p.Target != c.forwarded || p.HasParams() != strings.Contains(c.forwarded, ";") {
			t.Errorf("%+v: got %+v, %s", c, p, why)
		}
	}
}
