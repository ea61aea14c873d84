package check

import (
	"testing"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

func TestFloatingIPs(t *testing.T) {
	type period struct {
		seconds          time.Duration
		holders, reached string
	}
	// Each list has the consecutive periods of one address. All lists start at the same time.
	addresses := func(lists ...[]period) func(*runBuilder) {
		return func(s *runBuilder) {
			for i, list := range lists {
				at := s.clock
				for _, p := range list {
					o := history.Operation{Kind: history.Holders, What: []string{"192.0.2.10", "2001:db8::10"}[i], Saw: p.holders, Via: p.reached, Began: at}
					at = at.Add(p.seconds * time.Second)
					o.Ended = at
					s.history = append(s.history, o)
				}
			}
		}
	}
	one := period{10, "lb1", "lb1"}
	// The gap lasts from the 5th to the 15th second.
	gapAt := func(standby string, list ...period) func(*runBuilder) {
		return func(s *runBuilder) {
			s.history = append(s.history, history.Operation{Kind: history.StandbyGap, Who: standby, Began: s.clock.Add(5 * time.Second), Ended: s.clock.Add(15 * time.Second)})
			addresses(list)(s)
		}
	}
	const displaced = "the healthy holder lb1 lost 192.0.2.10"
	for _, x := range []checkerCase{
		{name: "holder stays during a standby's gap", build: gapAt("lb2", one, period{1, "lb1", ""}, one, period{10, "lb2", "lb2"})},
		{name: "gap at the holder of this address", build: gapAt("lb1", one, period{10, "lb2", "lb2"})},
		{name: "standby displaces the holder", finding: displaced, build: gapAt("lb2", one, period{10, "lb2", "lb2"})},
		{name: "standby draws the holder's clients", finding: displaced, build: gapAt("lb2", one, period{1, "lb1 lb2", "lb2"}, one)},
		{name: "short gaps and overlaps", build: addresses([]period{{5, "", ""}, one, {2, "lb1 lb2", "lb2"}, one, {5, "", ""}, one})},
		{name: "consecutive gaps of different addresses", build: addresses([]period{{4, "", ""}, one}, []period{{4, "lb2", "lb2"}, {4, "", ""}, one})},
		{name: "no replica runs", build: func(s *runBuilder) {
			s.addSince(10, history.Operation{Kind: history.Holders, What: "192.0.2.10", Note: history.AllDown})
		}},
		{name: "two lasting holders", finding: "192.0.2.10 had several holders for 3.00 s", build: addresses([]period{one, {3, "lb1 lb2", "lb2"}})},
		{name: "changing pairs of holders", finding: "several holders for 4.00 s", build: addresses([]period{{2, "lb1 lb2", "lb2"}, {2, "lb2 lb3", "lb3"}, one})},
		{name: "long gap", finding: "2001:db8::10 had no reachable holder for 6.00 s", build: addresses([]period{one}, []period{one, {6, "", ""}, one})},
		{name: "holder that does not announce", finding: "no reachable holder for 6.00 s", build: addresses([]period{one, {1, "", ""}, {5, "lb2", ""}})},
	} {
		x.run(t, checkFloatingIPs)
	}
	expectOnEmptyRun(t, checkFloatingIPs, LeftOut)
}
