package rules

import (
	"math/rand/v2"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/reason"
	"github.com/quorate/quorate/proxy/route/internal/urlpath"
)

// rewritingRules publishes /shop/ through several rewrites and redirects, and denies /shop/admin and
// backup files. Other rewrites must stay below /v2/pub/.
func rewritingRules() *Set {
	header, parameter := fsm.Condition{Header: "X-A", Regex: "(?P<v>.*)"}, fsm.Condition{Query: "v", Regex: "(?P<v>.*)"}
	return compile(
		fsm.Rule{PathRegex: `^/a(.*)`, Action: "route", AllowClients: []string{"all"}, RewritePath: "/shop/$1"},
		fsm.Rule{PathRegex: `^/b/(.?.?)(.*).$`, RewritePath: "/shop/$2$1"},
		fsm.Rule{PathPrefix: "/c", When: when(header), RewritePath: "/shop/${v}"},
		fsm.Rule{PathPrefix: "/d", When: when(parameter), RewritePath: "/shop/${v}"},
		fsm.Rule{PathPrefix: "/e", When: when(fsm.Condition{Field: "query", Regex: "v=(?P<v>.*)."}), RewritePath: "/shop/${v}e"},
		fsm.Rule{PathRegex: `^/f(.*)`, When: when(header), RewritePath: "/v2/pub/$1/${v}", RewriteQuery: new("p=$1&h=${v}")},
		fsm.Rule{PathRegex: `^/g(.*)`, When: when(header), Action: "redirect", To: "$1${v}?h=${v}"},
		fsm.Rule{PathRegex: `^/h(.*)`, When: when(header), Action: "redirect", To: "https://${v}.example.org$1?h=$1"},
		fsm.Rule{PathPrefix: "/shop/admin", AllowClients: []string{"none"}},
		fsm.Rule{PathRegex: `(?i)^/shop/.*\.bak$`, Action: "reject"},
	)
}

// servletPath returns the path that a servlet container serves for a target: it removes the
// parameters, decodes once and normalizes. It also decodes %2F, as some workers do.
func servletPath(t *testing.T, target string) string {
	raw, _, _ := strings.Cut(target, "?")
	var segments []string
	for s := range strings.SplitSeq(raw, "/") {
		s, _, _ = strings.Cut(s, ";")
		decoded, err := url.PathUnescape(s)
		if err != nil {
			t.Fatalf("%q: %v", target, err)
		}
		segments = append(segments, strings.Split(decoded, "/")...)
	}
	if slices.Contains(segments, "..") || slices.Contains(segments, ".") {
		t.Fatalf("%q has a dot segment", target)
	}
	return path.Clean(strings.Join(segments, "/") + "$") // the suffix preserves a trailing slash
}

// checkRewriteProperties sends a request to the rewritingRules, and returns the reason of the decision.
func checkRewriteProperties(t *testing.T, set *Set, target, header string) reason.Reason {
	f, why := requestWithHeaders(target)
	if why != reason.None {
		return why
	}
	f.Headers = headerLines{"X-A: " + header}
	requested, requestedTarget := f.Path.Match, f.Path.Target
	d := judge(set, f)
	result := f.Path.Target
	if d.Why == reason.Redirected {
		result = d.Location
	} else if d.Why != reason.None {
		return d.Why
	}
	require := func(ok bool, property string) {
		if !ok {
			t.Fatalf("%q with X-A: %q results in %q: %s", target, header, result, property)
		}
	}
	require(!strings.ContainsFunc(result, func(r rune) bool { return r <= ' ' || r > '~' || r == '#' }), "invalid character")
	_, rawQuery, _ := strings.Cut(result, "?")
	query, err := url.ParseQuery(rawQuery)
	if d.Why == reason.Redirected {
		u, parseErr := url.Parse(strings.ReplaceAll(result, "%", "%25")) // path parameters can have invalid escapes
		require(parseErr == nil && u.User == nil && !strings.Contains(result, `\`), "invalid URL")
		require(!strings.HasPrefix(result, "//") && (result[0] == '/' || strings.HasSuffix(u.Host, ".example.org")), "open redirect")
		require(err == nil && len(query) == 1 && len(query["h"]) == 1, "injected parameter")
		return d.Why
	}
	if result == requestedTarget {
		return d.Why // not rewritten
	}
	served := strings.TrimSuffix(servletPath(t, result), "$")
	require(served != "/shop/admin" && !strings.HasPrefix(served, "/shop/admin/"), "denied directory")
	require(!strings.HasPrefix(served, "/shop/") || !strings.HasSuffix(strings.ToLower(served), ".bak"), "denied file")
	if strings.HasPrefix(requested, "/f") {
		require(strings.HasPrefix(served, "/v2/pub/"), "outside the directory of the template")
		require(err == nil && len(query) == 2 && query.Get("p") == requested[2:] && query.Get("h") == header, "changed parameters")
	}
	return d.Why
}

func TestRewritesBypassNoDenyRule(t *testing.T) {
	pieces := []string{"/", "/", "/", "admin", "admin", "%61dmin", "ADMIN", "shop", "x", ".", "..", "%2e", "%2E%2e", "%252e", "%2", "%25", "%2F", "%2f", "%5C",
		";", ";jsessionid=1", "%3B", "%3F", "%26", "&", "=", "+", "%23", "%0D%0A", "%00", "%ff", "é", ".bak", ".BAK", ".b%61k", "@", ":", "?v=", "?v="}
	random, set := rand.New(rand.NewPCG(1, 2)), rewritingRules()
	text := func() (s string) {
		for range random.IntN(6) {
			s += pieces[random.IntN(len(pieces))]
		}
		return s
	}
	seen := map[reason.Reason]int{}
	for range 50_000 {
		target := []string{"/a", "/b/", "/c", "/d?v=", "/e?v=", "/f", "/g", "/h"}[random.IntN(8)] + text()
		seen[checkRewriteProperties(t, set, target, urlpath.DecodeQuery(text()))]++
	}
	for _, why := range []reason.Reason{reason.None, reason.Redirected, reason.Rejected, reason.NotAllowed, reason.BadRewrite} {
		if seen[why] < 100 {
			t.Errorf("only %d requests ended with %q", seen[why], why)
		}
	}
}

func FuzzRewrite(f *testing.F) {
	for _, target := range []string{"/a/admin", "/b/n/admix", "/c", "/d?v=%2e", "/e?v=%2x", "/f%26;a/b", "/g//x", "/h@x"} {
		f.Add(target, "a")
	}
	set := rewritingRules()
	f.Fuzz(func(t *testing.T, target, header string) { checkRewriteProperties(t, set, target, header) })
}
