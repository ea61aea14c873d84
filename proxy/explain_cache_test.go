package proxy

import (
	"io"
	"net"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

func TestExplainCacheNamesTheObstacle(t *testing.T) {
	r, _ := startCache(t, func(c net.Conn, q *receivedRequest) bool {
		headers := map[string]string{"/login": "Set-Cookie: JSESSIONID=secret"}[q.target()]
		_, err := io.WriteString(c, reply(200, "page", strings.TrimSpace("Cache-Control: max-age=600\r\n"+headers)))
		return err == nil
	})
	r.get("/login", "Accept: text/html")
	r.get("/home", "Accept: text/html")
	r.get("/home", "Cookie: _ga=secret")
	for _, c := range []struct{ target, header, want string }{
		{"/login", "Accept: */*", "without cookies was not stored: it sets the cookie JSESSIONID;"},
		{"/home", "Accept: */*", "without cookies was stored from a, is "},
		{"/home", "Accept: */*", "with cookies was not stored: it is not public, and the request has the cookie _ga;"},
		{"/new", "Cookie: theme=secret", "the request has the cookie theme, so"},
		{"/new", "Accept: */*", "remembers no response"},
		{"/home", "Range: bytes=0-", "bypassed: the request has the header Range"},
	} {
		e := r.explainCache(c.target, c.header)
		if got := strings.Join(e.Lines, "\n"); e.Rule != "shared.rules[0]" || !strings.Contains(got, c.want) || strings.Contains(got, "secret") {
			t.Errorf("%s: %s says\n%s\nwant %q", c.target, e.Rule, got, c.want)
		}
	}
}

func (r *rig) explainCache(target string, headers ...string) CacheExplanation {
	in := r.Settings().Inspect(r.Table(), route.Request{Method: "GET"}, "localhost", target, headers)
	f := in.Headers.(inspectedRequest).Facts()
	d := route.Explain(r.Table(), &f).Decision
	return in.ExplainCache(r.Table(), &d)
}

func TestExplainCacheKnowsWhenAStaleResponseCoversAnOutage(t *testing.T) {
	for _, op := range []fsm.Op{fsm.OpStop, fsm.OpRemove} {
		r, _ := startCache(t, serveEditions(public))
		r.get("/")
		r.awaitIdle()
		r.tell(op, "a", "/")
		if e := r.explainCache("/"); !e.HasResponse || !strings.Contains(e.Lines[0], "still replaces a failure") {
			t.Errorf("after %s: got %+v", op, e)
		}
		if r.explainCache("/", sessionOfA).HasResponse || r.explainCache("/other").HasResponse {
			t.Errorf("after %s, a response is promised that the cache lacks", op)
		}
	}
}
