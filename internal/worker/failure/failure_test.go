package failure

import (
	"testing"
	"time"
)

func second(n int) time.Time { return time.Unix(int64(1000+n), 0) }

// A step changes a tracker, at times that are given in seconds.
type step func(*Tracker)

func silentSince(n int) step { return func(t *Tracker) { t.Notice(Silent, second(n)) } }
func pausedUntil(n int) step { return func(t *Tracker) { t.RestartGrace(second(n)) } }
func passes(n int) step      { return func(t *Tracker) { t.End(second(n)) } }

func fails(kind Kind, times ...int) step {
	return func(t *Tracker) {
		for _, n := range times {
			t.Fail(kind, second(n), time.Second)
		}
	}
}

func after(steps ...step) Record {
	var t Tracker
	for _, apply := range steps {
		apply(&t)
	}
	return t.Latest()
}

func TestWhenSessionsLeave(t *testing.T) {
	const stay, leave = false, true
	healthy, recovered := after(), after(fails(Alive, 3), passes(60))
	for name, c := range map[string]struct {
		own, other Record
		want       bool
	}{
		"no failure":       {healthy, healthy, stay},
		"failure is over":  {after(fails(Dead, 0, 20), passes(25)), healthy, stay},
		"paused":           {after(silentSince(0)), healthy, stay},
		"frozen":           {after(silentSince(0), fails(Silent, 60)), healthy, leave},
		"hung with STATUS": {after(silentSince(0), fails(Alive, 60)), healthy, stay},
		"host is lost":     {after(fails(NoConnection, 0)), healthy, leave},
		"starting":         {after(fails(NeverPassed, 0), fails(Alive, 1)), healthy, leave},
		"restarting":       {after(fails(Dead, 0), fails(Alive, 1)), healthy, leave},
		"within the grace": {after(fails(Alive, 0, 9)), healthy, stay},
		"after the grace":  {after(fails(Alive, 0, 10)), healthy, leave},
		"late reset":       {after(silentSince(0), fails(LateReset, 5, 14)), healthy, stay},
		"late resets last": {after(silentSince(0), fails(LateReset, 5, 15)), healthy, leave},
		"second failure":   {after(fails(Dead, 0, 20), passes(25), fails(Alive, 30, 39)), healthy, stay},

		"both fail":                      {after(fails(Alive, 0, 60)), after(fails(Alive, 9)), stay},
		"the other has just recovered":   {after(fails(Alive, 0, 69)), recovered, stay},
		"only the other has recovered":   {after(fails(Alive, 0, 70)), recovered, leave},
		"the other keeps passing":        {after(fails(Alive, 0, 70)), after(fails(Alive, 3), passes(60), passes(65)), leave},
		"dead after a shared failure":    {after(fails(NeverPassed, 0), fails(Dead, 61)), recovered, leave},
		"replica started in the failure": {after(fails(NeverPassed, 0, 65)), recovered, stay},
		"the other has had a relapse":    {after(fails(Alive, 0, 75)), after(fails(Alive, 3), passes(60), silentSince(65), passes(70)), stay},
		"the other fails later":          {after(fails(Alive, 0, 60)), after(fails(Alive, 30), passes(59)), stay},
		"the other pauses later":         {after(fails(Alive, 0, 60)), after(silentSince(10), passes(59)), leave},
		"the other pauses after a start": {after(fails(NeverPassed, 1, 6)), after(silentSince(2)), leave},
		"replica started in a pause":     {after(fails(NeverPassed, 1, 6)), after(silentSince(0)), stay},
		"a late check within the grace":  {after(fails(Alive, 0), silentSince(5)), healthy, stay},
		"a pause within the grace":       {after(fails(Alive, 0, 5), pausedUntil(30), fails(Alive, 39)), healthy, stay},
		"a pause after the grace":        {after(fails(Alive, 0, 10), pausedUntil(30)), healthy, leave},
		"the other failed earlier":       {after(fails(Silent, 61)), recovered, leave},
		"both were paused":               {after(silentSince(0), fails(Silent, 60)), after(silentSince(20), passes(57)), stay},
		"the link has returned":          {after(fails(NoConnection, 0, 62)), after(fails(NoConnection, 3), passes(60)), stay},
		"host is lost, other is slow":    {after(fails(NoConnection, 1)), after(silentSince(0)), leave},
	} {
		if got := c.own.YieldsTo(c.other); got != c.want {
			t.Errorf("%s: sessions leave: %t, want %t", name, got, c.want)
		}
	}
}

func TestGraceIsAtLeastTwoIntervals(t *testing.T) {
	var tracker Tracker
	for _, n := range []int{0, 59, 60} {
		tracker.Fail(Alive, second(n), 30*time.Second)
		if got := tracker.Latest().YieldsTo(Record{}); got != (n == 60) {
			t.Errorf("after %d s, sessions leave: %t", n, got)
		}
	}
}
