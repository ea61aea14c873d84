package proxy

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestHeadersAreRemovedByPatternInEveryProtocol(t *testing.T) {
	r := startRules(t, []string{"X-Debug-Sql: 1", "X-Debugger: kept"}, fsm.Rule{
		RequestHeaders:  fsm.HeaderChanges{Remove: []string{"X-B3-*"}, Set: headerPairs("X-B3-Sampled", "0")},
		ResponseHeaders: fsm.HeaderChanges{Remove: []string{"x-debug-*"}},
	})
	for _, s := range r.requestAllWays("GET", "/", "", "x-b3-traceid: 1", "x_b3_spanid: 2", "x-b3-sampled: 1", "x-b3: kept") {
		for name, want := range map[string]string{"X-B3-Traceid": "", "X_b3_spanid": "", "X-B3-Sampled": "0", "X-B3": "kept"} {
			if got := s.header(name); got != want {
				t.Errorf("%s: the request has %s: %q, want %q", s.way, name, got, want)
			}
		}
		if s.responseHeader("X-Debug-Sql") != "" || s.responseHeader("X-Debugger") != "kept" {
			t.Errorf("%s: the response has %q and %q", s.way, s.responseHeader("X-Debug-Sql"), s.responseHeader("X-Debugger"))
		}
	}
}

func TestHeaderPatternLeavesOwnErrorsUncacheable(t *testing.T) {
	r := startProxy(t, nil)
	want := r.get("/").Header.Get("Cache-Control")
	r.setRules(fsm.Rule{ResponseHeaders: fsm.HeaderChanges{Remove: []string{"Cache-*"}}})
	if got := r.get("/").Header.Get("Cache-Control"); got != want || got == "" {
		t.Errorf("Cache-Control: %q, want %q", got, want)
	}
}

// Release 0.8.0 accepted this spelling, so the state can have it.
func TestStoredRuleCannotRemoveAFramingHeaderWithUnderscores(t *testing.T) {
	r := startProxy(t, nil)
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	r.setRules(fsm.Rule{RequestHeaders: fsm.HeaderChanges{Remove: []string{"Content_Length", "X-Debug"}}})
	r.do("POST / HTTP/1.1\r\nHost: localhost\r\nX-Debug: 1\r\nContent-Length: 3\r\n\r\nabc").want(t, 200, "w1")
	if q := w.requests()[0]; q.header("Content-Length") != "3" || q.header("X-Debug") != "" {
		t.Errorf("the request has Content-Length %q and X-Debug %q", q.header("Content-Length"), q.header("X-Debug"))
	}
}
