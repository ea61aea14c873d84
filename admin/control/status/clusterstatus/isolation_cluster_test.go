package clusterstatus

import (
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/proxy/route"
)

// A modelCluster has the production state machine, routing table, status and admin API, but neither
// Raft nor workers.
type modelCluster struct {
	t       *testing.T
	address string // of the admin API

	mu       sync.Mutex // orders the handlers of the API and the test, which never run at the same time
	now      time.Time
	table    *route.Table
	updater  route.Updater
	crashed  map[fsm.JVMRoute]bool
	requests map[appid.ID]errorrate.Application
}

func startModelCluster(t *testing.T) *modelCluster {
	c := &modelCluster{t: t}
	c.address = ServeAPI(t, func() View { return c.input().View }, func(commands ...fsm.Command) ([]fsm.Result, error) { return c.apply(commands...), nil })
	t.Cleanup(http.DefaultClient.CloseIdleConnections)
	return c
}

// reset starts again with an empty state.
func (c *modelCluster) reset() {
	c.mu.Lock()
	c.now, c.table, c.updater = testTime, route.Compile(fsm.New(), route.Options{}), route.Updater{}
	c.crashed, c.requests = map[fsm.JVMRoute]bool{}, map[appid.ID]errorrate.Application{}
	c.mu.Unlock()
	c.apply(fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion})
}

// apply commits the commands as one entry.
func (c *modelCluster) apply(commands ...fsm.Command) []fsm.Result {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.table.State()
	state, results, err := fsm.Apply(old, fsm.Entry{Schema: max(1, old.Schema()), Time: c.now.UnixMilli(), Commands: commands})
	if err != nil {
		c.t.Error(err)
	}
	c.table, _ = c.updater.Apply(c.table, state, results)
	return results
}

// advance lets time pass.
func (c *modelCluster) advance(d time.Duration) {
	c.now = c.now.Add(d)
	c.apply()
}

// input returns what a replica knows, if all replicas have the same view.
func (c *modelCluster) input() *Input {
	c.mu.Lock()
	defer c.mu.Unlock()
	in := inputWith(c.table)
	in.Now, in.Probes = c.now, map[fsm.JVMRoute]Probe{}
	for _, n := range c.table.Nodes() {
		r := fsm.JVMRoute(n.Route)
		c.table.SetSuspect(n, c.crashed[r])
		in.Probes[r] = Probe{Unreachable: c.crashed[r]}
	}
	for i := range in.Members {
		in.Members[i].Report.Unreachable = slices.Sorted(maps.Keys(c.crashed))
	}
	in.Members[0].Report.Applications = slices.Collect(maps.Values(c.requests))
	in.Rollouts = stateview.RolloutsOf(in.State)
	return in
}

// post calls the admin API, and returns the status code.
func (c *modelCluster) post(path, body string) int {
	request, err := http.NewRequest(http.MethodPost, "http://"+c.address+"/api/v1/"+path, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	request.Header.Set("X-Quorate-Request", "1")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		c.t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	if response.StatusCode >= 500 {
		c.t.Fatalf("%s %s: %s", path, body, text)
	}
	return response.StatusCode
}

// decide routes a request for the root of a site, and returns the application for which it counts. An
// empty worker means a new session.
func (c *modelCluster) decide(host string, worker fsm.JVMRoute) (route.Decision, appid.ID) {
	path, _ := route.ParsePath("/", route.PathOptions{})
	var cookies []string
	if worker != "" {
		cookies = []string{"JSESSIONID=id." + string(worker)}
	}
	request := route.NewFacts(host, path, cookies)
	d := route.Decide(c.table, &request)
	return d, c.table.ApplicationOf(&request, &d)
}
