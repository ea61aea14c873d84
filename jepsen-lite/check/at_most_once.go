package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// checkAtMostOnce counts the arrivals of each request at the workers. Only a request with an idempotent method
// may arrive again, and only if a connection of its earlier attempt can have broken.
func checkAtMostOnce(f *analysis) Verdict {
	sent := 0
	var findings []string
	for o := range f.operationsOf(history.Request) {
		sent++
		arrivals := slices.SortedFunc(slices.Values(f.arrivals[o.ID]), func(a, b *history.Operation) int { return a.Began.Compare(b.Began) })
		var at []string
		for _, a := range arrivals {
			at = append(at, a.Who)
		}
		switch {
		case len(at) > 1 && (isPost(o) || !f.mayHaveLostConnection(o, at[:len(at)-1], arrivals[len(at)-1].Began)):
			findings = append(findings, fmt.Sprintf("%s %s reached workers %d times: %v", o, o.ID, len(at), at))
		case len(at) == 0 && isPost(o) && o.Outcome == history.OK:
			findings = append(findings, fmt.Sprintf("%s %s succeeded without reaching a worker", o, o.ID))
		}
	}
	return newVerdict(sent, "requests", findings)
}

// mayHaveLostConnection reports whether a fault can have broken the connection of a request to its replica, or
// the replica's connection to one of the workers. A frozen worker keeps its connections. The last
// arrival can follow the end of the request, because a replica needs some time to notice that a client has left.
func (f *analysis) mayHaveLostConnection(request *history.Operation, workers []string, lastArrival time.Time) bool {
	overlaps := func(fault *history.Operation) bool {
		return spans{spanOf(fault)}.overlaps(span{request.Began, lastArrival})
	}
	for down := range f.operationsOf(history.Down) {
		isOnPath := down.Who == request.Via || slices.Contains(workers, down.Who)
		if isOnPath && down.What != history.Frozen && overlaps(down) {
			return true
		}
	}
	for cut := range f.operationsOf(history.Cut) {
		cutsWorker := slices.ContainsFunc(workers, func(w string) bool { return cut.Concerns(request.Via, w, history.Workers) })
		if (cutsWorker || cut.Concerns(request.Via, request.Who, history.Users)) && overlaps(cut) {
			return true
		}
	}
	return false
}
