package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/servertest"
)

const ruleOfOneHost = "rules: [{hosts: [a.example], path_prefix: /admin, allow_clients: [10.0.0.0/8]}]"

func TestRuleThatDoesNotProtectNeedsForce(t *testing.T) {
	t.Parallel()
	const effect = "shared.rules[0].allow_clients restricts /admin for a.example"
	s := servertest.Start(t)
	s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/"}})
	apply := applyCommandFor(t, ruleOfOneHost)
	runAgainst(s, apply).want(t, 1, "sites.yaml:2", effect, "Omit the rule's hosts", "--force")
	runAgainst(s, apply+" --dry-run").want(t, 3, effect, "requires --force")

	var forced api.Settings
	s.Call(t, "POST /api/v1/settings?force=true", "shared: {"+ruleOfOneHost+"}").Decode(t, http.StatusOK, &forced)
	s.Get(t, "/admin", "Host: a.example").Want(t, http.StatusForbidden)
	s.Get(t, "/admin", "Host: 192.0.2.1").Want(t, http.StatusOK)
	runAgainst(s, "status").want(t, 0, effect)
	runAgainst(s, applyCommandFor(t, "no_context_status: 410")).want(t, 0, effect)

	runAgainst(s, applyCommandFor(t, "rules: [{path_prefix: /admin, allow_clients: [10.0.0.0/8]}]")).want(t, 0)
	s.Get(t, "/admin", "Host: 192.0.2.1").Want(t, http.StatusForbidden)
	runAgainst(s, fmt.Sprintf("config revert --yes --to %d", forced.Index)).want(t, 1, effect, "--force")
}

func TestConfigCheckFindsOpenRulesWithoutAReplica(t *testing.T) {
	t.Parallel()
	apply := applyCommandFor(t, "rules:", "  - {action: route}", "  - {path_prefix: /manager, action: reject}")
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	check := strings.Replace(apply, "config apply", "config check --set admin.address="+other.Listener.Addr().String(), 1)
	var stdout, stderr strings.Builder
	code := run(strings.Fields(check), strings.NewReader(""), &stdout, &stderr)
	commandResult{check, code, stdout.String(), stderr.String()}.want(t, 0, "sites.yaml:4", "shared.rules[1].action never takes effect")
}
