package route

import (
	"sync/atomic"
	"time"
)

// A fileHistory holds what this replica has seen of one run of an application on a worker, as far as the lending of
// files depends on it. Concurrent updates can overwrite each other, which only loses a count. Times are in Unix ns.
type fileHistory struct {
	started     atomic.Int64 // when the run began; 0 if that was before this replica knew the worker
	lastVisitor atomic.Int64 // when the worker last got a new session that was not a tester's
	supplier    atomic.Int64 // 1 + the Number of the worker that last lent a file to this one, or 0

	// borrowed has one byte for each FileKind: how many such files the worker has borrowed since it served one itself.
	borrowed atomic.Uint64

	// Images are often data, such as avatars, so that there is no end to the missing ones. They must not use
	// up the searches for scripts.
	fruitlessForImages, fruitlessForOthers periodCount
}

// beginRun forgets the previous run, whose version can have been another one. A worker that is new to this replica
// can have started long ago, so only its registration tells when.
func (h *fileHistory) beginRun(isKnownWorker bool) {
	if isKnownWorker {
		h.started.Store(time.Now().UnixNano())
	}
	h.lastVisitor.Store(0)
	h.supplier.Store(0)
	h.borrowed.Store(0)
}

// NoteVisitor records that the version of d.Node is public, if the request shows that.
func (d *Decision) NoteVisitor(f *Request) {
	if !d.hasSession && f.Now-d.Context.files.lastVisitor.Load() > int64(time.Second) && !d.isTester(f) {
		d.Context.files.lastVisitor.Store(f.Now)
	}
}

// excusedLoans is how many files of one kind a worker can borrow in a row before that counts against its version.
// A version whose files only have other names serves one of its own long before.
const excusedLoans = 50

func (h *fileHistory) borrowedInARow(kind FileKind) uint8 {
	return uint8(h.borrowed.Load() >> (8 * kind))
}

// NoteLoan records that another worker has supplied a file that c lacks.
func (c *Context) NoteLoan(kind FileKind, lender *Node) {
	c.files.supplier.Store(lender.Number + 1)
	if old := c.files.borrowed.Load(); uint8(old>>(8*kind)) < excusedLoans {
		c.files.borrowed.Store(old + 1<<(8*kind))
	}
}

// HasBorrowed reports whether NoteOwnFile can have an effect.
func (c *Context) HasBorrowed() bool { return c.files.borrowed.Load() != 0 }

// NoteOwnFile records that the worker has served a file itself.
func (c *Context) NoteOwnFile(kind FileKind) {
	if c.files.borrowedInARow(kind) > 0 {
		c.files.borrowed.And(^(0xff << (8 * kind)))
	}
}

// LacksAllFiles reports whether the worker's version seems to have no files of a kind, although another version has.
func (c *Context) LacksAllFiles(kind FileKind) bool {
	return c.files.borrowedInARow(kind) >= excusedLoans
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

// LendersAllowed returns how many workers may be asked for a file that c lacks.
func (c *Context) LendersAllowed(kind FileKind, now int64) int {
	switch {
	case c.files.fruitless(kind).at(now) < maxFruitless:
		return MaxLenders
	case kind == Image:
		return 0
	}
	return maxLendersAfterMany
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
