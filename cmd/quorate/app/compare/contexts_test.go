package compare

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/internal/textfmt"
)

func TestMCMPListenersAreOnTheGivenHost(t *testing.T) {
	items := []migrate.Item{
		{Directive: "Listen", Value: "6666", Path: "mcmp.listeners"},
		{Directive: "listen", Value: `"[::1]:6667" http`, Path: "traffic.listeners, mcmp.listeners"},
		{Directive: "Listen", Value: "80", Path: "traffic.listeners"},
		{Directive: "VirtualHost", Value: "*:6668", Path: "mcmp.listeners"},
	}
	want := []Proxy{{"http", "old", "6666"}, {"http", "old", "6667"}}
	if got := MCMPListeners(items, "old"); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// mcmpListener returns a server that sends the given response to INFO.
func mcmpListener(t *testing.T, status int, body string) Proxy {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != "INFO" {
			t.Errorf("the method is %s", r.Method)
		}
		w.WriteHeader(status)
		io.WriteString(w, body)
	}))
	t.Cleanup(s.Close)
	p, err := ParseProxy(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

const info = `Node: [1],Name: node1,Balancer: mycluster
Vhost: [1:1:1], Alias: localhost
Vhost: [1:1:2], Alias: default-host
Vhost: [1:1:3], Alias: *
Vhost: [1:1:4], Alias: 
Vhost: [1:1:5], Alias: shop.example
Context: [1:1:1], Context: /shop, Status: ENABLED
Context: [1:1:2], Context: /, Status: DISABLED
Context: [2:1:1], Context: /shop, Status: ENABLED
`

func TestFirstReplyWithAContextIsUsed(t *testing.T) {
	o := Options{Timeout: time.Minute}
	listeners := []Proxy{
		mcmpListener(t, http.StatusForbidden, ""),
		mcmpListener(t, http.StatusOK, ""),
		mcmpListener(t, http.StatusOK, info),
		mcmpListener(t, http.StatusOK, strings.ReplaceAll(info, "shop", "other")),
	}
	got, err := o.ReadRegistered(t.Context(), listeners)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(got.Contexts, []string{"/shop", "/", "/shop"}) || got.Count() != 2 {
		t.Errorf("%d contexts: %q", got.Count(), got.Contexts)
	}
	if !slices.Equal(got.Hosts, []string{"shop.example"}) {
		t.Errorf("hosts: %q", got.Hosts)
	}
}

func TestUnknownContextsAreExplained(t *testing.T) {
	o := Options{Timeout: time.Minute}
	longLine := strings.Repeat("x", 1<<17)
	for want, listeners := range map[string][]Proxy{
		"has no separate MCMP port":            nil,
		": status 403":                         {mcmpListener(t, http.StatusForbidden, info)},
		": no worker has registered a context": {mcmpListener(t, http.StatusOK, "")},
		"token too long":                       {mcmpListener(t, http.StatusOK, longLine)},
	} {
		if _, err := o.ReadRegistered(t.Context(), listeners); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestEveryContextIsRequestedUnderEveryHost(t *testing.T) {
	registered := Registered{Contexts: []string{"/a b/", "/"}, Hosts: []string{"registered"}}
	got := registered.AddTo([]Request{{"GET", "logged", "/"}}, []string{"given"})
	var want []Request
	for _, host := range []string{"given", "logged", "registered"} {
		for _, target := range []string{"/", "/a%20b", "/a%20b/"} {
			want = append(want, Request{"GET", host, target})
		}
	}
	slices.SortFunc(want, byTarget)
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestReportSaysWhetherContextsWereCompared(t *testing.T) {
	const summary = "0 requests: 0 with differences.\n"
	for want, report := range map[string]Report{
		"": {},
		"The requests include 1 registered context under every host.\n":        {Contexts: 1},
		"The comparison is incomplete: the registered contexts are unknown.\n": {ContextsError: "status 403"},
	} {
		var got strings.Builder
		var plain textfmt.Colour
		report.Print(&got, plain)
		if got.String() != summary+want {
			t.Errorf("got %q, want %q", got.String(), summary+want)
		}
	}
}
