package check

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/jepsen-lite/history"
)

const (
	// maxRequestGap is the longest time between two requests that belong to one steady period.
	maxRequestGap = 5 * time.Second
	// flappingDelay is how long a condition must be steady before it is no longer recorded as flapping.
	flappingDelay = 20 * time.Second
)

// A Replay is the output of `quorate replay log` after a run.
type Replay struct {
	Events []api.Event // of all replicas, oldest first
}

// loadReplay returns nil if the run has not saved the output.
func loadReplay(dir string) (*Replay, error) {
	file, err := os.Open(filepath.Join(dir, history.ReplayFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	r := new(Replay)
	for lines := json.NewDecoder(file); lines.More(); {
		var e api.Event
		if err := lines.Decode(&e); err != nil {
			return nil, fmt.Errorf("%s: %w", file.Name(), err)
		}
		r.Events = append(r.Events, e)
	}
	return r, nil
}

// A vantage is an application as the clients of one replica see it.
type vantage struct{ replica, app string }

// A replayedOutage is a period for which replay shows an application as unavailable.
type replayedOutage struct {
	span
	isFlapping bool
}

// outages returns the outages that each replica has recorded. Those without an end last until the given time.
func (r *Replay) outages(end time.Time) map[vantage][]replayedOutage {
	type condition struct {
		vantage
		alias string
	}
	all, open := map[vantage][]replayedOutage{}, map[condition]api.Event{}
	finish := func(c condition, t time.Time) {
		if begin, isOpen := open[c]; isOpen {
			all[c.vantage] = append(all[c.vantage], replayedOutage{span{begin.Time, t}, begin.Flapping})
			delete(open, c)
		}
	}
	for _, e := range r.Events {
		c := condition{vantage{e.Replica, e.Context}, e.Alias}
		switch e.Op {
		case observation.Unavailable:
			finish(c, e.Time)
			open[c] = e
		case observation.Available:
			finish(c, e.Time)
		case observation.Start, observation.Shutdown: // a gap alone ends nothing, because the replica may only have been paused
			for other := range open {
				if other.replica == e.Replica {
					finish(other, e.Time)
				}
			}
		}
	}
	for c := range open {
		finish(c, end)
	}
	return all
}

// A steadyPeriod is a time in which the replica served all new sessions of an application, or no request at all.
type steadyPeriod struct {
	span
	vantage
	isOutage bool
}

// steadyPeriods returns what the clients saw for longer than the detection delay, by its start. A request counts
// at the time of its response, because it can have waited for a worker throughout an outage.
func (f *analysis) steadyPeriods() (list []steadyPeriod) {
	current := map[vantage]steadyPeriod{}
	for _, o := range slices.SortedStableFunc(f.operationsOf(history.Request), func(a, b *history.Operation) int { return a.Ended.Compare(b.Ended) }) {
		isOutage := o.Outcome == history.Refused && o.Worker == "" && strings.HasPrefix(o.Note, "50")
		if !isOutage && o.Worker == "" && o.Outcome != history.Refused {
			continue // there was no response
		}
		v := vantage{o.Via, f.applicationOf(o)}
		p, exists := current[v]
		// A drained application still serves its sessions, so only a new one shows that it is available.
		isServed := o.Outcome == history.OK && o.Session == ""
		switch {
		case exists && !p.isOutage && o.Outcome == history.OK && !isServed:
			continue
		case exists && (isOutage || isServed) && p.isOutage == isOutage && o.Ended.Sub(p.to) <= maxRequestGap:
			p.to = o.Ended
			current[v] = p
			continue
		case exists:
			list = append(list, p)
			delete(current, v)
		}
		if isOutage || isServed {
			current[v] = steadyPeriod{span{o.Ended, o.Ended}, v, isOutage}
		}
	}
	list = slices.DeleteFunc(slices.AppendSeq(list, maps.Values(current)), func(p steadyPeriod) bool { return p.length() <= observation.DetectionDelay })
	slices.SortFunc(list, func(a, b steadyPeriod) int { return a.from.Compare(b.from) })
	return list
}

// mayLackObservations reports whether a fault can have lost or misdated what a replica observed in a period.
func (f *analysis) mayLackObservations(replica string, s span) bool {
	for o := range f.operationsOf(history.Identity) {
		if o.Who == replica && o.What != "" && o.Began.After(s.from) {
			return true
		}
	}
	for o := range f.operationsOf(history.Fault) {
		switch {
		case o.What == "clock-jumps" && o.Who == replica: // its records can have any time of the run
			return true
		case o.What == "power-cut" && o.Ended.After(s.from): // observations are not synced
			return true
		case strings.HasPrefix(o.What, "disk-") && strings.Contains(o.Who, replica) && (spans{spanOf(o)}).overlaps(s):
			return true
		}
	}
	return false
}

// checkOutages verifies that replay and the clients of a replica never disagree about an outage for longer than
// the detection delay.
func checkOutages(f *analysis) Verdict {
	if f.Replay == nil {
		return newVerdict(0, "steady periods", nil).orLeftOut("the replicas recorded no observations")
	}
	periods := slices.DeleteFunc(f.steadyPeriods(), func(p steadyPeriod) bool { return f.mayLackObservations(p.replica, p.span) })
	var end time.Time
	for _, p := range periods {
		end = later(end, p.to)
	}
	replayed, findings, outages := f.Replay.outages(end), f.newFindings(), 0
	var longest time.Duration
	for _, p := range periods {
		text := "replay shows an outage of %s on %s from %s for %s, while its clients were served"
		if p.isOutage {
			outages++
			text = "replay shows no outage of %s on %s from %s for %s, while all requests of its clients failed"
		}
		for _, s := range p.disagreements(replayed[p.vantage]) {
			longest = max(longest, s.length())
			if s.length() > observation.DetectionDelay {
				findings.add(&history.Operation{Began: s.from, Ended: s.to}, 0, text, p.app, p.replica, s.from.Format("15:04:05.000"), s.length().Round(time.Second))
			}
		}
	}
	what := fmt.Sprintf("steady periods with %d outages; replay differed for at most %s", outages, longest.Round(100*time.Millisecond))
	return findings.verdict(len(periods), what).orLeftOut("no period was steady for long enough")
}

// disagreements returns the parts of p that contradict the outages that replay shows.
func (p steadyPeriod) disagreements(replayed []replayedOutage) spans {
	var shown []span
	for _, r := range replayed {
		if r.isFlapping && !p.isOutage {
			r.from = later(r.from, p.from.Add(flappingDelay))
		}
		common := span{later(r.from, p.from), earlier(r.to, p.to)}
		if common.length() > 0 {
			shown = append(shown, common)
		}
	}
	if p.isOutage {
		return union(append(shown, span{p.from, p.from}, span{p.to, p.to})).gaps()
	}
	return union(shown)
}
