package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

// A namedChange is a request that names an application or a worker, with its command if it has one. APP and WORKER
// stand for the names under test. The texts can also use the words of newSites.
type namedChange struct {
	route   string
	body    string
	command string
	prepare []string // commands, or requests as "ROUTE BODY"

	acceptsPath  bool // the workers that it names leave no doubt about the site
	needsOutages bool
}

var (
	startRollouts = []string{"rollout start SHOP --to green --manual --no-wait --steps 10,50,100", "rollout start BLOG --to green --manual --no-wait --steps 10,50,100"}
	holdSites     = []string{"hold --context SHOP", "hold --context BLOG"}
)

const (
	appBody   = `{"context": "APP"}`
	startRoll = `POST /api/v1/rolls/start {"context": "PATH", "alias": "shop.example", "run": RUN, "workers": [` + rolledWorker + `]}`

	rolledWorker = `{"route": "BLUE", "host": "127.0.0.1", "port": 1, "stage": "pending"}`
)

var namedChanges = []namedChange{
	{route: "POST /api/v1/contexts/drain", body: appBody, command: "drain --context APP --no-wait"},
	{route: "POST /api/v1/contexts/hold", body: appBody, command: "hold --context APP"},
	{route: "POST /api/v1/contexts/release", body: appBody, command: "release --context APP", prepare: holdSites},
	{route: "POST /api/v1/contexts/forget", body: appBody, command: "contexts forget APP", needsOutages: true},

	{route: "POST /api/v1/workers/{route}/drain", body: appBody, command: "drain WORKER --context APP --no-wait", acceptsPath: true},
	{route: "POST /api/v1/workers/{route}/hold", body: appBody, command: "hold WORKER --context APP", acceptsPath: true},
	{route: "POST /api/v1/workers/{route}/release", body: appBody, command: "release WORKER --context APP", acceptsPath: true,
		prepare: []string{"hold BLUE --context SHOP"}},
	{command: "drain --domain blue --context APP --no-wait", acceptsPath: true},
	{command: "release --domain blue --context APP", acceptsPath: true, prepare: []string{"hold BLUE --context SHOP"}},
	{route: "POST /api/v1/workers/{route}/weight", body: `{"percent": 50}`, command: "workers weight WORKER 50%"},
	{route: "DELETE /api/v1/workers/{route}", command: "workers remove WORKER"},

	{route: "POST /api/v1/rollouts/start", body: `{"context": "APP", "to": "green", "manual": true}`, command: "rollout start APP --to green --manual --no-wait"},
	{route: "POST /api/v1/rollouts/set-live", body: `{"context": "APP", "to": "green"}`, command: "rollout set-live APP --to green"},
	{route: "POST /api/v1/rollouts/pause", body: appBody, command: "rollout pause APP", prepare: startRollouts},
	{route: "POST /api/v1/rollouts/promote", body: appBody, command: "rollout promote APP", prepare: startRollouts},
	{route: "POST /api/v1/rollouts/rollback", body: appBody, command: "rollout rollback APP", prepare: startRollouts},
	{route: "POST /api/v1/rollouts/resume", body: appBody, command: "rollout resume APP", prepare: append(slices.Clone(startRollouts), "rollout pause SHOP")},
	{route: "POST /api/v1/rollouts/finish", body: appBody, command: "rollout finish APP", prepare: append(slices.Clone(startRollouts), "rollout rollback SHOP")},

	{route: "POST /api/v1/rolls/start", body: `{"context": "APP", "run": RUN, "workers": [` + rolledWorker + `]}`, acceptsPath: true},
	{route: "POST /api/v1/rolls/update", body: `{"context": "APP", "run": RUN, "failure": "stopped"}`, prepare: []string{startRoll}},
	{route: "POST /api/v1/rolls/end", body: `{"context": "APP", "run": RUN}`, prepare: []string{startRoll}},
	{command: "workers roll --context APP --abandon", prepare: []string{startRoll}, acceptsPath: true},
}

// unnamedChanges lists the changing routes that select no existing application or worker.
var unnamedChanges = []string{
	"POST /api/v1/workers", "POST /api/v1/hosts/forget", "POST /api/v1/cache/purge", "POST /api/v1/settings", "POST /api/v1/restore",
	"POST /api/v1/tokens", "POST /api/v1/tokens/revoke", "POST /api/v1/certificates/{host}/renew", "POST /api/v1/certificates/rotate-account-key",
	"POST /api/v1/init", "DELETE /api/v1/replicas/{replica}", "POST /api/v1/transfer", "POST /api/v1/floating-ips/{address}/move",
	"POST /api/v1/upgrade/finalize", "POST /api/v1/reload", "POST /api/v1/logs/reopen", "POST /api/v1/restart",
}

func TestEveryChangingRouteIsTestedWithMisspelledNames(t *testing.T) {
	t.Parallel()
	var description struct {
		Paths map[string]map[string]json.RawMessage
	}
	servertest.Start(t).Call(t, api.GetOpenAPI.Describe().Pattern(), "").Decode(t, http.StatusOK, &description)
	var changing []string
	for path, methods := range description.Paths {
		for method := range methods {
			if method != "get" {
				changing = append(changing, strings.ToUpper(method)+" "+path)
			}
		}
	}
	listed := slices.Clone(unnamedChanges)
	for _, c := range namedChanges {
		if c.route != "" {
			listed = append(listed, c.route)
		}
	}
	slices.Sort(changing)
	slices.Sort(listed)
	if !slices.Equal(changing, listed) {
		t.Errorf("the API has the changing routes\n%q\nbut namedChanges and unnamedChanges list\n%q", changing, listed)
	}
}

// A spelling is a way to write the names in a namedChange.
type spelling struct {
	app, worker string
	isValid     bool
}

func (c namedChange) spellings() (list []spelling) {
	text := c.route + c.body + c.command
	if strings.Contains(text, "APP") {
		list = []spelling{
			{"SHOP/", "BLUE", true}, {"https://Shop.EXAMPLEPATH//", "BLUE", true},
			{"shop.example/typo", "BLUE", false}, {"shpo.examplePATH", "BLUE", false}, {"shop.exampleUPPER", "BLUE", false},
		}
		if !c.acceptsPath {
			list = append(list, spelling{"PATH", "BLUE", false})
		}
	}
	if strings.Contains(text, "WORKER") {
		list = append(list, spelling{"SHOP", "BLUE/", false}, spelling{"SHOP", "BLUEx", false}, spelling{"SHOP", "Blue-RUN", false})
	}
	return list
}

func TestChangeHasItsEffectOrFailsWithoutAny(t *testing.T) {
	t.Parallel()
	for _, c := range namedChanges {
		t.Run(c.route+" "+c.command, func(t *testing.T) {
			t.Parallel()
			s, run := servertest.Start(t, "upstream.health.probe=get", "upstream.health.path=/", "upstream.health.fails=1"), 1000
			try := func(form string, names spelling) (isDone bool, output string, events []string) {
				run++
				x := newSites(t, s, run)
				for _, step := range c.prepare {
					if isDone, output := x.send(t, step); !isDone {
						t.Fatalf("%s: %s", step, output)
					}
				}
				if c.needsOutages {
					x.loseWorkers(t)
				}
				before := len(x.events(t))
				fill := strings.NewReplacer("APP", names.app, "WORKER", names.worker, "{route}", strings.ReplaceAll(names.worker, "/", "%2F"))
				isDone, output = x.send(t, fill.Replace(form))
				return isDone, output, x.events(t)[before:]
			}
			for _, form := range []string{c.command, c.route + " " + c.body} {
				if strings.TrimSpace(form) == "" {
					continue
				}
				isDone, output, effect := try(form, spelling{app: "SHOP", worker: "BLUE"})
				if !isDone || len(effect) == 0 {
					t.Fatalf("%s has the effect %q: %s", form, effect, output)
				}
				for _, names := range c.spellings() {
					want := effect
					if !names.isValid {
						want = nil
					}
					if isDone, output, got := try(form, names); isDone != names.isValid || !slices.Equal(got, want) {
						t.Errorf("%s with %+v has the effect %q, want %q: %s", form, names, got, want, output)
					}
				}
			}
		})
	}
}

// sites is a shop and a blog at the same new path, each with a blue and a green worker.
type sites struct {
	s      *servertest.Server
	run    string
	words  *strings.Replacer
	isDown *atomic.Bool // the workers close every connection
}

// loseWorkers starts an outage of both sites.
func (x sites) loseWorkers(t *testing.T) {
	x.isDown.Store(true)
	for name := range strings.FieldsSeq(x.words.Replace("BLUE GREEN BLUE-blog GREEN-blog")) {
		testenv.Eventually(t, name+" is unreachable", func() bool {
			x.s.Call(t, "GET /api/v1/workers/"+name+"/ready", "") // starts a check
			return strings.Contains(runAgainst(x.s, "workers -o json "+name).stdout, `"unreachable"`)
		})
		runAgainst(x.s, "workers remove "+name).want(t, 0)
	}
}

func newSites(t *testing.T, s *servertest.Server, number int) sites {
	run := fmt.Sprint(number)
	path := "/app" + run
	isDown := new(atomic.Bool)
	respond := func(http.ResponseWriter, *http.Request) {
		if isDown.Load() {
			panic(http.ErrAbortHandler)
		}
	}
	for _, domain := range []string{"blue", "green"} {
		for suffix, alias := range map[string]string{"": "shop.example", "-blog": "blog.example"} {
			s.AddWorker(t, servertest.Worker{Name: domain + "-" + run + suffix, Domain: domain, Contexts: []string{path}, Alias: alias, Handler: respond})
		}
	}
	return sites{s, run, strings.NewReplacer("SHOP", "shop.example"+path, "BLOG", "blog.example"+path, "PATH", path, "UPPER", strings.ToUpper(path),
		"BLUE", "blue-"+run, "GREEN", "green-"+run, "RUN", run), isDown}
}

// send runs a command or sends a request, and reports whether it has succeeded.
func (x sites) send(t *testing.T, text string) (isDone bool, output string) {
	words := strings.SplitN(x.words.Replace(text), " ", 3)
	if strings.HasPrefix(words[1], "/api/") {
		response := x.s.Call(t, words[0]+" "+words[1], words[2])
		return response.Status == http.StatusOK, response.Body
	}
	result := runAgainst(x.s, strings.Join(words, " "))
	return result.code == 0, result.stdout + result.stderr
}

// events returns what operators have changed, without the number of the run.
func (x sites) events(t *testing.T) (list []string) {
	for line := range strings.Lines(runAgainst(x.s, "events --since 1 -o json").want(t, 0).stdout) {
		var e api.Event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		if strings.HasPrefix(e.Source, "cli:") || strings.HasPrefix(e.Source, "api:") {
			list = append(list, strings.ReplaceAll(strings.Join([]string{e.Op, e.Route, e.Alias, e.Context}, " "), x.run, ""))
		}
	}
	return list
}
