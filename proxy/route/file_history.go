package route

import (
	"sync/atomic"
	"time"
)

// A fileHistory holds what this replica has seen of one run of an application on a worker, as far as the lending of
// files depends on it. Concurrent updates can overwrite each other, which only loses a count. Times are in Unix ns.
type fileHistory struct {
	started     atomic.Int64 // when the run began; 0 if that was before this replica knew the worker
	knownSince  atomic.Int64 // when this replica learned of the run
	lastVisitor atomic.Int64 // when the worker last got a new session that was not a tester's
	lastPage    atomic.Int64 // when it last got a visitor's request that was not for a file
	supplier    atomic.Int64 // 1 + the Number of the worker that last lent a file to this one, or 0
	lastLoan    atomic.Int64 // when that was

	// excuses has, for each FileKind, how many more than firstExcuses of the worker's 404s may still be excused.
	excuses [Image + 1]atomic.Int32
	// pages counts, for each FileKind and up to minPages, the worker's pages since its first loan or last renamed file.
	pages [Image + 1]atomic.Int32
	// lastLoanToOlder is, for each FileKind, when the worker last lent a file to a worker that had started before it.
	lastLoanToOlder [Image + 1]atomic.Int64

	// Images are often data, such as avatars, so that there is no end to the missing ones. They must not use
	// up the searches for scripts.
	fruitlessForImages, fruitlessForOthers periodCount
}

// beginRun forgets the previous run, whose version can have been another one. A worker that is new to this replica
// can have started long ago, so only its registration tells when.
func (h *fileHistory) beginRun(isKnownWorker bool) {
	now := time.Now().UnixNano()
	h.knownSince.Store(now)
	if isKnownWorker {
		h.started.Store(now)
	}
	h.lastVisitor.Store(0)
	h.lastPage.Store(0)
	h.supplier.Store(0)
	for kind := range h.excuses {
		h.excuses[kind].Store(0)
		h.pages[kind].Store(0)
		h.lastLoanToOlder[kind].Store(0)
	}
}

// NoteVisitor records that the version of d.Node is public and serves pages, as far as the request shows that.
func (d *Decision) NoteVisitor(f *Request) {
	if d.hasSession {
		return
	}
	h := &d.Context.files
	if f.Now-h.lastVisitor.Load() > int64(time.Second) && !d.isTester(f) {
		h.lastVisitor.Store(f.Now)
	}
	if f.Now-h.lastPage.Load() > int64(time.Second) && FileKindOf(f.Path.Match) == NoFile {
		h.lastPage.Store(f.Now)
	}
	if d.Context.HasBorrowed() && FileKindOf(f.Path.Match) == NoFile {
		h.countPage()
	}
}

func (h *fileHistory) countPage() {
	for kind := range h.pages {
		if h.pages[kind].Load() < minPages {
			h.pages[kind].Add(1)
		}
	}
}

// A version that lacks a file is healthy only if it has the file under another name. The evidence for that is a
// renamed file: a file that this worker has and another lacks. These are the numbers of loans of one FileKind that do
// not count against a worker's version.
const (
	firstExcuses        = 5
	excusesAfterRenamed = 50
)

// ExcusesMissingFile reports whether the judgement of a deployment must ignore that d.Node lacks a file, because the page
// probably came from another version. A session or a rollout keeps a client on one version, so there it did not.
func (d *Decision) ExcusesMissingFile(kind FileKind) bool {
	return !d.Sticky && d.assignment.trial == nil && d.Context.files.excuses[kind].Load() > -firstExcuses
}

// Only a version's own pages can bring that evidence, and round-robin can give all pages to one worker for a while,
// as it does with four workers and four requests for each page.
const (
	minPages     = 2                      // that a worker must have served before the lack of evidence means anything
	pageLoadTime = int64(3 * time.Second) // for which requests for files can belong to a page
)

// NoteLoan records that the worker of lender has supplied the file that the borrower lacks.
func (l *Lenders) NoteLoan(kind FileKind, lender *Decision) {
	h := &l.borrower.Context.files
	h.supplier.Store(lender.Node.Number + 1)
	h.lastLoan.Store(l.now)

	lenderStart := startOf(lender.Node, lender.Context)
	isExplained := !l.borrower.Sticky && (l.showPageOfOtherWorker(kind) || l.showRenamingAfter(kind, lenderStart))
	excuses := h.excuses[kind].Load()
	if excuses <= 0 && excuses > -firstExcuses { // the worker has yet to show a renamed file
		l.borrower.returnTurn() // or clients in lockstep could bring the worker only this file, and never a page
	}
	if !isExplained && excuses > -firstExcuses {
		h.excuses[kind].Add(-1)
	}

	lender.Context.NoteRenamedFile(kind)
	if lenderStart > startOf(l.borrower.Node, l.borrower.Context) {
		lender.Context.files.lastLoanToOlder[kind].Store(l.now)
	}
}

// showPageOfOtherWorker reports whether another worker has just served a page, while the borrower has had too few
// pages to show a renamed file.
func (l *Lenders) showPageOfOtherWorker(kind FileKind) bool {
	own := l.borrower.Context
	if own.files.pages[kind].Load() >= minPages {
		return false
	}
	for c := range l.all {
		if c.context != own && l.now-c.context.files.lastPage.Load() < pageLoadTime {
			return true
		}
	}
	return false
}

// renamingTime is how long one worker's renamed file speaks for the other workers of its version.
const renamingTime = int64(time.Minute)

// showRenamingAfter reports whether another worker, which has started after the given time, has recently shown a
// renamed file. One worker usually lends all files of a new version, so its other workers get no evidence.
func (l *Lenders) showRenamingAfter(kind FileKind, start int64) bool {
	own := l.borrower.Context
	since := max(own.RunKnownSince(), l.now-renamingTime)
	for c := range l.all {
		if c.context != own && c.startedAt() > start && c.context.files.lastLoanToOlder[kind].Load() > since {
			return true
		}
	}
	return false
}

// HasBorrowed reports whether another worker has supplied a file that c lacks, since c started.
func (c *Context) HasBorrowed() bool { return c.files.supplier.Load() != 0 }

// RunKnownSince returns when this replica learned of the current run of c, in Unix ns.
func (c *Context) RunKnownSince() int64 { return c.files.knownSince.Load() }

// NoteRenamedFile records that the worker has served a file that another worker lacks.
func (c *Context) NoteRenamedFile(kind FileKind) {
	c.files.excuses[kind].Store(excusesAfterRenamed - firstExcuses)
	c.files.pages[kind].Store(0)
}

// The limits on the load that missing files cause.
const (
	// SearchPeriod is how long a fruitless search counts.
	SearchPeriod = 10 * time.Second
	// MaxLenders is how many workers one search asks.
	MaxLenders = 4

	maxFruitless        = 10 // searches for one worker in a SearchPeriod, after which they are restricted
	maxLendersAfterMany = 2  // in a restricted search, unless it is for an image
)

func (h *fileHistory) fruitless(kind FileKind) *periodCount {
	if kind == Image {
		return &h.fruitlessForImages
	}
	return &h.fruitlessForOthers
}

// NoteFruitlessSearch records that no lender has supplied a file that c lacks.
func (c *Context) NoteFruitlessSearch(kind FileKind, now int64) { c.files.fruitless(kind).add(now) }

// Allowed returns how many lenders may be asked for a file. Without a sign of a deployment, the file is probably missing
// everywhere, so one fruitless search in a SearchPeriod is enough to notice a deployment that has given no sign.
func (l *Lenders) Allowed(kind FileKind) int {
	switch fruitless := l.borrower.Context.files.fruitless(kind).at(l.now); {
	case fruitless > 0 && !l.showDeployment():
		return 0
	case fruitless < maxFruitless:
		return MaxLenders
	case kind == Image:
		return 0
	}
	return maxLendersAfterMany
}

// showDeployment reports whether there is a rollout, or a worker has recently started or borrowed a file.
func (l *Lenders) showDeployment() bool {
	latest := l.borrower.Context.files.lastLoan.Load()
	for c := range l.all {
		latest = max(latest, c.startedAt())
	}
	return l.borrower.assignment.trial != nil || l.now-latest < lendingTime
}

// A periodCount counts the events of a SearchPeriod, which begins with the first of them.
type periodCount struct{ began, count atomic.Int64 }

func (p *periodCount) at(now int64) int64 {
	if now-p.began.Load() >= int64(SearchPeriod) {
		return 0
	}
	return p.count.Load()
}

func (p *periodCount) add(now int64) {
	if p.at(now) == 0 {
		p.began.Store(now)
		p.count.Store(0)
	}
	p.count.Add(1)
}
