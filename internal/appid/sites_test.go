package appid

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
)

// stateWith returns a state without workers whose settings have been edited.
func stateWith(t *testing.T, edit func(*fsm.Settings)) *fsm.State {
	t.Helper()
	settings := fsm.DefaultSettings()
	edit(&settings)
	return statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Settings: &settings})
}

// withWorker registers a worker with one context. Spaces separate the aliases.
func withWorker(t *testing.T, s *fsm.State, worker fsm.JVMRoute, balancer, aliases string, path fsm.Path) *fsm.State {
	t.Helper()
	config := &fsm.NodeConfig{Balancer: balancer, Type: "http", Host: string(worker), Port: 80}
	return statetest.MustApply(t, s,
		fsm.Command{Op: fsm.OpConfig, Route: worker, Config: config},
		fsm.Command{Op: fsm.OpEnable, Route: worker, Aliases: strings.Fields(aliases), Contexts: []fsm.Path{path}})
}

func shopAndBlogs(t *testing.T) *fsm.State {
	return stateWith(t, func(s *fsm.Settings) {
		s.Sites = []fsm.Site{
			{Hosts: []string{"www.shop.example", "shop.example"}, Path: "/", Balancer: "shop"},
			{Hosts: []string{"*.blog.example"}, Path: "/", Balancer: "blog"},
		}
	})
}

func TestFirstHostIsTheMainHostOfADeclaredSite(t *testing.T) {
	s := shopAndBlogs(t)
	for aliases, want := range map[string]string{
		"www.shop.example shop.example":           "www.shop.example",
		"www.shop.example shop.example localhost": "shop.example",
	} {
		if got := MainHost(s, strings.Fields(aliases), "w1", ""); got != want {
			t.Errorf("%s: got %q, want %q", aliases, got, want)
		}
	}
}

func TestResolveAppliesASiteUnlessAnotherBalancerIsNamed(t *testing.T) {
	s := shopAndBlogs(t)
	for _, c := range []struct{ selector, balancer, want, wantBalancer string }{
		{"shop.example/cart", "", "www.shop.example/cart", "shop"},
		{"shop.example/cart", "SHOP", "www.shop.example/cart", "shop"},
		{"shop.example/cart", "canary", "shop.example/cart", "canary"},
		{"a.blog.example/", "", "*.blog.example/", "blog"},
		{"wiki.example/", "", "wiki.example/", ""},
		{"wiki.example/", "shop", "wiki.example/", "shop"},
	} {
		id, balancer := Resolve(s, Parse(c.selector), c.balancer)
		if id.String() != c.want || balancer != c.wantBalancer {
			t.Errorf("%+v: got %s and %q", c, id, balancer)
		}
	}
}

func TestResolveOnUsesTheBalancerOfTheWorker(t *testing.T) {
	s := withWorker(t, shopAndBlogs(t), "shop1", "shop", "localhost", "/")
	s = withWorker(t, s, "canary1", "canary", "localhost", "/")
	for _, c := range []struct {
		selector string
		worker   fsm.JVMRoute
		want     string
	}{
		{"shop.example/", "shop1", "www.shop.example/"},
		{"shop.example/", "canary1", "shop.example/"},
		{"shop.example/", "unknown", "www.shop.example/"},
		{"shop.example/", "", "www.shop.example/"},
		{"a.blog.example/", "unknown", "*.blog.example/"},
		{"a.blog.example/", "", "a.blog.example/"}, // one tenant can be held
	} {
		if got := ResolveOn(s, Parse(c.selector), c.worker); got.String() != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
