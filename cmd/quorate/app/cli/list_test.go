package cli

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/test/servertest"
)

func TestNounsListWithAndWithoutASubcommand(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	addWorkers(t, s, "/shop", "", "w1")
	for noun, want := range map[string]string{
		"certificates": "No certificates",
		"contexts":     "/shop",
		"events":       "CONFIG",
		"floating-ips": "No floating IP addresses",
		"hosts":        "No host names",
		"replicas":     "lb1 *",
		"requests":     "No requests match",
		"rollout":      "There are no rollouts",
		"tokens":       "There are no tokens",
		"workers":      "1 worker, ",
	} {
		runAgainst(s, noun).want(t, 0, want)
		runAgainst(s, noun+" list").want(t, 0, want)
	}
	runAgainst(s, "workers list -o json").want(t, 0, `"route":"w1"`)

	addWorkers(t, s, "/shop", "", "list")
	const details = "Balancer "
	for _, r := range []commandResult{
		runAgainst(s, "workers list").want(t, 0, details, "showing the worker named list"),
		runAgainst(s, "workers", "--", "list").want(t, 0, details),
	} {
		if strings.Contains(r.stdout, "w1") {
			t.Errorf("%s shows another worker:\n%s", r.command, r.stdout)
		}
	}
}

func TestUnknownCommandSuggestsWhatWasMeant(t *testing.T) {
	for typed, want := range map[string]string{
		"undrain": "release", "unhold": "release", "enable": "release", "disable": "drain", "drian": "drain",
		"workers remvoe": "remove", "workers rm": "remove", "rollout strat": "start", "config aply": "apply", "tokens remove": "revoke",
	} {
		runOffline(typed+" w1").want(t, 2, "did you mean "+want+"?")
	}
}
