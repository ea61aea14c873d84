package route

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// hashedShop returns a fixture whose workers register /shop in the given order.
func hashedShop(t *testing.T, numbers ...int) *fixture {
	w := newFixture()
	for _, n := range numbers {
		w.start(t, n, "localhost", 100, "/shop")
	}
	w.setApplications(t, fsm.Application{Context: "/shop", HashesClient: true})
	return w
}

func clientAddress(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}) }

// workersOfClients returns the worker for each of 3,000 addresses.
func (w *fixture) workersOfClients(request func() *Request) (routes []string) {
	for i := range 3000 {
		f := request()
		f.Client, f.Now = clientAddress(i), time.Now().UnixNano()
		d := Decide(w.table, f)
		d.Pass()
		routes = append(routes, d.Node.Route)
	}
	return routes
}

func shopPage() *Request { return pathRequest("/shop") }

func countOf(routes []string, route string) int {
	return len(slices.DeleteFunc(slices.Clone(routes), func(r string) bool { return r != route }))
}

func TestClientHashDependsOnlyOnTheAddress(t *testing.T) {
	w := hashedShop(t, 1, 2, 3)
	want := w.workersOfClients(shopPage)
	for _, route := range []string{"w1", "w2", "w3"} {
		if n := countOf(want, route); n < 900 || n > 1100 {
			t.Errorf("%s has %d of 3,000 clients", route, n)
		}
	}
	other := hashedShop(t, 3, 1, 2)
	other.apply(t, statusCommand("w1", 5))
	other.table.Node("w2").NoteSilence(time.Now())
	withSession := func() *Request { return pathRequest("/shop/cart", "JSESSIONID=abc") }
	if !slices.Equal(other.workersOfClients(shopPage), want) || !slices.Equal(w.workersOfClients(withSession), want) {
		t.Error("the order of registration, a reported load factor, a pause or a cookie moves clients")
	}
	if got := w.workersOfClients(func() *Request { return pathRequest("/shop", "JSESSIONID=abc.w3") }); countOf(got, "w3") != len(got) {
		t.Error("the hash overrides a session's route")
	}

	w.table.Node("w2").Doubt("", false)
	for i, got := range w.workersOfClients(shopPage) {
		if got == "w2" || (want[i] != "w2" && got != want[i]) {
			t.Fatalf("without w2, a client of %s reaches %s", want[i], got)
		}
	}
}

func TestClientHashFollowsConfiguredWeights(t *testing.T) {
	w := newFixture()
	for i, load := range []int{25, 75} {
		route, c := "w"+strconv.Itoa(i+1), nodeConfig(8001+i)
		c.Type, c.Fixed = fsm.TypeTCP, true
		commands := []fsm.Command{{Op: fsm.OpConfig, Route: fsm.JVMRoute(route), Config: c},
			appCommand(fsm.OpEnable, route, fsm.TCPAlias, string(tcpPath)), statusCommand(route, load)}
		for i := range commands {
			commands[i].Origin = fsm.FromOperator
		}
		w.apply(t, commands...)
	}
	w.setApplications(t, fsm.Application{Context: string(tcpPath), HashesClient: true})
	connection := func() *Request { return new(NewTCPRequest("mycluster")) }
	got := w.workersOfClients(connection)
	if n := countOf(got, "w1"); n < 675 || n > 825 || !slices.Equal(got, w.workersOfClients(connection)) {
		t.Errorf("w1 has %d of 3,000 clients, or they move", n)
	}
}

func TestWhyExplainsTheClientHash(t *testing.T) {
	w, f := hashedShop(t, 1, 2), shopPage()
	if got := w.explainedSteps(f); !strings.Contains(got, "client_hash needs the client's address") {
		t.Error(got)
	}
	f.Client = clientAddress(7)
	if got := w.explainedSteps(f); !strings.Contains(got, "hash of the client address 10.0.0.7: "+Decide(w.table, f).Node.Route) {
		t.Error(got)
	}
}

func TestClientHashKeepsAClientOnOneVersionOfARollout(t *testing.T) {
	a := assignment{trial: &trial{isSplit: true, rollout: &rollout{Rollout: &fsm.Rollout{Step: 1, Plan: fsm.RolloutPlan{Steps: []int{25, 100}}}}}}
	onNew := 0
	for i := range 3000 {
		f := shopPage()
		f.Client = clientAddress(i)
		e := selection{byAddress: true, clientHash: f.addressHash()}
		first, _ := a.want(&e, f, false)
		if second, _ := a.want(&e, f, false); second != first {
			t.Fatalf("%s changes its version", f.Client)
		}
		if first == fsm.NewVersion {
			onNew++
		}
	}
	if onNew < 675 || onNew > 825 {
		t.Errorf("%d of 3,000 clients have the new version", onNew)
	}
}
