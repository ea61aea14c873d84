package rules

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestActionDecidesWhetherARuleForwards(t *testing.T) {
	for _, c := range []struct {
		action, fallback string
		want             bool
	}{
		{"", "", true},
		{"route", "", true},
		{"files", "workers", true},
		{"files", "/index.html", false},
		{"reject", "workers", false},
	} {
		r := newRule(0, fsm.Rule{Action: c.action, Fallback: c.fallback})
		if got := r.Forwards(); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestSamplesFollowAReplacedPath(t *testing.T) {
	for _, c := range []struct {
		rule           fsm.Rule
		prefix, sample string
	}{
		{fsm.Rule{}, "/", "/shop/x"},
		{fsm.Rule{Path: "/shop/cart"}, "/shop/cart", "/shop/cart"},
		{fsm.Rule{PathPrefix: "/store", ReplacePrefix: "/shop/"}, "/shop", "/store/x"},
		{fsm.Rule{PathRegex: "^/store/(.*)", RewritePath: "/shop/$1"}, "/shop", "/store/-"},
	} {
		r := newRule(0, c.rule)
		if prefix, sample := r.WorkerPrefix(), r.SamplePath("/shop/x"); prefix != c.prefix || sample != c.sample {
			t.Errorf("%s: got %s and %s, want %s and %s", r.describeMatchers(fsm.OrdinaryValues), prefix, sample, c.prefix, c.sample)
		}
	}
}

func TestBlockingKeyComesWithABlockedClient(t *testing.T) {
	for _, c := range []struct {
		name string
		rule fsm.Rule
		want string
	}{
		{"routed", fsm.Rule{Action: "route", PathPrefix: "/a"}, ""},
		{"whole host", fsm.Rule{Action: "reject", PathPrefix: "/"}, ""},
		{"prefix", fsm.Rule{Action: "reject", PathPrefix: "/a"}, "action 192.0.2.1"},
		{"start page", fsm.Rule{Action: "reject", Path: "/"}, "action 192.0.2.1"},
		{"network", fsm.Rule{Action: "reject", Clients: []string{"10.7.0.0/16"}}, "action 10.7.0.0"},
		{"all allowed", fsm.Rule{AllowClients: []string{"all"}}, ""},
		{"IPv4 allowed", fsm.Rule{AllowClients: []string{"0.0.0.0/0"}}, "allow_clients 2001:db8::1"},
		{"certificate", fsm.Rule{ClientCertificate: "required"}, "client_certificate 192.0.2.1"},
		{"password", fsm.Rule{AllowClients: []string{"all"}, Auth: basicAuth}, "auth 192.0.2.1"},
	} {
		r := newRule(0, c.rule)
		got, client := r.BlockingKey()
		if client.IsValid() {
			got += " " + client.String()
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestContextsBelowARuleStartLikeItsPaths(t *testing.T) {
	contexts := []string{"/a", "/shop/api", "/shop2", "/z"}
	for _, c := range []struct {
		rule fsm.Rule
		want []string
	}{
		{fsm.Rule{}, contexts},
		{fsm.Rule{Path: "/shop"}, nil},
		{fsm.Rule{PathPrefix: "/shop/"}, []string{"/shop/api"}},
		{fsm.Rule{PathRegex: "^/shop.*"}, []string{"/shop/api", "/shop2"}},
	} {
		r := newRule(0, c.rule)
		if got := r.ContextsBelow(contexts); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", r.describeMatchers(fsm.OrdinaryValues), got, c.want)
		}
	}
}

func TestHostsWithTheSameRulesShareAClass(t *testing.T) {
	set := compile(fsm.Rule{Hosts: []string{"a.*"}, Action: "reject"}, fsm.Rule{Hosts: []string{"a.org"}, Auth: basicAuth})
	for host, want := range map[string]bool{"a.test": true, "a.org": false, "b.example": false} {
		if got := set.ClassOf(host) == set.ClassOf("a.example"); got != want {
			t.Errorf("%s has the class of a.example: %t", host, got)
		}
	}
}
