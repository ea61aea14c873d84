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

// checkLinearizability uses Porcupine to verify, for each worker, that the changes and reads of its
// registration have a total order consistent with real time. A read from a lagging replica or a
// deposed leader fits no such order.
//
// Messages with an unknown outcome need no special treatment. Those that took effect are in the
// log, and commitTimes bounds when they did.
func checkLinearizability(f *analysis) Verdict {
	if !f.finished {
		return unfinishedVerdict()
	}
	checked := 0
	var findings []string
	histories := map[string][]porcupine.Operation{}
	for o := range f.operationsOf(history.Look) {
		switch {
		case o.Outcome == history.Refused:
			findings = append(findings, fmt.Sprintf("cannot parse the response: %s", o))
		case o.Outcome == history.OK:
			checked++
			histories[o.What] = append(histories[o.What], porcupine.Operation{
				ClientId: 1 + replicaNumber(o.Via), Input: readOp{o}, Output: o.Saw, Call: porcupineTime(o.Began), Return: porcupineTime(o.Ended)})
		}
	}
	for i := range f.Changes {
		c := &f.Changes[i]
		if histories[c.Worker] == nil {
			continue // no read observed this worker, so there is nothing to check
		}
		at := f.commits.position(c.Entry)
		from, to := f.commits.from[at], f.commits.to[at]
		histories[c.Worker] = append(histories[c.Worker], porcupine.Operation{
			Input: c, Call: porcupineTime(from), Return: max(porcupineTime(from), porcupineTime(to))})
	}
	v := Verdict{Pictures: map[string][]byte{}}
	undecided := 0
	for worker, all := range histories {
		for _, part := range splitWindows(all) {
			switch result, info := porcupine.CheckOperationsVerbose(registerModel, part, windowTimeout); result {
			case porcupine.Unknown:
				undecided++
			case porcupine.Illegal:
				findings = append(findings, explainViolation(part))
				var page bytes.Buffer
				if name := "registrations-" + worker + ".html"; v.Pictures[name] == nil && porcupine.Visualize(registerModel, info, &page) == nil {
					v.Pictures[name] = page.Bytes()
				}
			}
		}
	}
	slices.Sort(findings)
	pictures := v.Pictures
	v = newVerdict(checked, fmt.Sprintf("reads of %d workers", len(histories)), findings).orLeftOut("no worker registration was read")
	v.Pictures = pictures
	if v.Result == Held && undecided > 0 {
		v.Result, v.Findings = Inconclusive, []string{fmt.Sprintf("%d linearizability checks timed out after %s because of too many concurrent operations", undecided, windowTimeout)}
	}
	return v
}

// windowTimeout limits the time for checking one window. A typical window takes less than a
// millisecond.
var windowTimeout = 10 * time.Second

// readOp is the Porcupine input for a read of a registration (history.Look).
type readOp struct{ *history.Operation }

// registerModel models a register that holds a worker's registration as INFO shows it. The state is
// nil until the value is known.
var registerModel = porcupine.Model{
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
		return fmt.Sprintf("%s showed %s", input.(readOp).Via, output)
	},
	DescribeState: func(state any) string { return fmt.Sprint(state) },
}

// splitWindows splits a history into windows that can be checked separately, because the checking
// time grows much faster than the length of a history. It splits only at a read that overlaps no
// earlier operation and no change. Such a read determines the initial state of the next window, so
// it belongs to both windows.
func splitWindows(all []porcupine.Operation) (parts [][]porcupine.Operation) {
	const least = 20
	slices.SortStableFunc(all, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	begin, busy := 0, int64(math.MinInt64) // busy is the latest return time so far
	for i := range all {
		if i-begin >= least && all[i].Call > busy && isRead(&all[i]) && !changesDuring(all[i+1:], all[i].Return) {
			parts = append(parts, all[begin:i+1:i+1])
			begin = i
		}
		busy = max(busy, all[i].Return)
	}
	return append(parts, all[begin:])
}

func isRead(o *porcupine.Operation) bool { _, ok := o.Input.(readOp); return ok }

func changesDuring(next []porcupine.Operation, until int64) bool {
	for i := range next {
		if next[i].Call > until {
			return false
		}
		if !isRead(&next[i]) {
			return true
		}
	}
	return false
}

// explainViolation describes the first read that cannot be linearized.
func explainViolation(part []porcupine.Operation) string {
	var looks []porcupine.Operation
	for i := range part {
		if isRead(&part[i]) {
			looks = append(looks, part[i])
		}
	}
	slices.SortFunc(looks, func(a, b porcupine.Operation) int { return cmp.Compare(a.Return, b.Return) })
	until := func(t int64) (list []porcupine.Operation) {
		for _, o := range part {
			if o.Call <= t && (!isRead(&o) || o.Return <= t) {
				list = append(list, o)
			}
		}
		return list
	}
	first := sort.Search(len(looks)-1, func(i int) bool {
		return porcupine.CheckOperationsTimeout(registerModel, until(looks[i].Return), windowTimeout) == porcupine.Illegal
	})
	wrong := looks[first].Input.(readOp).Operation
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
		case readOp:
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

func replicaNumber(replica string) (n int) {
	fmt.Sscanf(strings.TrimPrefix(replica, "lb"), "%d", &n)
	return n
}

// porcupineTime converts t to a Porcupine timestamp.
func porcupineTime(t time.Time) int64 {
	switch {
	case t.IsZero():
		return math.MinInt64
	case !t.Before(never):
		return math.MaxInt64
	}
	return t.UnixNano()
}
