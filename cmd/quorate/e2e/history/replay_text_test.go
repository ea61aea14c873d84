//go:build e2e

package history

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/golden"
)

// Compares the output of `quorate replay` for a small history with golden files.
func TestReplayOutputMatchesGolden(t *testing.T) {
	t.Parallel()
	dir := historytest.Sample(t)
	for name, args := range map[string][]string{
		"log":         {"log", "--since", "8402"},
		"log_json":    {"log", "--since", "2026-11-24T21:09:40Z", "-o", "json"},
		"log_one":     {"log", "--worker", "app-3,app-9", "--op", "drain,expire", "--until", "2026-11-24T21:09:02Z"},
		"log_none":    {"log", "--since", "2026-11-24T21:05:00Z", "--until", "2026-11-24T21:06:00Z"},
		"diff":        {"diff", "8402", "8412"},
		"diff_all":    {"diff", "8390", "2026-11-24T21:08:40Z"},
		"diff_json":   {"diff", "8409", "8410", "-o", "json"},
		"diff_none":   {"diff", "8410", "8411"},
		"why":         {"why", "--at", "8412", "--host", "localhost", "--path", "/shop/a", "--cookie", "JSESSIONID=8F.app-4"},
		"why_json":    {"why", "http://localhost/nothing", "-o", "json"},
		"why_bad":     {"why", "http://localhost/a/%2e%2e/b"},
		"state":       {"state"},
		"state_info":  {"state", "--at", "8391", "--info"},
		"state_json":  {"state", "--at", "2026-11-24T20:59:58Z", "-o", "json"},
		"bisect":      {"bisect", "--when", `worker("app-4").load < 0 && worker("app-4").exists && worker("app-9").exists == false`},
		"bisect_json": {"bisect", "--when", `worker("app-3").hold == "drain"`, "-o", "json"},
	} {
		t.Run(name, func(t *testing.T) {
			out := e2ekit.Run(t, append([]string{"replay", "--dir", dir}, args...)...)
			// Skip the line width check for JSON, INFO and why_bad. The why_bad output has a line
			// longer than 80 columns, which is wrapped only on a terminal.
			if strings.HasSuffix(name, "_json") || strings.HasSuffix(name, "_info") || name == "why_bad" {
				golden.Equal(t, "replay_"+name, out)
			} else {
				golden.Text(t, "replay_"+name, out)
			}
		})
	}
}
