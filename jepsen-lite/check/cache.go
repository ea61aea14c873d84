package check

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// checkCache verifies the responses to the requests for cached pages. Neither a fault nor a slow host excuses a
// wrong one. The verdict is inconclusive unless there was a hit, and a purge that had something to remove.
func checkCache(f *analysis) Verdict {
	pages := slices.Collect(f.operationsOf(history.Page))
	if len(pages) == 0 {
		return newVerdict(0, "cached pages", nil).orLeftOut("no client requested a cached page")
	}
	slices.SortFunc(pages, func(a, b *history.Operation) int { return a.Began.Compare(b.Began) })
	purges := f.successfulPurges()

	type place struct{ replica, path string }
	stored := map[place]time.Time{} // when the response of the last hit was made
	tested := map[*history.Operation]bool{}
	var checked, hits int
	var findings []string
	for _, o := range pages {
		e := o.Edition
		if e == nil {
			continue
		}
		checked++
		if !isMeantFor(o) {
			findings = append(findings, fmt.Sprintf("%s got the response that was made for %s, request %s for %s, by %s", o, e.User, e.Request, e.Path, e.Run))
		}
		here := place{o.Via, o.What}
		last := lastPurgeBefore(o, purges)
		if last != nil && e.Made.Before(last.Began) {
			findings = append(findings, fmt.Sprintf("%s got a response from before the successful %s, made at %s by %s", o, last, e.Made.Format("15:04:05.000"), e.Run))
		}
		made, wasStored := stored[here]
		if last != nil && wasStored && made.Before(last.Began) {
			tested[last] = true
			delete(stored, here)
		}
		if o.IsHit() {
			hits++
			stored[here] = e.Made
		}
	}

	what := fmt.Sprintf("cached pages with %d hits, and %d successful purges, of which %d concerned a stored response", hits, len(purges), len(tested))
	v := newVerdict(checked, what, findings)
	switch {
	case v.Result != Held:
	case hits == 0:
		v.Result = Inconclusive
		v.Findings = []string{"no response came from the cache"}
	case len(tested) == 0:
		v.Result = Inconclusive
		v.Findings = []string{"no successful purge concerned a stored response"}
	}
	return v
}

// isMeantFor reports whether the user of a Page operation may get its response.
func isMeantFor(o *history.Operation) bool {
	if o.Edition.Path != o.What {
		return false
	}
	if !o.IsHit() { // after a failover with StickySessionRemove, the worker does not recognize the request's own user
		return true
	}
	switch path.Base(o.What) {
	case history.PublicPage:
		// Even a public page for visitors must not reach a user who has signed in, and the reverse.
		return (o.Who == history.Anonymous) == (o.Edition.User == history.Anonymous)
	case history.CookiePage:
		return false
	}
	return o.Edition.User == o.Who
}

// A purge is a successful order to purge the paths with a prefix.
type purge struct {
	order  *history.Operation
	prefix string
}

// successfulPurges returns the purges, sorted by their ends. It ignores their hosts, because the pages have only one.
func (f *analysis) successfulPurges() (all []purge) {
	for o := range f.operationsOf(history.Order) {
		url, isPurge := strings.CutPrefix(o.What, "purge ")
		if isPurge && o.Outcome == history.OK {
			_, rest, _ := strings.Cut(url, "/")
			all = append(all, purge{o, "/" + rest})
		}
	}
	slices.SortFunc(all, func(a, b purge) int { return a.order.Ended.Compare(b.order.Ended) })
	return all
}

// lastPurgeBefore returns the last purge of a page that had succeeded when its request began, or nil. Purges do not
// overlap, so that one has also begun last.
func lastPurgeBefore(page *history.Operation, purges []purge) *history.Operation {
	ended, _ := slices.BinarySearchFunc(purges, page.Began, func(p purge, t time.Time) int { return p.order.Ended.Compare(t) })
	for _, p := range slices.Backward(purges[:ended]) {
		if strings.HasPrefix(page.What, p.prefix) {
			return p.order
		}
	}
	return nil
}
