package console

import (
	"cmp"
	"hash/maphash"
	"iter"
	"slices"

	"github.com/quorate/quorate/admin/api"
)

// fleet is a group of workers that run the same applications.
type fleet struct {
	Workers []*api.Worker
	Usable  int
	First   string // name of the worker that represents the fleet

	off   map[appKey]int // per application, the number of available workers on which it accepts no new sessions
	notes map[appKey][]workerNote
}

// appKey identifies an application by the hashes of its path and of its virtual host's aliases.
type appKey struct{ path, hosts uint64 }

// fleetKey identifies the balancer and the set of applications of a worker. It is equal for all
// workers of a fleet.
type fleetKey struct {
	balancer string
	sum      uint64
}

var seed = maphash.MakeSeed()

// workerApps iterates over the applications of a worker.
func workerApps(w *api.Worker) iter.Seq2[appKey, *api.Context] {
	return func(yield func(appKey, *api.Context) bool) {
		var hosts uint64
		for i := range w.Contexts {
			c := &w.Contexts[i]
			if i == 0 || !sameHosts(c, &w.Contexts[i-1]) {
				hosts = 1 // the alias hashes are summed below, so their order does not matter
				for _, name := range c.Aliases {
					hosts += maphash.String(seed, name) << 1
				}
			}
			if !yield(appKey{maphash.String(seed, c.Path) + hashOfSitePath(c), hosts}, c) {
				return
			}
		}
	}
}

// hashOfSitePath tells apart the sites under one host that have the same context path.
func hashOfSitePath(c *api.Context) uint64 {
	if c.SitePath == "" {
		return 0
	}
	return maphash.String(seed, c.SitePath) << 1
}

func fleetKeyOf(w *api.Worker) fleetKey {
	s := fleetKey{balancer: w.Balancer}
	for at := range workerApps(w) {
		s.sum += at.path * at.hosts
	}
	return s
}

// groupIntoFleets groups the workers that run the same applications, largest fleet first.
func groupIntoFleets(list []api.Worker) (fleets []*fleet) {
	known := map[fleetKey]*fleet{}
	for i := range list {
		w := &list[i]
		if len(w.Contexts) == 0 {
			continue
		}
		s := fleetKeyOf(w)
		f := known[s]
		if f == nil {
			f = &fleet{off: map[appKey]int{}, notes: map[appKey][]workerNote{}}
			known[s] = f
			fleets = append(fleets, f)
		}
		f.Workers = append(f.Workers, w)
		if w.Usable {
			f.Usable++
		}
		for at, c := range workerApps(w) {
			if w.Usable && !newWorkerApp(w, c).Takes {
				f.off[at]++
			}
			if note := noteOn(w, c); note.cause != "" {
				f.notes[at] = append(f.notes[at], note)
			}
		}
	}
	slices.SortStableFunc(fleets, func(a, b *fleet) int { return cmp.Compare(len(b.Workers), len(a.Workers)) })
	return fleets
}

// Others returns the number of workers other than First.
func (f *fleet) Others() int { return len(f.Workers) - 1 }
