package bystander

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/test/bystander/mockworker"
)

// A fault changes a response on its way through faultyProxy.
type fault func(req *http.Request, got *response)

// faultyProxy forwards requests to their sessions' workers. After it has seen the disturber, it
// applies a fault to the responses for one victim.
type faultyProxy struct {
	workers   map[string]string
	transport *http.Transport
	victim    string
	fault     fault
	disturbed atomic.Bool
}

func (p *faultyProxy) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	session, _ := req.Cookie("JSESSIONID")
	tag, worker, _ := strings.Cut(session.Value, ".")
	if tag == disturberTag {
		p.disturbed.Store(true)
	}
	out := req.Clone(req.Context())
	out.URL.Scheme, out.URL.Host = "http", p.workers[worker]
	resp, err := p.transport.RoundTrip(out)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	got := readResponse(resp)
	if tag == p.victim && p.disturbed.Load() {
		p.fault(req, &got)
	}
	maps.Copy(w.Header(), got.header)
	w.WriteHeader(got.status)
	io.WriteString(w, got.body)
	for name, values := range got.trailer {
		w.Header()[http.TrailerPrefix+name] = values
	}
}

func startFaultyProxy(t *testing.T, victim string, f fault) (address string) {
	p := &faultyProxy{workers: map[string]string{}, transport: &http.Transport{}, victim: victim, fault: f}
	for _, name := range Workers {
		p.workers[name] = mockworker.Start(t, name, mockworker.ServletContainer)
	}
	server := httptest.NewUnstartedServer(p)
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

func TestRoundReportsEachFaultOfAProxy(t *testing.T) {
	const heldForm, quickPage = "tag-02", "tag-07"
	replace := func(old, with string) fault {
		return func(_ *http.Request, got *response) { got.body = strings.Replace(got.body, old, with, 1) }
	}
	foreignCookie := func(_ *http.Request, got *response) { got.header.Set("Set-Cookie", "user=tag-01") }
	for _, c := range []struct {
		name     string
		protocol Protocol
		victim   string
		want     violationKind
		fault    fault
	}{
		{name: "no fault", protocol: HTTP1},
		{name: "no fault in calls", protocol: GRPC},
		{"error status", HTTP1, heldForm, failed, func(_ *http.Request, got *response) { got.status = 502 }},
		{"error status of a call", GRPC, heldForm, failed, func(_ *http.Request, got *response) { got.trailer.Set("Grpc-Status", "14") }},
		{"reset", HTTP1, quickPage, failed, func(*http.Request, *response) { panic(http.ErrAbortHandler) }},
		{"lost cookie", HTTP1, quickPage, failed, func(_ *http.Request, got *response) { got.header.Del("Set-Cookie") }},
		{"changed body", HTTP1, heldForm, failed, replace("--", "-")},
		{"truncated message", GRPC, heldForm, failed, replace("--", "-")},
		{"other worker", HTTP1, heldForm, moved, replace("w1", "w2")},
		{"foreign cookie", HTTP1, quickPage, leaked, foreignCookie},
		{"foreign body", HTTP1, heldForm, leaked, replace(heldForm+"/", disturberTag+"/")},
		{"foreign trailer", GRPC, heldForm, leaked, func(_ *http.Request, got *response) { got.trailer.Set("X-User", quickPage) }},
		{"leak to the disturber", HTTP1, disturberTag, leaked, foreignCookie},
		{"no response", HTTP1, heldForm, stalled, func(req *http.Request, _ *response) { <-req.Context().Done() }},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSite(t, startFaultyProxy(t, c.victim, c.fault), c.protocol)
			if c.want == stalled {
				s.stallTimeout = 500 * time.Millisecond
			}
			r := s.runRound(disturbance{name: "the-cause", protocol: HTTP1, begin: func(d *disturber) {
				x := d.start(Workers[0], request{})
				x.read()
				<-x.done
			}})
			if c.want != "" && !strings.HasPrefix(r.String(), "disturbance the-cause:\n"+string(c.want)) {
				t.Errorf("got %q, want the disturbance's name and a violation of kind %q", r, c.want)
			}
			for _, v := range r.violations {
				if v.kind != c.want {
					t.Errorf("unexpected violation: %s: %s", v.kind, v.detail)
				}
			}
		})
	}
}
