//go:build check

package growth

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/console"
	"github.com/quorate/quorate/test/e2ekit"
)

// An operation is a GET request to the admin port, or a command. In its text, WORKER and HOST stand for the first
// worker and site, REQUEST for the ID of a request, and START for the second hour of the history.
type operation struct {
	text string
	want string // a part of the correct result
}

const (
	aWorker = "team0-0"
	aHost   = "site0.team0.example"
)

var pages = []operation{
	{"GET /", "Healthy"},
	{"GET /?at=START", "lb1"},
	{"GET /workers", "team0"},
	{"GET /workers/WORKER", aHost},
	{"GET /applications", aHost},
	{"GET /application?path=HOST/", aWorker},
	{"GET /requests", "team0-"},
	{"GET /requests/REQUEST", aHost},
	{"GET /rules", "/offers"},
	{"GET /rollouts", "Rollouts"},
	{"GET /floating-ips", "Floating"},
	{"GET /certificates", "Certificates"},
	{"GET /why?url=http://HOST/", "team0-"},
	{"GET /time", "seen by lb1"},
	{"GET /time?at=START", "registered"},
	{"GET /compare?from=START", "Compare"},
	{"GET /settings", aHost},
	{"GET /settings/change?key=shared.use_alias", "use_alias"},
	{"GET /settings/undo?index=5", "Undo"},
	{"GET /act?do=drain&worker=WORKER", aWorker},
	{"GET /mod_cluster_manager", aWorker},
}

var routes = []operation{
	{"GET /health/live", "ok"},
	{"GET /health/ready", "ok"},
	{"GET /health/joined", "ok"},
	{"GET /metrics", aWorker},
	{"GET /api/v1/status", `"leader"`},
	{"GET /api/v1/status?at=START", `"leader"`},
	{"GET /api/v1/traffic", "{"},
	{"GET /api/v1/doctor", "data directory"},
	{"GET /api/v1/bundle", "\x1f\x8b"},
	{"GET /api/v1/openapi.json", "openapi"},
	{"GET /api/v1/profiles/heap", "\x1f\x8b"},
	{"GET /api/v1/profiles/goroutine", "\x1f\x8b"},
	{"GET /api/v1/why?url=http://HOST/", "team0-"},
	{"GET /api/v1/requests", aHost},
	{"GET /api/v1/requests/REQUEST", aHost},
	{"GET /api/v1/events?since=START&follow=false&seen=true", aWorker},
	{"GET /api/v1/history", "START"},
	{"GET /api/v1/changes?from=START&loads=true", aWorker},
	{"GET /api/v1/workers", aWorker},
	{"GET /api/v1/workers/WORKER/drain", aWorker},
	{"GET /api/v1/workers/WORKER/ready", aWorker},
	{"GET /api/v1/contexts/drain?context=/&alias=HOST", aHost},
	{"GET /api/v1/contexts/resolve?context=HOST/", aHost},
	{"GET /api/v1/hosts", "hosts"},
	{"GET /api/v1/rollouts", "rollouts"},
	{"GET /api/v1/rolls", "rolls"},
	{"GET /api/v1/settings", aHost},
	{"GET /api/v1/settings/history?diff=true", "changes"},
	{"GET /api/v1/backup", aWorker},
	{"GET /api/v1/tokens", "tokens"},
	{"GET /api/v1/certificates", "certificates"},
	{"GET /api/v1/floating-ips", "floating_ips"},
}

var commands = []operation{
	{"status", "Standalone"},
	{"health", ""},
	{"doctor", "lb1"},
	{"replicas", "lb1"},
	{"workers", aWorker},
	{"workers --at START", aWorker},
	{"contexts", aHost},
	{"hosts", ""},
	{"certificates", ""},
	{"floating-ips", ""},
	{"tokens", ""},
	{"rollout status", ""},
	{"requests", aHost},
	{"why http://HOST/", "team0-"},
	{"events --since START", "SHUTDOWN"},
	{"config print --cluster", aHost},
	{"config history", "sites"},
	{"backup state.qb", "state.qb"},
	{"profile heap heap.pprof", "heap.pprof"},
	{"replay info", "lb3"},
	{"replay state --at START", aWorker},
	{"replay why --at START http://HOST/", "team0-"},
	{"replay diff START now", ""},
	{"replay log --since START", "SHUTDOWN"},
	{`replay bisect --when worker("WORKER").load<100`, aWorker},
	{"replay verify", "entries"},
	{"replay export history.tar", "history.tar"},
	{"replay report --from START", aHost},
}

// changes run in this order.
var changes = []operation{
	{"config check changed", "in the cluster"},
	{"config apply changed --force --dry-run", "new.example"},
	{"config apply changed --force", "Applied"},
	{"drain WORKER --no-wait", aWorker},
	{"hold WORKER", aWorker},
	{"release WORKER", aWorker},
	{"workers weight WORKER 50%", aWorker},
	{"hold --context HOST/", aHost},
	{"release --context HOST/", aHost},
	{"workers remove WORKER", aWorker},
}

// unmeasured lists the other commands and routes.
var unmeasured = []string{
	// They read neither the state nor the history, or take as long as they are told to.
	"agent", "compare", "completion", "demo", "demo worker", "migrate", "secret", "serve", "tokens generate", "version",
	"GET /api/v1/profiles/cpu", "GET /api/v1/profiles/mutex", "GET /api/v1/restart", "GET /console.css", "GET /console.js",
	// It needs a terminal.
	"replay step",
	// They only list their subcommands.
	"cache", "config", "replay", "rollout", "upgrade",
	// They make other changes.
	"cache purge", "certificates renew", "certificates rotate-account-key", "config revert", "contexts forget", "floating-ips move", "hosts forget",
	"init", "recover", "reload", "replay import", "replicas remove", "replicas transfer", "restart", "restore",
	"rollout finish", "rollout pause", "rollout promote", "rollout resume", "rollout rollback", "rollout set-live", "rollout start",
	"tokens add", "tokens revoke", "upgrade finalize", "workers add", "workers roll",
}

func allOperations() []operation { return slices.Concat(pages, routes, commands, changes) }

// The descriptions of the API and the commands are generated from their declarations.
func TestCheckEveryRouteAndCommandIsMeasured(t *testing.T) {
	patterns := slices.Collect(maps.Keys(console.New(console.Config{}).Pages()))
	var api struct{ Paths map[string]map[string]any }
	if err := json.Unmarshal(readFile(t, "admin/openapi.json"), &api); err != nil {
		t.Fatal(err)
	}
	for path, methods := range api.Paths {
		if methods["get"] != nil {
			patterns = append(patterns, "GET "+path)
		}
	}
	mux := http.NewServeMux()
	for _, pattern := range patterns {
		mux.Handle(pattern, http.NotFoundHandler())
	}
	var names []string
	for _, m := range regexp.MustCompile(`(?m)^##+ quorate ([a-z-]+(?: [a-z][a-z-]*)?)(?: |$)`).FindAllSubmatch(readFile(t, "docs/cli.md"), -1) {
		names = append(names, string(m[1]))
	}
	if len(names) == 0 || len(api.Paths) == 0 {
		t.Fatal("the descriptions have no commands or routes")
	}

	measured := map[string]bool{}
	for _, op := range allOperations() {
		words := append(strings.Fields(op.text), "")
		subcommand := words[0] + " " + words[1]
		switch {
		case words[0] == http.MethodGet:
			_, pattern := mux.Handler(httptest.NewRequest(http.MethodGet, words[1], nil))
			measured[pattern] = true
		case slices.Contains(names, subcommand):
			measured[subcommand] = true
		default:
			measured[words[0]] = true
		}
	}
	for _, name := range slices.Concat(patterns, names) {
		if measured[name] == slices.Contains(unmeasured, name) {
			t.Errorf("%q must be either among the operations or in the list of the unmeasured", name)
		}
	}
}

func readFile(t *testing.T, name string) []byte {
	text, err := os.ReadFile(filepath.Join(e2ekit.Root, name))
	if err != nil {
		t.Fatal(err)
	}
	return text
}
