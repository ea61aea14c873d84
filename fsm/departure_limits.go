package fsm

import (
	"slices"

	"github.com/quorate/quorate/fsm/internal/cow"
)

// Departures are limited by their size, which counts a fixed overhead for each part in addition to the
// names. That also limits their number: to 131,072 contexts in all.
const (
	maxDepartureBytes       = 8 << 20
	maxWorkerDepartureBytes = 2 * maxNameBytes
	maxWorkerDepartures     = 4096 // contexts; limits the cost of one message

	departureOverhead       = 256
	departedAliasOverhead   = 16
	departedContextOverhead = 64
)

const (
	hourMillis = 60 * 60_000
	// DepartureMillis is the minimum retention.
	DepartureMillis = 24 * hourMillis
)

// departureRecords holds the departures of all workers, with the indexes that their limits need.
type departureRecords struct {
	byWorker cow.Tree[record[departureList]]
	byTime   cow.TimeIndex      // workers by their latest departure
	bySize   cow.Tree[JVMRoute] // see sizeKey
	bytes    int
}

func newDepartureRecords() departureRecords {
	return departureRecords{byWorker: cow.NewTree[record[departureList]](), byTime: cow.TimeIndex{Tree: cow.NewTree[string]()}, bySize: cow.NewTree[JVMRoute]()}
}

func (r *departureRecords) freeze() {
	r.byWorker.Freeze()
	r.byTime.Freeze()
	r.bySize.Freeze()
}

// sizeKey sorts the largest list first, and the oldest of equally large ones.
func sizeKey(r JVMRoute, size int, latest int64) string {
	return numberKey(int64(maxDepartureBytes-size)) + cow.TimeKey(latest, string(r))
}

func (l departureList) size() (size int) {
	for _, d := range l {
		size += d.sizeWithoutContexts()
		for _, c := range d.Contexts {
			size += c.size()
		}
	}
	return size
}

func (d *Departure) sizeWithoutContexts() int {
	size := departureOverhead + len(d.Worker) + len(d.Address) + len(d.Balancer)
	for _, alias := range d.Aliases {
		size += departedAliasOverhead + len(alias)
	}
	return size
}

func (c *DepartedContext) size() int { return departedContextOverhead + len(c.Path) }

// withinLimits returns l, or its newer part if it is too large for one worker.
func (l departureList) withinLimits() departureList {
	for l.size() > maxWorkerDepartureBytes || l.count() > maxWorkerDepartures {
		l = l.withoutOldest(l.count()/8 + 1) // several at once, so that few messages need to sort
	}
	return l
}

func (l departureList) count() (contexts int) {
	for _, d := range l {
		contexts += len(d.Contexts)
	}
	return contexts
}

// withoutOldest returns l without its n oldest contexts.
func (l departureList) withoutOldest(n int) departureList {
	var times []int64
	for _, d := range l {
		for _, c := range d.Contexts {
			times = append(times, c.Since)
		}
	}
	slices.Sort(times)
	last := times[n-1]
	ties := n - slices.Index(times, last)
	return l.edited(func(_ *Departure, c DepartedContext) (DepartedContext, bool) {
		if c.Since == last && ties > 0 {
			ties--
			return c, false
		}
		return c, c.Since >= last
	})
}

// trimDepartures enforces the limit for all workers. It first deletes the lists that are over an hour old,
// which few sessions need, and then the largest, so that large workers cannot displace the others.
func (s *State) trimDepartures() {
	for s.departures.bytes > maxDepartureBytes {
		oldest, at := s.departures.byTime.First()
		evicted := JVMRoute(oldest)
		if s.Time()-at <= hourMillis {
			evicted, _ = s.departures.bySize.FirstWithPrefix("")
		}
		s.putDepartures(evicted, nil)
	}
}

// expireDepartures deletes old departures if the hour has changed since the given time. They are not part
// of Due, so they cause no entries in an idle cluster.
func (s *State) expireDepartures(previous int64) {
	if s.departures.bytes == 0 || previous/hourMillis == s.Time()/hourMillis {
		return
	}
	retention := int64(DepartureMillis)
	for i := range s.Settings().Applications {
		retention = max(retention, s.Settings().Applications[i].SessionTimeout)
	}
	isContested := s.contestedDepartures()
	s.editDepartures(func(d *Departure, c DepartedContext) (DepartedContext, bool) {
		return c, s.Time()-c.Since < retention || isContested(d, c)
	})
}
