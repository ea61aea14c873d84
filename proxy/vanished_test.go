package proxy

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/test/testenv"
)

// outcomeOf sends a request, and returns its application and outcome.
func (r *rig) outcomeOf(host, path string) string {
	r.do("GET " + path + " HTTP/1.1\r\nHost: " + host + "\r\n\r\n")
	testenv.Eventually(r.t, "the request to end", func() bool { return r.Stats().InFlight == 0 })
	last := slices.MaxFunc(r.Requests(&requestlog.Query{Limit: 999}).Requests, func(a, b requestlog.Request) int { return a.Time.Compare(b.Time) })
	return fmt.Sprint(last.Status, " ", last.Site, last.Context, " ", last.Kind)
}

func TestUndeployedApplicationKeepsItsRequestsWhileItIsInDemand(t *testing.T) {
	r := startProxy(t, nil)
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		if strings.HasSuffix(q.target(), "/ok") {
			return respondWithName("w1")(c, q)
		}
		return respondWith("HTTP/1.1 404 No\r\nContent-Length: 0\r\n\r\n")(c, q)
	}))
	change := func(op fsm.Op, paths ...fsm.Path) {
		r.apply(fsm.Command{Op: op, Route: "w1", Aliases: []string{"shop.example", "www.shop.example"}, Contexts: paths})
	}
	want := func(host, path, result string) {
		t.Helper()
		if got := r.outcomeOf(host, path); got != result {
			t.Errorf("%s%s: got %q, want %q", host, path, got, result)
		}
	}
	wantErrors := func(n uint32) {
		t.Helper()
		var got uint32
		for _, a := range r.ApplicationErrors() {
			got += a.Errors
		}
		if got != n {
			t.Errorf("the status counts %d errors, want %d", got, n)
		}
	}
	wantUndeployed := func(ids ...appid.ID) {
		t.Helper()
		if got := slices.SortedFunc(slices.Values(r.Undeployed()), appid.ID.Compare); !slices.Equal(got, ids) {
			t.Errorf("the undeployed applications are %v, want %v", got, ids)
		}
	}
	change(fsm.OpEnable, "/", "/cart", "/unused")
	want("shop.example", "/cart/ok", "200 shop.example/cart served")
	want("shop.example", "/unused/x", "404 shop.example/unused client_error")

	change(fsm.OpRemove, "/cart", "/unused")
	want("www.shop.example", "/cart/x", "404 shop.example/cart vanished")
	want("shop.example", "/cart/ok", "200 shop.example/ served")
	want("shop.example", "/cartoon", "404 shop.example/ client_error")
	want("shop.example", "/unused/x", "404 shop.example/ client_error")
	want("localhost", "/cart/x", "404 / client_error")
	wantErrors(1)
	wantUndeployed(appid.Parse("shop.example/cart"))

	change(fsm.OpEnable, "/cart")
	wantUndeployed()
	want("shop.example", "/cart/x", "404 shop.example/cart client_error")
	wantErrors(0)

	change(fsm.OpRemove, "/", "/cart")
	wantUndeployed(appid.Parse("shop.example/"), appid.Parse("shop.example/cart"))
	for range minDemand {
		want("shop.example", "/cart", "404 shop.example/cart vanished")
	}
	want("shop.example", "/x", "404 shop.example/ vanished")
	r.undeployed.sweep(time.Now().Add(demandPeriod), r.state)
	want("shop.example", "/x", "404  refused")
	want("shop.example", "/cart", "404 shop.example/cart vanished")
	r.undeployed.sweep(time.Now().Add(2*demandPeriod), r.state)
	want("shop.example", "/cart", "404  refused")

	want("localhost", "/ok", "200 / served")
	r.apply(fsm.Command{Op: fsm.OpRemove, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/"}},
		fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/app"}})
	want("localhost", "/wp-login.php", "404  refused")
	want("localhost", "/", "404 / vanished")
}

func TestCountersLastWhileTheirApplicationMatters(t *testing.T) {
	p, err := New(Config{})
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	r := &rig{t: t, Proxy: p, state: fsm.New(), clock: now.UnixMilli()}
	r.raiseSchema()
	fail := func(path string) { r.stats.forApplication(appid.Parse(path)).meter.Add(outcome.WorkerError, 0, nil) }
	change := func(op fsm.Op, route fsm.JVMRoute, paths ...fsm.Path) {
		r.apply(fsm.Command{Op: op, Route: route, Aliases: []string{"localhost"}, Contexts: paths})
	}
	wantAfter := func(d time.Duration, want string) {
		t.Helper()
		r.pruneCounters(now.Add(d))
		var got []string
		for _, a := range r.ApplicationErrors() {
			got = append(got, a.Context)
		}
		slices.Sort(got)
		if strings.Join(got, " ") != want {
			t.Errorf("after %v, the status knows %v, want %s", d, got, want)
		}
	}
	const all = "/ /busy /demanded /lost /retired /stopped"
	for path := range strings.FieldsSeq(all) {
		fail(path)
	}
	r.register("w1", &worker{addr: "127.0.0.1:1"})
	r.register("w2", &worker{addr: "127.0.0.1:2"})
	change(fsm.OpStop, "w1", "/stopped", "/demanded", "/retired")
	change(fsm.OpRemove, "w1", "/demanded", "/retired")
	change(fsm.OpEnable, "w2", "/lost")
	change(fsm.OpExpire, "w2")
	r.undeployed.byPath["/demanded"][""].demand.Add(1)
	wantAfter(0, all)
	wantAfter(time.Minute, all)
	fail("/busy")
	wantAfter(counterRetention, "/ /busy /demanded /lost /stopped")
	wantAfter(2*outageRetention, "/ /demanded /stopped")
}

func TestOutageReplacesTheUndeploymentsOfItsSite(t *testing.T) {
	r := startProxy(t, nil)
	r.raiseSchema()
	aliases := []string{"shop.example"}
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.apply(fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: aliases, Contexts: []fsm.Path{"/cart"}})
	r.apply(fsm.Command{Op: fsm.OpExpire, Route: "w1"})
	u := demandCounters{byPath: map[fsm.Path]map[string]*demandCounter{"/cart": {
		"":              {aliases: aliases},
		"shop.example":  {aliases: []string{"shop.example", "www.shop.example"}},
		"other.example": {aliases: []string{"other.example"}},
	}}}
	u.sweep(time.Time{}, r.state)
	if got := slices.Collect(maps.Keys(u.byPath["/cart"])); !slices.Equal(got, []string{"other.example"}) {
		t.Errorf("the remaining sites are %q", got)
	}
}

func TestForgottenOutageRetiresOnlyItsApplication(t *testing.T) {
	p, err := New(Config{}) // it does not run, so there is no sweep
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{t: t, Proxy: p, state: fsm.New(), clock: time.Now().UnixMilli()}
	r.raiseSchema()
	for i := 1; i <= 3; i++ {
		r.register(fmt.Sprint("w", i), &worker{addr: fmt.Sprint("127.0.0.1:", i)})
	}
	change := func(op fsm.Op, route fsm.JVMRoute, host string) {
		r.stats.forApplication(appid.Parse(host+"/cart")).meter.Add(outcome.Served, 0, nil)
		r.apply(fsm.Command{Op: op, Route: route, Aliases: []string{host}, Contexts: []fsm.Path{"/cart"}})
	}
	change(fsm.OpEnable, "w1", "a.example")
	change(fsm.OpEnable, "w1", "b.example")
	change(fsm.OpRemove, "w1", "b.example")
	r.apply(fsm.Command{Op: fsm.OpExpire, Route: "w1"})
	r.apply(fsm.Command{Op: fsm.OpForget, Origin: fsm.FromOperator, By: "ops", Context: "/cart"})
	want := []appid.ID{appid.Parse("b.example/cart")}
	if got := r.Undeployed(); !slices.Equal(got, want) {
		t.Errorf("the undeployed applications are %v, want %v", got, want)
	}

	// A worker that ends an outage by undeploying the application has not retired it.
	change(fsm.OpEnable, "w2", "b.example")
	r.apply(fsm.Command{Op: fsm.OpExpire, Route: "w2"})
	change(fsm.OpStop, "w3", "b.example")
	change(fsm.OpRemove, "w3", "b.example")
	if got := r.Undeployed(); !slices.Equal(got, want) {
		t.Errorf("after the second outage, the undeployed applications are %v, want %v", got, want)
	}
}

func TestApplicationsOfARemovedWorkerKeepTheirDemand(t *testing.T) {
	r, x := routedExchange(t, 1)
	r.apply(fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/cart"}})
	for _, path := range []string{"/", "/cart"} {
		r.outcomeOf("localhost", path)
	}
	after, _ := fsm.Preview(r.state, fsm.Command{Op: fsm.OpRemove, Route: "w1", Whole: true})
	u := demandCounters{byPath: map[fsm.Path]map[string]*demandCounter{}}
	u.followWorker("w1", r.state, after, r.stats, 0)
	r.apply(fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/other"}},
		fsm.Command{Op: fsm.OpRemove, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/", "/cart"}})
	for _, c := range []struct {
		path, cookie string
		want         fsm.Path
	}{{"/cart/a", "", "/cart"}, {"/a", "a=b", "/"}, {"/a", "", ""}} {
		x.facts.Path.Match, x.facts.Cookies = c.path, strings.Fields(c.cookie)
		if got, _ := u.find(r.Table(), &x.facts, ""); got.Path != c.want {
			t.Errorf("%+v: got %q", c, got.Path)
		}
	}
}

func TestUnusedCountersLastFromTheirFirstCheck(t *testing.T) {
	var use lastUse
	now := time.Now()
	if early, late := use.update(now, false, 0), use.update(now.Add(counterRetention), false, 0); early || !late {
		t.Errorf("obsolete at first: %t, and after the retention: %t", early, late)
	}
}

func TestUndeploymentHasAWholePeriodToShowDemand(t *testing.T) {
	id, start := appid.ID{Path: "/cart"}, time.Now()
	x := &demandCounter{checked: start}
	x.demand.Store(minDemand)
	u := demandCounters{byPath: map[fsm.Path]map[string]*demandCounter{id.Path: {id.Host: x}}}
	for _, step := range []struct {
		after           time.Duration
		known, inDemand bool
	}{{demandPeriod - 1, true, true}, {demandPeriod, true, false}, {2*demandPeriod - 1, true, false}, {2 * demandPeriod, false, false}} {
		u.sweep(start.Add(step.after), fsm.New())
		if u.has(id) != step.known || u.isInDemand(id) != step.inDemand {
			t.Errorf("%+v: known %t, in demand %t", step, u.has(id), u.isInDemand(id))
		}
	}
}

func TestOnlyTheRemovedApplicationIsUndeployed(t *testing.T) {
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.apply(fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/cart"}})
	root, cart := appid.ID{Path: "/"}, appid.ID{Path: "/cart"}
	for _, id := range []appid.ID{root, cart} {
		r.stats.forApplication(id).meter.Add(outcome.Served, 0, nil)
	}
	r.apply(fsm.Command{Op: fsm.OpRemove, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/cart"}})
	if r.undeployed.has(root) || !r.undeployed.has(cart) {
		t.Errorf("/ is undeployed: %t, and /cart: %t", r.undeployed.has(root), r.undeployed.has(cart))
	}
}

func TestRuleThatRejectsARetiredApplicationIsNoFailure(t *testing.T) {
	r := startProxy(t, nil)
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	r.register("w1", startWorker(t, respondWithName("w1")))
	cart := fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"shop.example"}, Contexts: []fsm.Path{"/cart"}}
	r.apply(cart)
	r.outcomeOf("shop.example", "/cart/x")
	cart.Op = fsm.OpRemove
	r.apply(cart)
	r.setRules(fsm.Rule{PathPrefix: "/cart/old", Action: "reject", Status: 404})
	if len(r.Undeployed()) != 1 {
		t.Fatal("the application does not count as undeployed")
	}
	if got := r.outcomeOf("shop.example", "/cart/old"); !strings.HasSuffix(got, " refused") {
		t.Errorf("got %q, want a refusal", got)
	}
}

func TestOnlyNewOrRenewedDeparturesAreReported(t *testing.T) {
	departure := func(contexts ...fsm.DepartedContext) *fsm.Departure {
		return &fsm.Departure{Worker: "w1", Aliases: []string{"shop.example"}, Contexts: contexts}
	}
	at := func(p fsm.Path, since int64) fsm.DepartedContext { return fsm.DepartedContext{Path: p, Since: since} }
	earlier := departure(at("/a", 5), at("/b", 5), at("/d", 5), at("/e", 5))
	next := departure(at("/b", 5), at("/c", 5), at("/d", 6), at("/e", 5), at("/f", 5))
	var got []fsm.Path
	for _, id := range newlyDeparted(fsm.New(), next, []*fsm.Departure{earlier}) {
		got = append(got, id.Path)
	}
	if want := []fsm.Path{"/c", "/d", "/f"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
