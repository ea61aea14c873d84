package fsm

import (
	"slices"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// A departureList is the record of one worker's departures. Its methods never modify it.
type departureList []*Departure

func (l departureList) worker() JVMRoute { return l[0].Worker }

// latest returns the time of the last departure, or 0 if l is empty.
func (l departureList) latest() (at int64) {
	for _, d := range l {
		for _, c := range d.Contexts {
			at = max(at, c.Since)
		}
	}
	return at
}

func (l departureList) index(balancer string, aliases []string) int {
	return slices.IndexFunc(l, func(d *Departure) bool { return d.isFrom(balancer, aliases) })
}

// with returns l with new departures, into which it merges the earlier ones from the same virtual hosts.
func (l departureList) with(added departureList) departureList {
	if len(added) == 0 {
		return l
	}
	next := slices.Clone(l)
	for _, d := range added {
		at := l.index(d.Balancer, d.Aliases)
		if at < 0 {
			next = append(next, d)
			continue
		}
		d.Contexts = mergeDeparted(l[at].Contexts, d.Contexts)
		next[at] = d
	}
	return next
}

// mergeDeparted merges two sorted lists. A later context replaces an earlier one with its path. Only the
// later paths are searched for, because the earlier list can have thousands.
func mergeDeparted(earlier, later []DepartedContext) []DepartedContext {
	merged := make([]DepartedContext, 0, len(earlier)+len(later))
	for _, c := range later {
		at, isReplaced := searchDeparted(earlier, c.Path)
		merged = append(merged, earlier[:at]...)
		merged = append(merged, c)
		if isReplaced {
			at++
		}
		earlier = earlier[at:]
	}
	return append(merged, earlier...)
}

// without returns l without the contexts that have returned to v.
func (l departureList) without(balancer string, v *VHost) departureList {
	at := l.index(balancer, v.Aliases)
	if at < 0 {
		return l
	}
	changed := *l[at]
	changed.Contexts = stillDeparted(changed.Contexts, v.Contexts)
	switch len(changed.Contexts) {
	case len(l[at].Contexts):
		return l
	case 0:
		return slices.Concat(l[:at], l[at+1:])
	}
	return slices.Concat(l[:at], departureList{&changed}, l[at+1:])
}

// stillDeparted returns the departed contexts whose paths are not deployed. Both lists are sorted, and only
// the deployed paths are searched for.
func stillDeparted(departed []DepartedContext, deployed []Context) []DepartedContext {
	var kept [][]DepartedContext
	for i := range deployed {
		if at, hasReturned := searchDeparted(departed, deployed[i].Path); hasReturned {
			kept, departed = append(kept, departed[:at]), departed[at+1:]
		}
	}
	if kept == nil {
		return departed
	}
	return slices.Concat(append(kept, departed)...)
}

// A departureEdit returns the replacement for a context of d, and whether to keep it.
type departureEdit func(d *Departure, c DepartedContext) (_ DepartedContext, keep bool)

// edited returns the result of calling edit once for each context. It shares the unchanged departures with l.
func (l departureList) edited(edit departureEdit) (next departureList) {
	var contexts []DepartedContext
	for _, d := range l {
		contexts = slices.Grow(contexts[:0], len(d.Contexts))
		for _, old := range d.Contexts {
			c, keep := edit(d, old)
			if keep {
				contexts = append(contexts, c)
			}
		}
		switch {
		case slices.Equal(contexts, d.Contexts):
			next = append(next, d)
		case len(contexts) > 0:
			changed := *d
			changed.Contexts = slices.Clone(contexts)
			next = append(next, &changed)
		}
	}
	return next
}

func (l departureList) withPseudonyms(n Names) departureList {
	return mapSlice(l, func(old *Departure) *Departure {
		d := *old
		d.Worker, d.Address = n.renameRoute(d.Worker), n.renameHost(d.Address)
		d.Balancer, d.Aliases = n("b", d.Balancer), n.renameHosts(d.Aliases)
		d.Contexts = mapSlice(d.Contexts, func(c DepartedContext) DepartedContext {
			c.Path = n.renamePath(c.Path)
			return c
		})
		d.sortContexts()
		return &d
	})
}

func (l departureList) write(w *canonical.Writer) {
	w.Array(len(l))
	for _, d := range l {
		w.Array(6)
		w.Str(string(d.Worker))
		w.Str(d.Address)
		w.Str(d.Balancer)
		w.Bool(d.Static)
		canonical.WriteStrings(w, d.Aliases)
		w.Array(len(d.Contexts))
		for _, c := range d.Contexts {
			w.Array(4)
			w.Str(string(c.Path))
			w.Int(c.Since)
			w.Bool(c.Expired)
			w.Bool(c.Retired)
		}
	}
}

func readDepartures(l *departureList, r *canonical.Reader) {
	*l = canonical.ReadList(r, func() *Departure { return readDeparture(r) })
	if r.Err == nil && len(*l) == 0 {
		r.Err = canonical.ErrNotCanonical
	}
}

func readDeparture(r *canonical.Reader) *Departure {
	d := new(Departure)
	r.Array(6)
	d.Worker = JVMRoute(r.Str())
	d.Address = r.Str()
	d.Balancer = r.Str()
	d.Static = r.Bool()
	d.Aliases = canonical.ReadStrings[string](r)
	d.Contexts = canonical.ReadList(r, func() DepartedContext { return readDepartedContext(r) })
	if r.Err == nil && len(d.Contexts) == 0 {
		r.Err = canonical.ErrNotCanonical
	}
	return d
}

func readDepartedContext(r *canonical.Reader) (c DepartedContext) {
	r.Array(4)
	c.Path = Path(r.Str())
	c.Since = r.Int()
	c.Expired = r.Bool()
	c.Retired = r.Bool()
	if r.Err == nil && c.Since <= 0 {
		r.Err = canonical.ErrNotCanonical
	}
	return c
}
