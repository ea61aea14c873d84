package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/servertest"
)

const portalSites = `shared:
  sites:
    - {hosts: [portal.example], balancer: home}
    - {hosts: [portal.example], path: /billing, balancer: billing}
`

// writeDirectory writes portalSites and the files of its teams, except those without text.
func writeDirectory(t *testing.T, home, billing string) string {
	t.Helper()
	dir := filepath.Dir(writeSettings(t, portalSites))
	if err := os.Mkdir(filepath.Join(dir, "teams"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"home.yaml": home, "billing.yaml": billing} {
		if text == "" {
			continue
		}
		if err := os.WriteFile(filepath.Join(dir, "teams", name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestConfigApplyMergesADirectory(t *testing.T) {
	t.Parallel()
	const (
		homeRule    = "{when: [{field: registered_balancer, equals: home}], allow_clients: [192.0.2.0/24]}"
		billingRule = "{hosts: [portal.example], path: /billing/old, action: reject, status: 410}"
		billingItem = "{context: /news, balancer: billing, min_workers: 1}"
		home        = "rules: [" + homeRule + "]"
		billing     = "rules: [" + billingRule + "]\napplications: [" + billingItem + "]"
	)
	s := servertest.Start(t)
	dir := writeDirectory(t, home, billing)
	runAgainst(s, "config apply --dry-run", dir).want(t, 3, "registered_balancer", "/billing/old")
	runAgainst(s, "config apply", dir).want(t, 0, "Applied at index")
	s.AddWorker(t, servertest.Worker{Name: "h1", Balancer: "home", Contexts: []string{"/"}})
	s.AddWorker(t, servertest.Worker{Name: "b1", Balancer: "billing", Contexts: []string{"/billing"}})

	// Neither team's items affect the other's site, or a request without a site.
	s.Get(t, "/news", "Host: portal.example").Want(t, http.StatusForbidden)
	s.Get(t, "/billing/", "Host: portal.example").Want(t, http.StatusOK)
	s.Get(t, "/billing/old", "Host: portal.example").Want(t, http.StatusGone)
	s.Get(t, "/news", "Host: other.example").Want(t, http.StatusNotFound)

	single := writeSettings(t, portalSites+"  rules: ["+billingRule+", "+homeRule+"]\n  applications: ["+billingItem+"]")
	wantUnchanged := func() { runAgainst(s, "config apply --prune --dry-run", single).want(t, 0, "No change.") }
	wantUnchanged()

	runAgainst(s, "config apply", writeDirectory(t, "", billing)).want(t, 2, "home.yaml is missing")
	runAgainst(s, "config apply --force", writeDirectory(t, "rules:\n  - "+billingRule, billing)).want(t, 2, "home.yaml:2: ", "belongs to the balancer billing")
	wantUnchanged()

	runAgainst(s, "config apply", writeDirectory(t, "rules: []", "# none")).want(t, 0)
	s.Get(t, "/news", "Host: portal.example").Want(t, http.StatusOK)
}

func TestReplicasWarningNamesTheTeamsFile(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	runAgainst(s, "config apply", writeDirectory(t, "#", "#")).want(t, 0)
	s.AddWorker(t, servertest.Worker{Name: "h1", Balancer: "home", Contexts: []string{"/"}})
	s.AddWorker(t, servertest.Worker{Name: "b1", Balancer: "billing", Contexts: []string{"/billing"}})
	dir := writeDirectory(t, "applications:\n  - {context: /typo, balancer: home}", "applications: [{context: /billing, balancer: billing}]")
	runAgainst(s, "config apply", dir).want(t, 0, "home.yaml:2: shared.applications[1]")
}

func TestConfigCheckOfADirectory(t *testing.T) {
	s := servertest.Start(t)
	t.Setenv("QUORATE_ADDR", s.Admin)
	dir := writeDirectory(t, "#", "#")
	runCheck(dir).want(t, 0, ": valid, 3 settings", "shared.sites: ")
	runCheck(dir, "--set", "shared.voters=3").want(t, 2, "--set cannot be combined with a directory")
	runCheck(writeDirectory(t, "#", "rules:\n  - {compress: true}")).want(t, 2, "billing.yaml:2: ", "all teams")
}

func runCheck(args ...string) commandResult {
	var stdout, stderr strings.Builder
	code := run(append([]string{"config", "check"}, args...), strings.NewReader(""), &stdout, &stderr)
	return commandResult{"config check", code, stdout.String(), stderr.String()}
}
