package check

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// registrations asks porcupine for each worker: is there one order of all changes and all looks that
// fits the times at which they happened? A look through a replica that is behind, or that wrongly
// thinks it leads, has no place in any order.
//
// Messages whose outcome nobody knows need no guess: those that had one are in the log, which also
// says between which moments (see moments).
func registrations(f *facts) Verdict {
	if !f.finished {
		return unfinished()
	}
	looked := 0
	var findings []string
	histories := map[string][]porcupine.Operation{}
	for i := range f.Operations {
		o := &f.Operations[i]
		switch {
		case o.Kind != history.Look:
		case o.Outcome == history.Refused:
			findings = append(findings, fmt.Sprintf("cannot parse the response: %s", o))
		case o.Outcome == history.OK:
			looked++
			histories[o.What] = append(histories[o.What], porcupine.Operation{
				ClientId: 1 + number(o.Via), Input: look{o}, Output: o.Saw, Call: stamp(o.Began), Return: stamp(o.Ended)})
		}
	}
	for i := range f.Changes {
		c := &f.Changes[i]
		if histories[c.Worker] == nil {
			continue // nobody looked
		}
		at := f.moments.place(c.Entry)
		from, to := f.moments.from[at], f.moments.to[at]
		histories[c.Worker] = append(histories[c.Worker], porcupine.Operation{
			Input: c, Call: stamp(from), Return: max(stamp(from), stamp(to))})
	}
	v := Verdict{Pictures: map[string][]byte{}}
	undecided := 0
	for worker, all := range histories {
		for _, part := range windows(all) {
			switch result, info := porcupine.CheckOperationsVerbose(register, part, patience); result {
			case porcupine.Unknown:
				undecided++
			case porcupine.Illegal:
				findings = append(findings, explain(part))
				var page bytes.Buffer
				if name := "registrations-" + worker + ".html"; v.Pictures[name] == nil && porcupine.Visualize(register, info, &page) == nil {
					v.Pictures[name] = page.Bytes()
				}
			}
		}
	}
	slices.Sort(findings)
	pictures := v.Pictures
	v = verdict(looked, fmt.Sprintf("reads of %d workers", len(histories)), findings).unless("no worker registration was read")
	v.Pictures = pictures
	if v.Result == Held && undecided > 0 {
		v.Result, v.Findings = Inconclusive, []string{fmt.Sprintf("%d linearizability checks timed out after %s because of too many concurrent operations", undecided, patience)}
	}
	return v
}

// patience is for one window. Usual ones take less than a millisecond.
var patience = 10 * time.Second

// look is a Look as porcupine's picture shows it.
type look struct{ *history.Operation }

// register is a place that holds one text: what INFO shows of a worker. nil: that is not known yet.
var register = porcupine.Model{
	Init: func() any { return nil },
	Step: func(state, input, output any) (bool, any) {
		if c, ok := input.(*Change); ok {
			return true, c.Shown
		}
		return state == nil || state == output, output
	},
	DescribeOperation: func(input, output any) string {
		if c, ok := input.(*Change); ok {
			return fmt.Sprintf("entry %d: %s → %s", c.Entry, c.By, c.Shown)
		}
		return fmt.Sprintf("%s showed %s", input.(look).Via, output)
	},
	DescribeState: func(state any) string { return fmt.Sprint(state) },
}

// windows cuts a history where all is quiet but for a look. That look says what the next part begins
// with, so it belongs to both. Time for a history without cuts grows much faster than its length.
func windows(all []porcupine.Operation) (parts [][]porcupine.Operation) {
	const least = 20
	slices.SortStableFunc(all, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	begin, busy := 0, int64(math.MinInt64) // until then an earlier one was under way
	for i := range all {
		if i-begin >= least && all[i].Call > busy && isLook(&all[i]) && !changesDuring(all[i+1:], all[i].Return) {
			parts = append(parts, all[begin:i+1:i+1])
			begin = i
		}
		busy = max(busy, all[i].Return)
	}
	return append(parts, all[begin:])
}

func isLook(o *porcupine.Operation) bool { _, ok := o.Input.(look); return ok }

func changesDuring(next []porcupine.Operation, until int64) bool {
	for i := range next {
		if next[i].Call > until {
			return false
		}
		if !isLook(&next[i]) {
			return true
		}
	}
	return false
}

// explain names the first look that has no place.
func explain(part []porcupine.Operation) string {
	var looks []porcupine.Operation
	for i := range part {
		if isLook(&part[i]) {
			looks = append(looks, part[i])
		}
	}
	slices.SortFunc(looks, func(a, b porcupine.Operation) int { return cmp.Compare(a.Return, b.Return) })
	until := func(t int64) (list []porcupine.Operation) {
		for _, o := range part {
			if o.Call <= t && (!isLook(&o) || o.Return <= t) {
				list = append(list, o)
			}
		}
		return list
	}
	first := sort.Search(len(looks)-1, func(i int) bool {
		return porcupine.CheckOperationsTimeout(register, until(looks[i].Return), patience) == porcupine.Illegal
	})
	wrong := looks[first].Input.(look).Operation
	text := fmt.Sprintf("%s queried %s for %s at %s and saw %q", wrong.Who, wrong.Via, wrong.What, wrong.Began.Format("15:04:05.000"), wrong.Saw)
	var newest *Change
	var seen *history.Operation
	for _, o := range part {
		if o.Return >= looks[first].Call {
			continue
		}
		switch in := o.Input.(type) {
		case *Change:
			if newest == nil || in.Entry > newest.Entry {
				newest = in
			}
		case look:
			seen = in.Operation
		}
	}
	switch {
	case newest != nil && newest.Shown != wrong.Saw:
		text += fmt.Sprintf(", but %q had been acknowledged since entry %d: %s", newest.Shown, newest.Entry, newest.By)
	case seen != nil && seen.Saw != wrong.Saw:
		text += fmt.Sprintf(", but %s had already shown %q", seen.Via, seen.Saw)
	default:
		text += ", which is inconsistent with other reads"
	}
	return text
}

func number(replica string) (n int) {
	fmt.Sscanf(strings.TrimPrefix(replica, "lb"), "%d", &n)
	return n
}

// stamp is a moment as porcupine takes it.
func stamp(t time.Time) int64 {
	switch {
	case t.IsZero():
		return math.MinInt64
	case !t.Before(never):
		return math.MaxInt64
	}
	return t.UnixNano()
}
