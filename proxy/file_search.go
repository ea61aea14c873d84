package proxy

import (
	"net/http"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/internal/parking"
	"github.com/quorate/quorate/proxy/route"
)

// A fileSearch asks other workers for a script, style sheet, font or image that the request's own worker lacks,
// because the page can be from another version. If none supplies it, the request is routed once more, and the client
// gets that response. See docs/decisions/0093-missing-files.md.
type fileSearch struct {
	borrower route.Decision // the decision for the worker that lacks the file
	kind     route.FileKind
	key      uint64 // see searchMemory

	isExcused bool // the borrower's 404 does not count against its version

	current  route.Lenders // as they were when the last one was selected
	supplier *route.Node   // the lender to ask first, or nil
	lenders  []*route.Node // all lenders, in order
	position int           // of the next one to ask
	asked    []*route.Node // includes the borrower
	left     int           // how many more may be asked

	hasSkipped bool // a lender could not take the request, so it may have the file

	deadline        time.Time // for the response headers of all lenders together
	requestDeadline time.Time // timing.deadline, which the other replaces during the wait for a lender
	isOver          bool
}

// maxSearchTime limits the delay that lenders can add to a request.
const maxSearchTime = 2 * time.Second

// beginSearch is called after the worker of d has responded with 404. It reports whether there is a lender to ask.
func (s *dispatch) beginSearch(d *route.Decision, kind route.FileKind) bool {
	x := s.x
	now := time.Now()
	lenders := x.p.table.Load().LendersFor(&x.facts, d)
	limit := lenders.Allowed(kind)
	if limit == 0 {
		return false
	}
	count, fingerprint := lenders.Fingerprint()
	key := searchKey(x.fileKey(), fingerprint)
	position := x.p.searches.positionOf(key, count, now)
	if position >= count {
		return false
	}
	order := lenders.InOrder()
	isOther := func(n *route.Node) bool { return n != d.Node }
	if !slices.ContainsFunc(order[min(position, len(order)):], isOther) {
		x.p.searches.remember(key, count, now)
		return false
	}
	x.caching.noteSearch(x)
	s.search = &fileSearch{borrower: *d, kind: kind, key: key, isExcused: d.ExcusesMissingFile(kind),
		supplier: lenders.LastSupplier(), lenders: order, position: position, asked: []*route.Node{d.Node}, left: limit,
		deadline: parking.Earliest(now.Add(maxSearchTime), x.timing.deadline), requestDeadline: x.timing.deadline}
	return true
}

// nextLender returns the next worker to ask, or nil.
func (f *fileSearch) nextLender() *route.Node {
	if f.supplier != nil && !slices.Contains(f.asked, f.supplier) {
		return f.supplier
	}
	for f.position < len(f.lenders) && slices.Contains(f.asked, f.lenders[f.position]) {
		f.position++
	}
	if f.position == len(f.lenders) {
		return nil
	}
	return f.lenders[f.position]
}

// selectLender is the counterpart of selectWorker during a search. It ends the search if no lender is left.
func (s *dispatch) selectLender(d *route.Decision) bool {
	x, f := s.x, s.search
	for !f.isOver {
		n := f.nextLender()
		now := time.Now()
		if n == nil || f.left == 0 || !now.Before(f.deadline) {
			f.isOver = true
			f.borrower.Context.NoteFruitlessSearch(f.kind, now.UnixNano())
			x.p.searches.remember(f.key, f.nextStart(), now)
			x.p.stats.counts.Add(x.shard, countFilesNotFound, 1)
			break
		}
		f.asked = append(f.asked, n)
		isReserved := s.reserveLender(d, n)
		if isReserved {
			f.left--
			x.timing.deadline = f.deadline
			return true
		}
		f.hasSkipped = true
	}
	return false
}

// nextStart returns the position at which the next search begins after this one was fruitless.
func (f *fileSearch) nextStart() int {
	if f.hasSkipped && f.position == len(f.lenders) {
		return 0
	}
	return f.position
}

// reserveLender counts the request as in flight on n, if that is still a lender and has free slots. It never queues.
func (s *dispatch) reserveLender(d *route.Decision, n *route.Node) bool {
	x := s.x
	for {
		t := x.p.table.Load()
		s.search.current = t.LendersFor(&x.facts, &s.search.borrower)
		next := s.search.current.DecideFor(n)
		if next.Node == nil {
			return false
		}
		*d = next
		x.facts.IsFull = nil // otherwise takeSlots would queue the request
		hasSlots, _ := s.takeSlots(d)
		if !hasSlots {
			x.slots.release()
			return false
		}
		d.Begin()
		if x.p.table.Load() == t { // see route.Decision.Begin
			return true
		}
		d.End()
		x.slots.release()
	}
}

// isSearchOverdue reports whether the request is waiting for a lender, and must stop.
func (s *dispatch) isSearchOverdue() bool {
	return s.x.attempt.decision.ToLender && s.x.timing.expired(time.Now())
}

// acceptLoan records that the lender of d supplies the file. The body can take as long as any other.
func (s *dispatch) acceptLoan(d *route.Decision) {
	x, f := s.x, s.search
	x.timing.deadline = f.requestDeadline
	now := time.Now()
	f.current.NoteLoan(f.kind, d)
	x.p.searches.noteLent(x.fileKey(), now.UnixNano())
	if d.Node != f.supplier { // the next search for this file begins here, whichever worker lacks it
		x.p.searches.remember(f.key, f.position, now)
	}
	x.p.stats.counts.Add(x.shard, countFilesLent, 1)
}

// hidesNotFound reports whether an attempt that has ended with err got a 404 that deployments must ignore. Of a request
// with a search, they count the first 404 unless it is excused, and otherwise the second.
func (s *dispatch) hidesNotFound(err *attemptError) bool {
	switch {
	case s.search == nil:
		return false
	case err != nil:
		return err.kind == failedNoFile && s.search.isExcused
	}
	return s.x.result.status == http.StatusNotFound && !s.search.isExcused
}

// endLenderAttempt is the counterpart of endAttempt for a lender of which the client has received nothing. That is no
// failure of the lender, and needs no retry budget.
func (s *dispatch) endLenderAttempt(f *attemptError) (retry bool) {
	x := s.x
	if s.isSearchOverdue() && f.kind != failedNoFile {
		f.err = errLateLender
	}
	x.timing.deadline = s.search.requestDeadline
	x.attempt.logEnd(f)
	x.attempt.end()
	x.forgetResponse()
	x.trip.since = time.Time{} // the next worker is not to blame for this wait
	switch x.attempt.logged().Status {
	case http.StatusPreconditionFailed, http.StatusRequestedRangeNotSatisfiable:
		// The lender has the file, so this request must not make it count as missing for other clients.
		s.search.isOver = true
	}
	if f.kind == failedClientGone || x.clientGone() {
		x.result.outcome = outcome.ClientLeft
		s.writeAttemptError(&attemptError{kind: failedClientGone, err: errClientGone})
		return false
	}
	return true
}
