package server

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

func TestAddingStaticWorkers(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	serve := func(start func(http.Handler) *httptest.Server) string {
		worker := start(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		t.Cleanup(worker.Close)
		return "http://" + worker.Listener.Addr().String()
	}
	first, second, secure := serve(httptest.NewServer), serve(httptest.NewServer), serve(httptest.NewTLSServer)
	s := startBlockingServer(t, "replica.drain_timeout=0s", "upstream.health.fails=1", "shared.zones[0].name=dc1", "shared.zones[1].name=dc2")
	f := &fixture{Server: s.Server, t: t}
	add := func(name, url, more string, replace bool) (api.Added, error) {
		if more != "" {
			more = ", " + more
		}
		call, err := s.control.Begin(t.Context(), control.Caller{Name: "ops"}, api.AddWorker.Describe().Spec)
		must(t, err)
		return call.AddWorker(&api.AddWorkerRequest{Worker: fmt.Appendf(nil, `{"name": %q, "url": %q%s}`, name, url, more), Replace: replace})
	}

	for _, c := range []struct {
		name, url, more    string
		replace, unchanged bool
		also               []string
	}{
		{name: "a", url: first},
		{name: "a", url: first, more: `"contexts": ["/", "/"]`, unchanged: true},
		{name: "b", url: first, more: `"affinity_cookie": "ONE"`, also: []string{"a"}},
		{name: "c", url: first, more: `"affinity_cookie": "ONE"`, also: []string{"a", "b"}},
		{name: "d", url: first, also: []string{"a", "b", "c"}},
		{name: "a", url: second, more: `"affinity_cookie": "TWO", "balancer": "other"`, replace: true},
	} {
		got, err := add(c.name, c.url, c.more, c.replace)
		must(t, err)
		wantEqual(t, c.name+" is unchanged", got.Index == 0, c.unchanged)
		wantEqual(t, c.name, got, api.Added{Index: got.Index, Route: c.name, URL: c.url, Contexts: []string{"/"},
			Replaced: c.replace, Also: append([]string{}, c.also...), FileDiffers: true, Unconfirmed: []string{}})
	}

	registered := f.registration("registered")
	_, _, err := s.replica.Propose(t.Context(), registered)
	must(t, err)
	for _, c := range []struct{ name, url, more, want string }{
		{"e", first, `"load": 101`, "load"},
		{"e", first, `"zone": "dc9"`, "must be one of the names in shared.zones"},
		{"a", first, "", "a already exists with the URL " + second},
		{"e", first, `"affinity_cookie": "TWO"`, "this balancer uses the session cookie ONE"},
		{"registered", first, "", "is already registered through MCMP"},
		{"e", registered.Config.URL(), "", "that address already receives requests"},
		{"e", "http://" + s.addresses.Traffic[0], "", "replica"},
	} {
		_, err := add(c.name, c.url, c.more, false)
		wantError(t, err, c.want)
	}

	_, _, err = s.replica.Propose(t.Context(), fsm.Command{Op: fsm.OpEnable, Route: "registered", Aliases: []string{"shop.example"}, Contexts: []fsm.Path{"/shop"}})
	must(t, err)
	_, err = add("login", second, `"contexts": ["/shop/login"]`, false)
	wantError(t, err, "for /shop/login of shop.example. Add --alias HOST for each host that it serves, or --alias '*'")
	for _, isRepeated := range []bool{false, true} {
		got, err := add("login", second, `"contexts": ["/shop/login"], "hosts": ["*"]`, false)
		must(t, err)
		wantEqual(t, "the worker for all hosts is unchanged", got.Index == 0, isRepeated)
	}

	got, err := add("plain", secure, "", false)
	must(t, err)
	wantEqual(t, "trouble", got.Trouble, secure+" expects TLS: its URL must start with https://")

	_, _, err = s.replica.Propose(t.Context(), fsm.Command{Op: fsm.OpDrop, Origin: fsm.FromOperator, Route: "registered"})
	must(t, err)
	_, err = add("registered", first, "", false)
	must(t, err)

	got, err = add("untrusted", strings.Replace(secure, "http:", "https:", 1), "", false)
	if err != nil || !strings.HasPrefix(got.Trouble, "lb1 cannot reach it: ") {
		t.Errorf("with an untrusted certificate: %+v, %v", got, err)
	}

	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer frozen.Close()
	got, err = add("frozen", "ajp://"+frozen.Addr().String(), "", false)
	if err != nil || !strings.HasPrefix(got.Trouble, "lb1 cannot reach it: ") {
		t.Errorf("with a frozen worker: %+v, %v", got, err)
	}
}
