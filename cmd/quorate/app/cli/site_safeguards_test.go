package cli

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

// applyCommandFor returns the command that applies a shared section, with one setting on each line.
func applyCommandFor(t *testing.T, lines ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "sites.yaml")
	if err := os.WriteFile(file, []byte("shared:\n  "+strings.Join(lines, "\n  ")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return "config apply " + file
}

func TestHazardousChangeOfSitesNeedsForce(t *testing.T) {
	t.Parallel()
	const rules = "rules: [{hosts: [a.example], path_prefix: /admin, allow_clients: [10.0.0.0/8]}]"
	s := servertest.Start(t)
	s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/"}, Balancer: "shop"})
	runAgainst(s, applyCommandFor(t, "sites: [{hosts: [a.example], balancer: shop}]", rules)).want(t, 0)

	// The rename also takes a.example from its clients, but the hazard is reported first.
	rename := applyCommandFor(t, "sites: [{hosts: [b.example], balancer: shop}]", rules)
	runAgainst(s, rename).want(t, 1, "sites.yaml:3", "shared.rules[0].allow_clients", "new host b.example", "registered_balancer", "--force")
	runAgainst(s, rename+" --dry-run").want(t, 3, "new host b.example", "the hazards above, so it requires --force")
	s.Get(t, "/admin", "Host: b.example").Want(t, http.StatusNotFound)

	var preview api.Settings
	added := "shared: {sites: [{hosts: [a.example, b.example], balancer: shop}]}"
	s.Call(t, "POST /api/v1/settings?dry_run=true", added).Decode(t, http.StatusOK, &preview)
	if !preview.NeedsForce {
		t.Errorf("the dry run does not need force: %+v", preview)
	}
	runAgainst(s, rename+" --force").want(t, 0, "new host b.example")
	s.Get(t, "/admin", "Host: b.example").Want(t, http.StatusOK)
}

func TestRevertToAHazardNeedsForce(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	var first api.Settings
	s.Call(t, "POST /api/v1/settings", "shared: {sites: [{hosts: [a.example, b.example], balancer: shop}]}").Decode(t, http.StatusOK, &first)
	s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/"}, Balancer: "shop", OtherHosts: []string{"a.example"}})
	runAgainst(s, "status").want(t, 0, "the requests for b.example reach the default virtual host of w1")
	runAgainst(s, applyCommandFor(t, "sites: [{hosts: [a.example], balancer: shop}]")).want(t, 0)
	added := applyCommandFor(t, "sites:", "  - {hosts: [c.example], balancer: other}", "  - {hosts: [a.example, b.example], balancer: shop}")
	runAgainst(s, added).want(t, 1, "sites.yaml:4", "default virtual host")
	revert := fmt.Sprintf("config revert --yes --to %d", first.Index)
	runAgainst(s, revert).want(t, 1, "default virtual host", "--force")
	runAgainst(s, revert+" --force").want(t, 0, "default virtual host")
}

func TestStoredConfigurationWithAMismatchIsAppliedWithAWarning(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	apply := applyCommandFor(t,
		"sites: [{hosts: [a.example], balancer: web}, {hosts: [b.example], balancer: web}]",
		"workers:",
		"  - {name: a1, url: 'http://"+s.Traffic+"', contexts: [/], hosts: [a.example], balancer: web}",
		"  - {name: b1, url: 'http://"+s.Admin+"', contexts: [/], hosts: [b.example], balancer: web}")
	runAgainst(s, apply).want(t, 0, "the requests for b.example also reach a1")
	runAgainst(s, apply).want(t, 0, "No change")
	runAgainst(s, applyCommandFor(t, "no_context_status: 410")).want(t, 0, "also reach a1")
}

func TestReleaseNoticesAWorkerOutsideItsSite(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	runAgainst(s, applyCommandFor(t, "sites: [{hosts: [a.example], balancer: shop}]")).want(t, 0)
	s.AddWorker(t, servertest.Worker{Name: "member", Contexts: []string{"/shop"}, Balancer: "shop", Alias: "a.example"})
	s.AddWorker(t, servertest.Worker{Name: "stray", Contexts: []string{"/shop"}, Alias: "a.example"})
	s.AddWorker(t, servertest.Worker{Name: "both", Contexts: []string{"/shop"}, Alias: "b.example", OtherHosts: []string{"a.example"}})
	s.AddWorker(t, servertest.Worker{Name: "unnamed", Contexts: []string{"/shop", "/other"}})

	for _, args := range []string{"stray --wait-for a.example/shop", "stray --wait-for /shop", "stray --wait", "both --wait-for a.example/shop"} {
		runAgainst(s, "release --timeout 1ms "+args).want(t, 1, "is in the balancer mycluster, but shared.sites gives its requests to another")
	}
	runAgainst(s, "release --timeout 1ms unnamed --wait-for /shop").want(t, 1, "no site has its balancer mycluster")
	runAgainst(s, "status").want(t, 0, "no requests reach unnamed")
	runAgainst(s, "drain unnamed --keep 1 --dry-run").want(t, 0)
	runAgainst(s, applyCommandFor(t, "serve_without_site: true")).want(t, 0)
	runAgainst(s, "release unnamed --wait-for /shop").want(t, 0, "unnamed is in the balancer mycluster, so it does not serve a.example/shop")
	for _, args := range []string{"member --wait-for /shop", "both --wait-for /shop", "unnamed --wait-for /other"} {
		result := runAgainst(s, "release "+args)
		result.want(t, 0, "accepts new sessions")
		if result.stderr != "" {
			t.Errorf("release %s: %s", args, result.stderr)
		}
	}
	var readiness api.Readiness
	s.Call(t, "GET /api/v1/workers/stray/ready?if_released=true", "").Decode(t, http.StatusOK, &readiness)
	if !readiness.Ready {
		t.Errorf("a rolling deployment cannot move the stray worker: %+v", readiness)
	}
}

// startPortal starts a replica with a home page, and a wiki at p.example/wiki that has the context /.
func startPortal(t *testing.T, wiki http.HandlerFunc) *servertest.Server {
	s := servertest.Start(t)
	runAgainst(s, applyCommandFor(t,
		"sites: [{hosts: [p.example], balancer: home}, {hosts: [p.example], path: /wiki, balancer: wiki}]",
		"rules: [{hosts: [p.example], path_prefix: /wiki, replace_prefix: /}]")).want(t, 0)
	s.AddWorker(t, servertest.Worker{Name: "home", Contexts: []string{"/"}, Balancer: "home"})
	s.AddWorker(t, servertest.Worker{Name: "wiki", Contexts: []string{"/"}, Balancer: "wiki", Handler: wiki})
	return s
}

func TestSiteUnderASharedHostHasItsOwnName(t *testing.T) {
	t.Parallel()
	s := startPortal(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
	for range 12 {
		s.Get(t, "/wiki/page", "Host: p.example").Want(t, http.StatusInternalServerError)
	}
	testenv.Eventually(t, "the wiki is failing", func() bool { return len(s.Status(t).Workers.Failing) > 0 })
	runAgainst(s, "status").want(t, 3, "p.example/wiki is failing")
	runAgainst(s, "requests --context p.example/wiki").want(t, 0, "/wiki/page")
	runAgainst(s, "why http://p.example/wiki/page").want(t, 0, "named p.example/wiki")

	runAgainst(s, "hold wiki").want(t, 0, "/wiki has no other available worker")
	runAgainst(s, "status").want(t, 3, "no available worker for p.example/wiki")
}

func TestHoldOfASitesPathCoversItsOuterContext(t *testing.T) {
	t.Parallel()
	entered, finish := make(chan struct{}), make(chan struct{})
	s := startPortal(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			close(entered)
			<-finish
		}
	})
	for _, selector := range []string{"https://p.example/wiki/", "/wiki/"} {
		runAgainst(s, "hold --context "+selector).want(t, 0, "/wiki on all workers held")
		runAgainst(s, "release --context "+selector).want(t, 0, "/wiki on all workers released")
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.Get(t, "/wiki/slow", "Host: p.example")
	}()
	<-entered
	held := runAgainst(s, "hold --context /wiki")
	close(finish)
	<-done
	held.want(t, 0, "clients receive 503, 1 request in flight")
	if held.stderr != "" {
		t.Errorf("the hold warns: %s", held.stderr)
	}
	s.Get(t, "/wiki/page", "Host: p.example").Want(t, http.StatusServiceUnavailable)
	s.Get(t, "/page", "Host: p.example").Want(t, http.StatusOK)
	runAgainst(s, "release --context /wiki").want(t, 0, "1 worker accepts new sessions")
}
