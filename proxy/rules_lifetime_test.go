package proxy

import (
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestWorkerErrorGetsNoLifetimeFromARule(t *testing.T) {
	r := startProxy(t, nil)
	r.register("a", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		status := q.target()[len(q.target())-3:]
		return respondWith("HTTP/1.1 "+status+" X\r\nCache-Control: max-age=60\r\nCDN-Cache-Control: max-age=60\r\nContent-Length: 0\r\n\r\n")(c, q)
	}))
	set := func(prefix string, pairs ...string) fsm.Rule {
		rule := fsm.Rule{PathPrefix: prefix}
		for pair := range slices.Chunk(pairs, 2) {
			rule.ResponseHeaders.Set = append(rule.ResponseHeaders.Set, fsm.Header{Name: pair[0], Value: pair[1]})
		}
		return rule
	}
	year := []string{"Cache-Control", "max-age=999", "CDN-Cache-Control", "max-age=999", "Expires", "2099", "Surrogate-Control", "max-age=999"}
	replaced := set("/replaced/", year...)
	replaced.ReplaceWorkerErrors = []string{"all"}
	r.setRules(set("/year/", year...), replaced, set("/own/", "Cache-Control", "private, no-store", "Surrogate-Control", `content="ESI/1.0"`),
		fsm.Rule{PathPrefix: "/removed/", ResponseHeaders: fsm.HeaderChanges{Remove: []string{"Cache-Control"}}})
	for target, want := range map[string]string{
		"/year/200":     "max-age=999|max-age=999|2099|max-age=999",
		"/year/304":     "max-age=999|max-age=999|2099|max-age=999",
		"/year/404":     "no-store|no-store|0|no-store",
		"/year/503":     "no-store|no-store|0|no-store",
		"/replaced/503": "no-store|||",
		"/own/404":      `private, no-store|max-age=60||content="ESI/1.0"`,
		"/removed/404":  "|max-age=60||",
		"/other/404":    "max-age=60|max-age=60||",
	} {
		h := r.get(target).Header
		var got []string
		for _, name := range []string{"Cache-Control", "CDN-Cache-Control", "Expires", "Surrogate-Control"} {
			got = append(got, strings.Join(h.Values(name), ";"))
		}
		if got := strings.Join(got, "|"); got != want {
			t.Errorf("%s: got %s, want %s", target, got, want)
		}
	}
}

func TestErrorDoesNotGetALifetimeForNginx(t *testing.T) {
	r := startProxy(t, nil)
	r.register("a", startWorker(t, serveOnlyRoot("a")))
	r.setRules(fsm.Rule{ResponseHeaders: fsm.HeaderChanges{Set: []fsm.Header{{Name: "X-Accel-Expires", Value: "999"}}}})
	for target, want := range map[string]string{"/": "999", "/gone": "0"} {
		if got := r.get(target).Header.Get("X-Accel-Expires"); got != want {
			t.Errorf("%s: got %q, want %q", target, got, want)
		}
	}
}
