package history

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// The last step describes the response, even if the only worker is unresponsive.
func TestExplainReportsUnhealthyWorker(t *testing.T) {
	state, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Time: 1000, Commands: []fsm.Command{
		{Op: fsm.OpSchema, Version: fsm.SchemaVersion},
		{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "w1", Config: &fsm.NodeConfig{Balancer: "mycluster", Type: "http", Host: "10.0.1.21", Port: 8080, MaxAttempts: 1}},
		{Op: fsm.OpEnable, Origin: fsm.FromWorker, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}},
		{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: "w1", Load: 100},
	}})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		trouble func(*route.Node)
		want    string
	}{
		{func(*route.Node) {}, "w1"},
		{func(n *route.Node) { n.Doubt("connection refused", false) }, "w1, but it is unreachable: 503 unless it responds"},
		{func(n *route.Node) { n.SetSlow(true) }, "w1, but it responds slowly: 504 if it does not respond"},
		{func(n *route.Node) { n.Doubt("this is a replica", true) }, "503, no available worker"},
	} {
		table := proxy.TableOf(state)
		c.trouble(table.Node("w1"))
		why := unobserved(table).Explain(api.WhyRequest{Path: "/shop/a"}, &proxy.Config{})
		last := len(why.Steps) - 1
		if got := why.Steps[last].Detail; got != c.want || why.Steps[last-1].Detail != NotKnown {
			t.Errorf("%q, want %q; before it %q", got, c.want, why.Steps[last-1].Detail)
		}
	}
	why := unobserved(proxy.TableOf(state)).Explain(api.WhyRequest{Path: "/nothing"}, &proxy.Config{})
	if got := why.Steps[len(why.Steps)-1].Detail; !strings.HasPrefix(got, "404") || len(why.Steps) != 3 {
		t.Errorf("%+v", why.Steps)
	}
}

func TestExplainNamesTheWorkersForAMissingFile(t *testing.T) {
	commands := []fsm.Command{{Op: fsm.OpSchema, Version: fsm.SchemaVersion}}
	for i, name := range []fsm.JVMRoute{"w1", "w2"} {
		commands = append(commands,
			fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: name, Config: &fsm.NodeConfig{Type: "http", Host: "10.0.1.21", Port: 8080 + i, MaxAttempts: 1}},
			fsm.Command{Op: fsm.OpEnable, Origin: fsm.FromWorker, Route: name, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}},
			fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: name, Load: 100})
	}
	state, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Time: 1000, Commands: commands})
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]bool{"/shop/app.js": true, "/shop/page": false} {
		why := unobserved(proxy.TableOf(state)).Explain(api.WhyRequest{Path: path}, &proxy.Config{})
		if got := slices.ContainsFunc(why.Steps, func(s api.Step) bool { return s.Step == "missing" }); got != want {
			t.Errorf("%s: %+v", path, why.Steps)
		}
	}
}

// Rules can match on more than host and path. Omitted attributes default to an HTTPS request from
// loopback.
func TestExplainAppliesRules(t *testing.T) {
	yes, s := true, fsm.DefaultSettings()
	s.Rules = []fsm.Rule{
		{PathPrefix: "/admin", AllowClients: []string{"10.0.0.0/8"}},
		{PathPrefix: "/secret", ClientCertificate: "required"},
		{PathPrefix: "/safe", RedirectToHTTPS: &yes},
		{Ports: []int{8080}, Action: "reject", Status: 410},
		{Ports: []int{80}, Methods: []string{"POST"}, Action: "reject", Status: 405},
		{PathRegex: "^/go/(.*)", When: []fsm.Condition{{Header: "X-Beta", Equals: "1"}, {Cookie: "a"}}, RewritePath: "/$1"},
	}
	state, results, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Time: 1000, Commands: []fsm.Command{
		{Op: fsm.OpSchema, Version: fsm.SchemaVersion},
		{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, {Op: fsm.OpSettings, Origin: fsm.FromOperator, By: "ops", Settings: &s}}})
	if err != nil || results[1].Mess != "" {
		t.Fatal(err, results)
	}
	for _, c := range []struct {
		q    api.WhyRequest
		want int
	}{
		{api.WhyRequest{Path: "/admin"}, 403},
		{api.WhyRequest{Path: "/admin", Client: netip.MustParseAddr("10.1.2.3")}, 404}, // allowed, but there is no worker
		{api.WhyRequest{Path: "/secret"}, 403},
		{api.WhyRequest{Path: "/secret", Certificate: true}, 404},
		{api.WhyRequest{Path: "/safe"}, 404},
		{api.WhyRequest{Path: "/safe", Scheme: "http"}, 308},
		{api.WhyRequest{Host: "localhost:8080"}, 410},
		{api.WhyRequest{Host: "localhost:8080", Port: 81}, 404},
		{api.WhyRequest{Scheme: "http", Method: "POST"}, 405},
		{api.WhyRequest{Scheme: "http"}, 404},
		{api.WhyRequest{Path: "/go/admin", Headers: []string{"x-beta: 1"}, Cookies: []string{"a=b"}}, 403},
		{api.WhyRequest{Path: "/go/admin", Headers: []string{"x-beta: 2"}, Cookies: []string{"a=b"}}, 404},
	} {
		why := unobserved(proxy.TableOf(state)).Explain(c.q, &proxy.Config{})
		if why.Status == nil || *why.Status != c.want {
			t.Errorf("%+v: %+v, want %d", c.q, why.Steps, c.want)
		}
	}
}

func TestExplainReportsAuthentication(t *testing.T) {
	settings := *fsm.New().Settings()
	settings.Rules = []fsm.Rule{
		{PathPrefix: "/shop/open", Auth: fsm.Auth{Type: "none"}},
		{PathPrefix: "/shop/closed", Action: "reject", Status: 403},
		{PathPrefix: "/shop", Auth: fsm.Auth{Type: "basic", File: "/etc/users"}},
	}
	state, results, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Time: 1000, Commands: []fsm.Command{
		{Op: fsm.OpSchema, Version: fsm.SchemaVersion},
		{Op: fsm.OpSchema, Version: fsm.SchemaVersion},
		{Op: fsm.OpSettings, Origin: fsm.FromOperator, By: "ops", Settings: &settings},
		{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "w1", Config: &fsm.NodeConfig{Balancer: "mycluster", Type: "http", Host: "10.0.1.21", Port: 8080, MaxAttempts: 1}},
		{Op: fsm.OpEnable, Origin: fsm.FromWorker, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}},
		{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: "w1", Load: 100},
	}})
	if err != nil || len(state.Settings().Rules) == 0 {
		t.Fatal(err, results)
	}
	for path, want := range map[string]bool{"/shop/a": true, "/shop/open": false, "/shop/closed": false} {
		why := unobserved(proxy.TableOf(state)).Explain(api.WhyRequest{Path: path}, &proxy.Config{})
		got := why.Steps[len(why.Steps)-1].Detail
		if strings.Contains(got, "authentication") != want || (want && got != "w1, only after authentication by shared.rules[2]") {
			t.Errorf("%s: %q", path, got)
		}
	}
}

func unobserved(t *route.Table) *Past {
	return &Past{Table: t, Index: 7, Instant: time.UnixMilli(1000), Reached: NotKnown}
}
