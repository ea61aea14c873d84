package loadgen

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// maxWait is generous, because a busy host is slow.
const maxWait = time.Minute

// WaitUntil waits until the records satisfy a condition. It ends the test after a minute, or if a
// request has failed the test.
func (l *Load) WaitUntil(what string, holds func(Records) bool) {
	l.t.Helper()
	began := time.Now()
	for poll := time.Tick(20 * time.Millisecond); ; <-poll {
		records := l.Records()
		switch {
		case l.unexpected.Load() > 0:
			l.t.Fatalf("no longer waiting for %s: %s", what, l.Records())
		case holds(records):
			return
		case time.Since(began) > maxWait:
			l.t.Fatalf("timed out waiting for %s: %s", what, records)
		}
	}
}

// WaitMore waits until n more requests match.
func (l *Load) WaitMore(n int, what string, matches func(Record) bool) {
	l.t.Helper()
	before := len(l.Records())
	l.WaitUntil(fmt.Sprint(n, " ", what), func(all Records) bool { return len(all[before:].Where(matches)) >= n })
}

// WaitRequests waits until n more requests have ended, apart from excused ones.
func (l *Load) WaitRequests(n int) {
	l.t.Helper()
	l.WaitMore(n, "requests", func(r Record) bool { return r.Excuse == "" })
}

// WaitUsed waits until a worker has served ten more requests.
func (l *Load) WaitUsed(worker string) {
	l.t.Helper()
	l.WaitMore(10, "responses from "+worker, func(r Record) bool { return r.IsServed() && r.Worker == worker })
}

// WaitSession is like WaitUsed, and also waits until the worker has served a client's latest Counted
// request.
func (l *Load) WaitSession(worker string) {
	l.t.Helper()
	l.WaitUsed(worker)
	l.WaitUntil("a session on "+worker, func(all Records) bool {
		owners := map[int]string{}
		for _, r := range all {
			if r.IsServed() && r.Request.Counted {
				owners[r.Client] = r.Worker
			}
		}
		return slices.Contains(slices.Collect(maps.Values(owners)), worker)
	})
}
