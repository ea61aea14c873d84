package proxy

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// disguisePath returns a request target that some server might take for path.
func disguisePath(random *rand.Rand, path string) string {
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	rarely := func(list ...string) string {
		if random.IntN(8) > 0 {
			return ""
		}
		return pick(list...)
	}
	var b strings.Builder
	for segment := range strings.SplitSeq(path[1:], "/") {
		b.WriteString(rarely("/", "/.", "/%2e", "/x/..", "/x/%2e%2e", "/x/..;p", "/;p", "/..", "/public/..", "/x%2f..", "/.%00"))
		if separator := rarely("%2f", "%2F", "%5c", `\`, "%252f", "//"); separator != "" && b.Len() > 0 {
			b.WriteString(separator)
		} else {
			b.WriteByte('/')
		}
		for _, c := range []byte(segment) {
			switch random.IntN(60) {
			case 0, 1, 2:
				fmt.Fprintf(&b, pick("%%%02x", "%%%02X"), c)
			case 3:
				b.WriteString(pick(strings.ToUpper(string(c)), fmt.Sprintf("%%25%02x", c), fmt.Sprintf("%%c%x%%%x", c>>6, 0x80|c&63)))
			default:
				b.WriteByte(c)
			}
		}
		b.WriteString(rarely(";", ";jsessionid=1", ";/..", "%3b", ".", "%20", "%00", "::$DATA", "~1"))
	}
	return b.String() + rarely("/", "/.", "//", "?", "?/../a", "%3f")
}

// Only the files with "public" in their name may ever be served, with any traffic.path settings.
func TestNoPathEscapesARootOrBypassesADenyRule(t *testing.T) {
	paths := []string{"/public/a.txt", "/public/", "/public", "/admin/a.txt", "/admin/", "/admin", "/denied.txt", "/closed/", "/closed/index.html", "/a.bak",
		"/.env", "/.git/config", "/key.pem", "/link.pem", "/../sibling/a.txt", "/../../outside.txt", "/up/sibling/a.txt", "/out"}
	random := rand.New(rand.NewPCG(30, 2))
	for i := range 12 {
		options := route.PathOptions{EncodedSlash: route.EncodedSlash(i % 3), ResolveDots: i/3%2 == 1, MergeSlashes: i/6 == 1}
		r := startFiles(t, func(c *Config) { c.Path = options }, "www/site/public/a.txt", "www/site/public/index.html", "www/site/admin/a.txt", "www/site/admin/index.html",
			"www/site/denied.txt", "www/site/closed/index.html", "www/site/a.bak", "www/site/.env", "www/site/.git/config", "www/site/key.pem", "www/sibling/a.txt", "outside.txt")
		r.symlink("..", "www/site/up")
		r.symlink(r.path("outside.txt"), "www/site/out")
		r.symlink("key.pem", "www/site/link.pem")
		r.cfg.Files.Hide(r.path("www/site/key.pem"))
		rules := []fsm.Rule{{PathRegex: `\.bak$`, Action: "reject"}}
		for _, prefix := range []string{"", "/static", "/app"} {
			rules = append(rules, fsm.Rule{PathPrefix: prefix + "/admin/", AllowClients: []string{"none"}},
				fsm.Rule{Path: prefix + "/denied.txt", Action: "reject"}, fsm.Rule{Path: prefix + "/closed/index.html", ClientCertificate: "required"})
		}
		rewriting := r.rule("/", "www/site", "")
		rewriting.PathRegex, rewriting.RewritePath = `^/v\d+/(.*)`, "/$1"
		r.setRules(append(rules, r.rule("/static", "www/site", ""), r.rule("/app", "www/site", "/denied.txt"), rewriting, r.rule("/", "www/site", ""))...)

		served := 0
		for range 250 {
			target := disguisePath(random, []string{"", "/static", "/app", "/v1"}[random.IntN(4)]+paths[random.IntN(len(paths))])
			a := r.get(target)
			location := a.Header.Get("Location")
			switch {
			case a.StatusCode == 200 && strings.HasPrefix(a.text, "file www/site/public/"):
				served++
			case a.StatusCode == 301 && location[0] == '/' && !strings.ContainsAny(location[1:2], `/\`):
			case a.StatusCode != 400 && a.StatusCode != 403 && a.StatusCode != 404:
				t.Errorf("%+v: %s: %s %q %s", options, target, a.Status, a.text, location)
			}
		}
		if served == 0 {
			t.Errorf("%+v: no public file was served", options)
		}
		r.stop()
	}
}
