package proxy

import (
	"hash/maphash"
	"sync"
	"time"

	"github.com/quorate/quorate/proxy/route"
)

// A searchMemory records how far the searches for recently missing files have come in their list of lenders. The next
// search for a file continues there, so a few searches reach every lender, and a file that none has costs nothing more
// for a while. The size is fixed: a file displaces another one with the same slot.
type searchMemory struct {
	mu    sync.Mutex
	slots [1024]searchProgress
}

type searchProgress struct {
	key      uint64
	position int
	at       time.Time
}

var searchSeed = maphash.MakeSeed()

// searchKey identifies a file together with its lenders, so that the searches start again when those change. It
// ignores the query, which is often different in each request.
func searchKey(host, path string, lenders uint64) uint64 {
	return maphash.Comparable(searchSeed, [...]uint64{maphash.String(searchSeed, host), maphash.String(searchSeed, path), lenders})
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
