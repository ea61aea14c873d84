package route

import (
	"maps"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// startTCP registers a TCP worker of the balancer "mycluster", to which the fixture's other workers belong too.
func (w *fixture) startTCP(t fataler, number int) {
	route, c := "w"+strconv.Itoa(number), nodeConfig(8000+number)
	c.Type = fsm.TypeTCP
	w.apply(t,
		fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Config: c, Gone: []fsm.JVMRoute{fsm.JVMRoute(route)}},
		appCommand(fsm.OpEnable, route, fsm.TCPAlias, string(tcpPath)),
		statusCommand(route, 100))
}

var tcpPath = fsm.TCPPath("mycluster")

// decideTCP returns the outcome of a connection, as `quorate why` shows it.
func (w *fixture) decideTCP() string {
	f := NewTCPRequest("mycluster")
	return Explain(w.table, &f).Outcome
}

func TestRequestsAndConnectionsFindOnlyTheirOwnWorkers(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/")
	if got := w.decideTCP(); !strings.HasPrefix(got, "503") {
		t.Errorf("without a TCP worker: %s", got)
	}
	w.startTCP(t, 2)
	for _, path := range []string{"/", "/shop", string(tcpPath), "/tcp:other"} {
		if d := Decide(w.table, pathRequest(path, "JSESSIONID=x.w2")); d.Node == nil || d.Node.Route != "w1" || d.Path != "/" {
			t.Errorf("%s: %s", path, d.describeOutcome())
		}
	}
	if got := w.decideTCP(); got != "w2" {
		t.Errorf("with a TCP worker: %s", got)
	}
	other := NewTCPRequest("other")
	if d := Decide(w.table, &other); d.Node != nil {
		t.Errorf("%s receives the connections of another balancer", d.Node.Route)
	}
}

func TestWorkerThatBecomesATCPWorkerGetsANewNode(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/")
	selected := Decide(w.table, pathRequest("/")).Node
	w.startTCP(t, 1)
	if selected.Record().Config.IsTCP() || Decide(w.table, pathRequest("/")).Node != nil || w.decideTCP() != "w1" {
		t.Errorf("a request can reach the TCP worker, or a connection cannot: %s", w.decideTCP())
	}
}

func TestRulesAndSitesDoNotApplyToConnections(t *testing.T) {
	w := newFixture()
	w.startTCP(t, 1)
	w.changeSettings(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{Action: "reject", Status: 403}}
		s.Sites = []fsm.Site{{Hosts: []string{"shop.example"}, Path: "/", Balancer: "mycluster"}}
		s.UseAlias = "true"
	})
	if got := w.decideTCP(); got != "w1" {
		t.Error(got)
	}
}

func TestHoldOfAnApplicationAffectsOnlyItsProtocol(t *testing.T) {
	for _, held := range []fsm.Path{"/", tcpPath} {
		w := newFixture()
		w.start(t, 1, "localhost", 100, "/")
		w.startTCP(t, 2)
		w.apply(t, fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Context: held})
		isRequestServed := Decide(w.table, pathRequest(string(tcpPath))).Node != nil
		isConnectionServed := w.decideTCP() == "w2"
		if isRequestServed != held.IsTCP() || isConnectionServed == held.IsTCP() {
			t.Errorf("%s is held: a request is served: %t, a connection: %t", held, isRequestServed, isConnectionServed)
		}
	}
}

func TestUnservedIncludesTCPApplications(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/")
	w.changeSettings(t, func(s *fsm.Settings) { s.Applications = []fsm.Application{{Context: string(tcpPath), MinWorkers: 1}} })
	wantUnserved := func(when string, down string, want int) {
		t.Helper()
		list := w.table.Unserved(func(d Deployment) bool { return d.Node.Route != down })
		if len(list) != want || (want > 0 && list[0].Path != string(tcpPath)) {
			t.Errorf("%s: %+v", when, list)
		}
	}
	wantUnserved("without a worker", "", 1)
	if d := Decide(w.table, pathRequest(string(tcpPath))); d.Node == nil {
		t.Errorf("the missing TCP application takes a request: %s", d.describeOutcome())
	}
	w.startTCP(t, 2)
	wantUnserved("with a worker", "", 0)
	wantUnserved("with a worker that is down", "w2", 1)
}

func TestLeastRequestsCountsConnections(t *testing.T) {
	w := newFixture()
	w.changeSettings(t, func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: string(tcpPath), LeastRequests: true}}
	})
	w.startTCP(t, 1)
	counts := map[string]int{}
	open := func(n int) {
		for range n {
			f := NewTCPRequest("mycluster")
			d := Decide(w.table, &f)
			d.Begin()
			d.Node.AddStreams(1)
			counts[d.Node.Route]++
		}
	}
	open(10)
	w.startTCP(t, 2)
	open(10)
	if !maps.Equal(counts, map[string]int{"w1": 10, "w2": 10}) {
		t.Error(counts)
	}
}
