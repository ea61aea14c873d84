package overload

import (
	"log/slog"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func shopSettings(c fsm.Concurrency) *fsm.Settings {
	return &fsm.Settings{Applications: []fsm.Application{{Context: "/shop", Concurrency: c}}}
}

func (r *replica) shop() *Application { return r.current.Load().list[0] }

func TestNameIncludesTheHostsAndTheBalancer(t *testing.T) {
	for want, item := range map[string]fsm.Application{
		"/shop":                   {Context: "/shop"},
		"a,b/shop in balancer lb": {Context: "/shop", Hosts: []string{"a", "b"}, Balancer: "lb"},
	} {
		if got := NameOf(&item); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOnlyItemsWithALimitHaveAQueue(t *testing.T) {
	s := NewApplications(slog.New(slog.DiscardHandler))
	if !s.IsEmpty() {
		t.Error("a new set is not empty")
	}
	items := []fsm.Application{{Context: "/free"}, {Context: "/shop", Concurrency: fsm.Concurrency{Total: 2}}}
	s.Update(&fsm.Settings{Applications: items})
	shop, sameName := s.Of(&items[1]), items[1]
	if s.IsEmpty() || s.Of(&items[0]) != nil || shop == nil || s.Of(&sameName) != shop {
		t.Errorf("got %p for /free, %p for /shop and %p for its copy", s.Of(&items[0]), shop, s.Of(&sameName))
	}
	s.Update(shopSettings(fsm.Concurrency{PerWorker: 3}))
	if s.Of(&sameName) != shop {
		t.Error("a change of the limits has replaced the queue")
	}
	s.Update(new(fsm.Settings))
	if !s.IsEmpty() || s.Of(&sameName) != nil {
		t.Error("the queue outlasts its item")
	}
}

func TestReplicaKeepsItsFractionOfAChangedLimit(t *testing.T) {
	for _, c := range []struct{ from, share, to, want int }{
		{100, 80, 100, 80},
		{100, 80, 50, 40},
		{100, 80, 300, 240},
		{100, 1, 10, 1},
		{100, 80, 0, 0},
		{0, 0, 100, 25},
		{0, 0, 3, 1},
	} {
		r := newReplicas(4, fsm.Concurrency{Total: c.from, PerWorker: 8})[0]
		r.SetLimit(c.share)
		r.Update(shopSettings(fsm.Concurrency{Total: c.to, PerWorker: 8}))
		if r.total.size != c.want {
			t.Errorf("%+v: got %d slots", c, r.total.size)
		}
	}
}

func TestLimitPerWorkerCanBeAddedChangedAndRemoved(t *testing.T) {
	r := newReplicas(2, fsm.Concurrency{Total: 100})[0]
	for _, c := range []struct{ perWorker, afterChange, afterNewLoad int }{{4, 0, 2}, {10, 5, 5}, {0, 20, 20}} {
		r.Update(shopSettings(fsm.Concurrency{Total: 100, PerWorker: c.perWorker, Queue: 100}))
		r.settle()
		afterChange := r.inFlight()
		r.load(10, 10)
		if afterChange != c.afterChange || r.inFlight() != c.afterNewLoad {
			t.Errorf("%+v: got %d and %d in flight", c, afterChange, r.inFlight())
		}
	}
	if r.workers["w1"].size != 0 {
		t.Error("the workers still have limits")
	}
}

func TestDescribeStatesTheLimitsAndTheWait(t *testing.T) {
	for _, c := range []struct {
		limits  fsm.Concurrency
		session bool
		want    string
	}{
		{fsm.Concurrency{PerWorker: 1, Queue: 9, QueueTimeout: 5000}, true, "1 on each worker; this one has priority, and waits for up to 5s"},
		{fsm.Concurrency{PerWorker: 1, Queue: 9, QueueTimeout: 5000}, false, "1 on each worker; beyond that, this one receives 503"},
		{fsm.Concurrency{Total: 1, Queue: 9, NewSessionTimeout: 250}, false, "1 in total; this one has no session, and waits for up to 250ms"},
		{fsm.Concurrency{PerWorker: 2, Total: 7, QueueTimeout: 5000}, true, "2 on each worker and 7 in total; beyond that, this one receives 503"},
	} {
		if got := Describe(&c.limits, c.session); got != "requests in flight are limited to "+c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
