package proxy

import (
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/route"
)

// A searchMemory records how far the searches for recently missing files have come in their list of lenders. The next
// search for a file continues there, so a few searches reach every lender, and a file that none has costs nothing more
// for a while. The size is fixed: a file displaces another one with the same slot.
type searchMemory struct {
	mu    sync.Mutex
	slots [1024]searchProgress

	lent [1024]loan
}

// A loan records when a file was last lent.
type loan struct {
	file atomic.Uint64 // its fileKey
	at   atomic.Int64  // in Unix ns
}

type searchProgress struct {
	key      uint64
	position int
	at       time.Time
}

var searchSeed = maphash.MakeSeed()

// fileKey identifies the requested file. It ignores the query, which is often different in each request.
func (x *exchange) fileKey() uint64 {
	return maphash.Comparable(searchSeed, [...]string{x.facts.Host(), x.facts.Path.Match})
}

// searchKey identifies a file together with its lenders, so that the searches start again when those change.
func searchKey(file, lenders uint64) uint64 {
	return maphash.Comparable(searchSeed, [...]uint64{file, lenders})
}

func (m *searchMemory) noteLent(file uint64, now int64) {
	l := &m.lent[file%uint64(len(m.lent))]
	l.file.Store(file)
	l.at.Store(now)
}

// wasLentSince reports whether some worker has lacked a file that another had, at or after a time in Unix ns.
func (m *searchMemory) wasLentSince(file uint64, since int64) bool {
	l := &m.lent[file%uint64(len(m.lent))]
	return l.at.Load() >= since && l.file.Load() == file
}

// positionOf returns the index of the lender with which a search begins, or their count if all have just lacked the file.
func (m *searchMemory) positionOf(key uint64, count int, now time.Time) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := &m.slots[key%uint64(len(m.slots))]
	isOutdated := p.position >= count && now.Sub(p.at) >= route.SearchPeriod
	if p.key != key || isOutdated {
		return 0
	}
	return p.position
}

func (m *searchMemory) remember(key uint64, position int, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.slots[key%uint64(len(m.slots))] = searchProgress{key, position, now}
}
