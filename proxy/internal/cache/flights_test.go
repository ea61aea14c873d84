package cache

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/proxy/internal/memstore"
)

type passenger struct {
	Visit
	wakes int
}

func passengers(count int) (list []*passenger) {
	c := New(nil)
	for range count {
		p := new(passenger)
		p.Wake = func() { p.wakes++ }
		p.cache = c
		list = append(list, p)
	}
	return list
}

func (p *passenger) waits() bool {
	if !p.leads {
		p.leaveFlight(false)
	}
	return p.board(memstore.Key{Path: "/"}, time.Now())
}

func TestOneWaiterReplacesAHungLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := passengers(4)
		if p[0].waits() || !p[1].waits() || !p[2].waits() || !p[3].waits() || p[0].waits() {
			t.Fatal("the first request must lead, and the others wait")
		}
		synctest.Sleep(time.Until(p[1].WaitsUntil()))
		if p[1].waits() || !p[2].waits() || !p[3].waits() || !p[2].hasTimedOut {
			t.Fatal("one request must take over")
		}
		synctest.Sleep(time.Until(p[2].WaitsUntil()))
		if p[2].waits() || p[3].waits() {
			t.Error("a request waits beyond its limit")
		}
		if !p[0].OutlivesClient() || p[3].OutlivesClient() {
			t.Error("only a leader outlives its client")
		}
		synctest.Sleep(maxOrphanTime)
		if p[0].OutlivesClient() {
			t.Error("a leader outlives its client forever")
		}
	})
}

func TestReplacedLeaderReleasesLaterWaitersOnlyWithAResponse(t *testing.T) {
	for _, hasStored := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p := passengers(3)
			p[0].waits()
			synctest.Sleep(flightTime)
			p[1].waits()
			p[2].waits()
			p[0].leaveFlight(hasStored)
			if isWoken := p[2].wakes == 1; isWoken != hasStored {
				t.Errorf("stored %t: %d wakes", hasStored, p[2].wakes)
			}
			p[1].leaveFlight(false)
			if p[2].wakes != 1 || len(p[0].cache.flights.byKey) != 0 {
				t.Errorf("%d wakes and %d flights remain", p[2].wakes, len(p[0].cache.flights.byKey))
			}
		})
	}
}

func TestWaitersOfAFailedLeaderDoNotQueue(t *testing.T) {
	p := passengers(4)
	for _, each := range p {
		each.waits()
	}
	p[0].Abandon()
	if p[1].waits() || p[2].waits() || p[3].waits() {
		t.Error("a request waits a second time")
	}
}
