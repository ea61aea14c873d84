package check

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

func requests(f *facts) Verdict {
	if !f.finished {
		return unfinished()
	}
	looked, findings := f.failed(func(*history.Operation) bool { return true })
	return findings.verdict(looked, "requests to running replicas")
}

// leaderless is requests for the time in which no replica led.
func leaderless(f *facts) Verdict {
	if !f.finished {
		return unfinished()
	}
	var led []span
	for i := range f.Operations {
		if o := &f.Operations[i]; o.Kind == history.Leader {
			led = append(led, during(o))
		}
	}
	without := union(led).gaps()
	looked, findings := f.failed(func(o *history.Operation) bool { return without.touch(span{o.Began, o.Began}) })
	v := findings.verdict(looked, "requests while there was no leader")
	switch {
	case led == nil:
		return v.unless("leadership was not recorded")
	case !slices.ContainsFunc(without, func(s span) bool { return s.to.Sub(s.from) >= heartbeat }):
		return v.unless("there was always a leader, except during brief leadership transfers")
	}
	return v
}

// failed returns the requests that had no good answer and no excuse, of those that want selects.
func (f *facts) failed(want func(*history.Operation) bool) (looked int, findings *findings) {
	findings = f.findings()
	for i := range f.Operations {
		o := &f.Operations[i]
		if o.Kind != history.Request || !want(o) || f.excused(o) {
			continue
		}
		looked++
		if o.Outcome != history.OK {
			findings.add(o, probed, "%s", o)
		}
	}
	return looked, findings
}

// excused says whether a request may fail.
func (f *facts) excused(o *history.Operation) bool {
	now := f.needed(o)
	if o.Outcome == history.GaveUp || f.trouble.between(o.Via, o.Who, history.Users).touch(now) {
		return true
	}
	app := f.application(o)
	workers, usable, broken := f.apps[app], 0, 0
	for worker, all := range workers {
		if f.trouble.between(o.Via, worker, history.Workers).touch(now) {
			broken++
		} else if s := all.during(f.moments, o.Via, now); s != nil && s.takes == "ENABLED" && !f.alone(o, worker, app) {
			usable++
		}
	}
	switch {
	case usable == 0:
		return true // nobody certainly served the application
	case broken == 0:
		return false
	case isPost(o) || o.Outcome == history.Unknown:
		// The worker may have got the request, or sent a part of the answer, before it was killed or cut
		// off. Then nobody may send it again.
		return true
	}
	return broken > 1 // the one more try may have gone to the other one
}

// readable is how long a replica that is asked to end waits until users have read its answers.
const readable = 5 * time.Second

// needed is the time in which nothing may be broken for a request. A replica that is asked to end first
// answers the requests that it has, so for those its end is no excuse.
func (f *facts) needed(o *history.Operation) span {
	now := during(o)
	for _, stop := range f.trouble.stops[o.Via] {
		had := slices.ContainsFunc(f.arrivals[o.ID], func(a *history.Operation) bool { return a.Began.Before(stop) })
		if had && stop.Before(o.Ended) && o.Ended.Before(stop.Add(readable)) {
			now.to = stop.Add(-1)
		}
	}
	return now
}

// Excuse returns a function that says whether a message or a request may fail, because nobody could
// answer it: its replica did not run or was cut off, or no worker certainly served the application.
func (r *Run) Excuse() func(*history.Operation) bool {
	f := study(r)
	return func(o *history.Operation) bool {
		if o.Kind == history.Message {
			return f.trouble.between(o.Via, o.Who, history.Workers).touch(during(o))
		}
		return f.excused(o)
	}
}

func isPost(o *history.Operation) bool { return strings.HasPrefix(o.What, "POST ") }
