package console

import (
	"context"
	"encoding/json"
	"html"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/test/apitest"
)

// fakeCluster is an in-memory state, served by the console and API of one replica.
type fakeCluster struct {
	url string

	mu       sync.Mutex
	state    *fsm.State
	proposed []fsm.Command // commands proposed by operators
	idle     float64
}

// newFakeCluster registers app-1 with /shop and /api, and app-2 with /shop.
func newFakeCluster(t *testing.T, more ...fsm.Command) *fakeCluster {
	t.Helper()
	f := &fakeCluster{state: fsm.New()}
	f.apply(t, append([]fsm.Command{
		{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion},
		historytest.Config("app-1", "", "http://10.0.1.21:8080"), historytest.Enable("app-1", "/shop", "/api"), historytest.Load("app-1", 100),
		historytest.Config("app-2", "", "http://10.0.1.22:8080"), historytest.Enable("app-2", "/shop"), historytest.Load("app-2", 100),
	}, more...)...)
	workers := func() api.Workers {
		return stateview.WorkersOf(proxy.TableOf(f.currentState()), 7, time.UnixMilli(f.currentState().Time()))
	}
	replica := apitest.Replica{
		Look:          func() clusterstatus.View { return apitest.ViewOf(proxy.TableOf(f.currentState())) },
		Apply:         func(commands ...fsm.Command) ([]fsm.Result, error) { return []fsm.Result{f.apply(t, commands...)}, nil },
		DrainProgress: func(r fsm.JVMRoute, id appid.ID) api.Drain { return f.drainStatus(t.Context(), r, id) },
	}
	decider, status := replica.Control(), sampleStatus()
	pages := New(Config{
		Replica: "lb1", Log: slog.New(slog.DiscardHandler),
		HeadlineParts: func(*api.Status) (string, string) { return "Healthy", "all." },
		Status:        func() api.Status { return status }, Workers: workers,
		Drained: f.drainStatus, UnservedWithout: decider.UnservedWithout, Counters: noCounters,
	}).Pages()
	f.url = startAdmin(t, admin.Config{Console: pages, Control: decider})
	return f
}

func (f *fakeCluster) currentState() *fsm.State {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state
}

func (f *fakeCluster) apply(t *testing.T, commands ...fsm.Command) fsm.Result {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	next, results, err := fsm.Apply(f.state, fsm.Entry{Schema: fsm.SchemaVersion, Time: 1_000_000, Commands: commands})
	if err != nil {
		t.Error(err)
		return fsm.Result{}
	}
	f.state = next
	for _, c := range commands {
		if c.Origin == fsm.FromOperator {
			f.proposed = append(f.proposed, c)
		}
	}
	return results[len(results)-1]
}

func (f *fakeCluster) drainStatus(_ context.Context, r fsm.JVMRoute, id appid.ID) api.Drain {
	route, path := string(r), string(id.Path)
	f.mu.Lock()
	defer f.mu.Unlock()
	d := api.Drain{Route: route, Context: path, Idle: f.idle, Silent: []string{}, Unconfirmed: []string{}}
	if i := f.state.Intent(fsm.JVMRoute(route)); i != nil {
		d.Hold = stateview.HoldOf(i.Hold)
	}
	for _, h := range f.state.AppHolds() {
		if route == "" && string(h.Path) == path {
			d.Hold = stateview.HoldOf(h.Hold)
		}
	}
	return d
}

// dataSendPattern extracts the method and URL to which the console's JavaScript submits a form.
var dataSendPattern = regexp.MustCompile(`data-send="([A-Z]+) ([^"]+)"`)

// submitForm submits the form of a page in the same way as the console's JavaScript.
func (f *fakeCluster) submitForm(t *testing.T, page, body string) (code int, answer map[string]any) {
	t.Helper()
	_, text := get(t, f.url+page)
	form := dataSendPattern.FindStringSubmatch(text)
	if form == nil {
		t.Fatalf("%s has no form:\n%s", page, text)
	}
	r, err := http.NewRequest(form[1], f.url+html.UnescapeString(form[2]), strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("X-Quorate-Request", "1")
	r.Header.Set("X-Quorate-Console", url.PathEscape("Änne"))
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil && err != io.EOF {
		t.Errorf("%s %s: %v", form[1], form[2], err)
	}
	return resp.StatusCode, answer
}

// A worker can be taken out of service and returned to it using only the console.
func TestWorkerCanBeDrainedAndReleased(t *testing.T) {
	f := newFakeCluster(t)
	const drain, release = "/act?do=drain&worker=app-1", "/act?do=release&worker=app-1"
	assertPageContains(t, f.url+drain, "<strong>No other worker serves <bdi>/api</bdi>.</strong>", "<code>quorate drain app-1<span")
	if code, answer := f.submitForm(t, drain, `{"reason":"kernel update"}`); code != 200 {
		t.Fatalf("%d %v", code, answer)
	}
	if c := f.proposed[0]; c.Op != fsm.OpDrain || c.Route != "app-1" || c.Reason != "kernel update" || c.By != "Änne" || c.Source != "console:Änne" {
		t.Errorf("%+v", c)
	}
	f.idle = 12
	assertPageContains(t, f.url+drain, "Draining <bdi>app-1</bdi>.", "<dd>12s of 1m</dd>", "<dd>48s if no further requests arrive</dd>", `<progress max="60" value="12"`, "by <bdi>Änne</bdi>", "<bdi>kernel update</bdi>")
	f.idle = 70
	assertPageContains(t, f.url+drain, "<bdi>app-1</bdi> is drained. You can update it now, then release it.", `data-act="release" data-worker="app-1"`)
	assertPageContains(t, f.url+release, "<code>quorate release app-1<span")
	if code, answer := f.submitForm(t, release, `{}`); code != 200 {
		t.Fatalf("%d %v", code, answer)
	}
	assertPageContains(t, f.url+release+"&done=1", "Released. The worker is up: <bdi>accepts new sessions</bdi>.")
	assertPageContains(t, f.url+drain+"&done=1", "The drain or hold has since been released.")
}

// Each dialog shows the impact and the equivalent command, and the API accepts the request that its
// form sends.
func TestDialogsShowImpactAndCommand(t *testing.T) {
	for address, want := range map[string][2]string{
		"do=drain&worker=app-2":                {"Every affected application remains available on other workers.", "quorate drain app-2"},
		"do=drain&worker=app-1&context=/api":   {"No other worker serves <bdi>/api</bdi>.", "quorate drain app-1"},
		"do=hold&worker=app-1&context=/shop":   {"Every affected application remains available on other workers.", " --context /shop</span>"},
		"do=hold&worker=app-1":                 {"All requests will fail, including those of existing sessions.", "quorate hold app-1"},
		"do=hold&context=/shop":                {"All requests to this application will fail", "quorate hold"},
		"do=drain&context=/shop&alias=a.b":     {"Requests without a session will fail, while existing sessions continue.", " --context /shop --alias a.b</span>"},
		"do=remove&worker=app-1":               {"No replica can reach this worker. If it is still running, it will register again.", "quorate workers remove app-1"},
		"do=add":                               {"for an application server without mod_cluster", "quorate workers add"},
		"do=lead&replica=lb3":                  {"Client traffic is not affected.", "quorate replicas transfer lb3"},
		"do=lead":                              {"The voter with the most up-to-date Raft log takes over.", "quorate replicas transfer"},
		"do=remove-replica&replica=lb3":        {"The cluster keeps its quorum without this replica: 2 voters, failure tolerance 0.", "quorate replicas remove lb3"},
		"do=remove-replica&replica=lb1":        {"You are connected to the replica that you are removing.", "quorate replicas remove lb1"},
		"do=drain&worker=app-1&reason=it%27s+": {"", ` --reason &#39;it&#39;\&#39;&#39;s &#39;</span>`},
	} {
		f := newFakeCluster(t)
		assertPageContains(t, f.url+"/act?"+address, want[0], want[1])
		v, err := url.ParseQuery(address)
		if err != nil {
			t.Fatal(err)
		}
		if v.Get("do") == "add" {
			continue // this form does not send a reason
		}
		body := map[string]string{"reason": "x"}
		for _, name := range []string{"context", "alias"} {
			if v.Get(name) != "" {
				body[name] = v.Get(name)
			}
		}
		text, err := json.Marshal(body)
		if err != nil {
			t.Fatal(err)
		}
		if code, answer := f.submitForm(t, "/act?"+address, string(text)); code != 200 {
			t.Errorf("%s: %d %v", address, code, answer)
		}
	}
}

// The dialog has no form if the action is unnecessary or impossible.
func TestImpossibleActionHasNoForm(t *testing.T) {
	f := newFakeCluster(t, fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Route: "app-2", By: "ops"})
	for address, want := range map[string]string{
		"do=drain&worker=app-9":                "No worker with this name exists.",
		"do=remove&worker=app-9":               "No worker with this name exists.",
		"do=remove&worker=app-9&done=1":        "<bdi>app-9</bdi> was removed.",
		"do=add&name=app-1&done=1":             "<p>The worker is up: <bdi>accepts new sessions</bdi>.</p>",
		"do=release&worker=app-1":              "Nothing to release: no drain or hold is in effect. The worker is up: <bdi>accepts new sessions</bdi>.",
		"do=hold&worker=app-2":                 "<bdi>app-2</bdi> receives no requests. You can stop or update it now, then release it.",
		"do=lead&replica=lb9":                  "No replica with this name exists.",
		"do=lead&replica=lb1":                  "<bdi>lb1</bdi> is the leader.",
		"do=remove-replica&replica=lb9":        "No replica with this name exists.",
		"do=remove-replica&replica=lb3&done=1": "<bdi>lb3</bdi> was removed.",
	} {
		if code, body := get(t, f.url+"/act?"+address); code != 200 || !strings.Contains(body, want) || dataSendPattern.MatchString(body) {
			t.Errorf("%s: %d, want %s and no form\n%s", address, code, want, body)
		}
	}
	for _, address := range []string{"do=stop&worker=app-1", "do=drain", "do=remove&context=/shop", "do=remove-replica", ""} {
		if code, body := get(t, f.url+"/act?"+address); code != 400 {
			t.Errorf("%q: %d\n%s", address, code, body)
		}
	}
}

// A user with the view role sees the impact but no form. Without a leader, no user gets a form.
func TestActionRequiresRoleAndLeader(t *testing.T) {
	c := New(Config{
		Status:          func() api.Status { return api.Status{} },
		Workers:         func() api.Workers { return api.Workers{Workers: []api.Worker{{Route: "app-1"}}} },
		Drained:         func(context.Context, fsm.JVMRoute, appid.ID) api.Drain { return api.Drain{} },
		UnservedWithout: nothingUnserved,
	})
	for address, want := range map[string]bool{"do=drain&worker=app-1 view": false, "do=drain&worker=app-1 drain": true, "do=remove&worker=app-1 drain": false, "do=remove&worker=app-1 admin": true} {
		address, role, _ := strings.Cut(address, " ")
		r, err := http.NewRequest("GET", "/act?"+address, nil)
		if err != nil {
			t.Fatal(err)
		}
		q := &request{Request: r, Console: c, User: "ops", Role: role}
		if q.Body, err = c.loadActionDialog(q); err != nil {
			t.Fatal(err)
		}
		page, err := c.renderTemplate(q, "action_dialog", "main")
		if err != nil {
			t.Fatal(err)
		}
		if has, told := dataSendPattern.Match(page), strings.Contains(string(page), "you have the "+role+" role"); has != want || told == want || strings.Contains(string(page), "Your name") || !strings.Contains(string(page), "no leader") {
			t.Errorf("%s as %s:\n%s", address, role, page)
		}
	}
}

// Arbitrary worker names are escaped for both HTML and the shell.
func TestDialogEscapesWorkerName(t *testing.T) {
	name := `-x<img src=a onerror=b>; rm -rf`
	f := newFakeCluster(t)
	if _, body := get(t, f.url+"/act?do=release&worker="+url.QueryEscape(name)); strings.Contains(body, "<img") {
		t.Error(body)
	}
	a := actionDialog{Do: "drain", Worker: name, Context: "/a b", Fields: url.Values{"context": {"/a b"}}}
	if got, want := a.Command()[0]+a.Command()[1]+a.Command()[2], "quorate drain --context '/a b' -- '"+name+"'"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// A replica cannot be removed if the cluster needs it for quorum.
func TestReplicaRemovalChecksQuorum(t *testing.T) {
	for what, c := range map[string]struct {
		change  func(*api.Status)
		refused bool
		want    string
	}{
		"all answer":        {func(*api.Status) {}, false, "2 voters, failure tolerance 0"},
		"another is dead":   {func(s *api.Status) { s.Replicas[1].Reachable = false }, true, "1 of 2 voters"},
		"it is dead itself": {func(s *api.Status) { s.Replicas[2].Reachable = false }, false, "2 voters, failure tolerance 0"},
		"a spare is there": {func(s *api.Status) {
			s.Replicas = append(s.Replicas, api.Replica{ID: "4", Name: "lb4", Reachable: true})
		}, false, "3 voters, failure tolerance 1"},
		"it is the only one": {func(s *api.Status) { s.Replicas = s.Replicas[2:] }, true, "the only voter"},
		"no leader":          {func(s *api.Status) { s.Cluster.Leader = "" }, true, "no leader"},
	} {
		s := sampleStatus()
		c.change(&s)
		a := actionDialog{Do: "remove-replica", Replica: "lb3"}
		a.setReplicaStage(&s)
		if got := a.Member.Refused + a.Member.Left; (a.Member.Refused != "") != c.refused || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %s", what, got, c.want)
		}
	}
}

func TestDialogShowsTheTrafficAndTheLossesOfItsTarget(t *testing.T) {
	worker := api.Worker{Route: "w1", Contexts: []api.Context{
		{Path: "/", Host: "a.example"}, {Path: "/", Host: "b.example"}, {Path: "/api", Host: "a.example"}}}
	for query, want := range map[string]struct {
		drain   api.Drain
		without []string
	}{
		"context=/":                           {api.Drain{Context: "/"}, nil},
		"context=/&alias=B.example":           {api.Drain{Context: "/", Alias: "b.example"}, nil},
		"worker=w1":                           {api.Drain{Route: "w1"}, []string{"/", "a.example/api"}},
		"worker=w1&context=/&alias=b.example": {api.Drain{Route: "w1", Context: "/", Alias: "b.example"}, []string{"b.example/"}},
	} {
		q := requestFor("/act?do=drain&"+query, api.Status{}, api.Workers{Workers: []api.Worker{worker}})
		q.Drained = func(_ context.Context, r fsm.JVMRoute, id appid.ID) api.Drain {
			return api.Drain{Route: string(r), Context: string(id.Path), Alias: id.Host}
		}
		q.UnservedWithout = func(_, path, _ string, _ ...string) []string {
			if path != "" {
				return []string{path}
			}
			return []string{"/", "/api"}
		}
		a := mustLoad[*actionDialog](t, q, q.loadActionDialog)
		wantEqual(t, query, a.Now, want.drain)
		wantEqual(t, query, a.Without, want.without)
	}
}

func TestRemainingTimeOfADrainIsUnknownDuringAPartition(t *testing.T) {
	a := actionDialog{Now: api.Drain{Partitioned: []string{"lb2"}}}
	wantEqual(t, "remaining time", a.Progress().Left, "unknown until all replicas respond")
}
