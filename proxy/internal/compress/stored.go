package compress

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/internal/memstore"
)

const (
	// MaxStored is the size of the largest body that is compressed only once.
	MaxStored = 4 << 20

	// A path has several bodies while versions replace each other. With more than maxBodies within variationPeriod,
	// its bodies depend on the request, so that compressing them would not pay.
	maxBodies       = 4
	variationPeriod = 10 * time.Minute
)

// A storedBody is a body with its compressed forms.
type storedBody struct {
	identity    []byte
	gzip        []byte // nil if it would not be smaller
	brotli      atomic.Pointer[[]byte]
	wantsBrotli atomic.Bool
}

func (c *Compressor) withGzip(content []byte) *storedBody {
	b := &storedBody{identity: content}
	if compressed := c.gzipWhole(content); len(compressed) < len(content) {
		b.gzip = compressed
	}
	return b
}

// size includes the room for the Brotli form, which is kept only if it is smaller than the gzip form.
func (b *storedBody) size() int { return cap(b.identity) + 2*cap(b.gzip) }

// formFor returns the smallest form among those that a client likes best.
func (b *storedBody) formFor(a *Accepted) (Coding, []byte) {
	brotli := b.brotli.Load()
	switch {
	case brotli != nil && a.takes(Brotli) && a.weightOf(Brotli) >= a.weightOf(Gzip):
		return Brotli, *brotli
	case b.gzip != nil && a.takes(Gzip):
		return Gzip, b.gzip
	}
	return Identity, b.identity
}

// pathBodies is the value of an item of the kind memstore.Bodies.
type pathBodies struct {
	list []*storedBody // newest first
	seen *sightings
}

// bodiesIn returns the bodies of an item, which can be nil. The cache also stores values without a body.
func bodiesIn(item *memstore.Item) pathBodies {
	if item == nil {
		return pathBodies{}
	}
	switch value := item.Value.(type) {
	case *pathBodies:
		return *value
	case Holder:
		return pathBodies{list: []*storedBody{value.SharedBody().body.Load()}}
	}
	return pathBodies{}
}

// find returns the stored body with the given content, or nil.
func (p pathBodies) find(content []byte) *storedBody {
	for _, b := range p.list {
		if bytes.Equal(b.identity, content) {
			return b
		}
	}
	return nil
}

// with returns a value that has b, and as many of the present bodies as fit into the given size.
func (p pathBodies) with(b *storedBody, maxSize int) (next *pathBodies, size int) {
	next = &pathBodies{list: []*storedBody{b}, seen: p.seen}
	size = b.size()
	for _, older := range p.list {
		if len(next.list) < maxBodies && size+older.size() <= maxSize {
			next.list = append(next.list, older)
			size += older.size()
		}
	}
	return next, size
}

// sightings lists the last bodies of a path that were not in the store. A hash only decides what is stored, never what is sent.
type sightings struct {
	mu   sync.Mutex
	list []sighting // oldest first
}

type sighting struct {
	hash uint64
	at   time.Time
}

// note records a body, and reports whether it has come before.
func (s *sightings) note(hash uint64) (isRepeated bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.ContainsFunc(s.list, func(earlier sighting) bool { return earlier.hash == hash }) {
		return true
	}
	if len(s.list) > maxBodies {
		s.list = slices.Delete(s.list, 0, 1)
	}
	s.list = append(s.list, sighting{hash, time.Now()})
	return false
}

// varies reports whether the path has had too many bodies, including those that could not be held. It returns false for nil.
func (s *sightings) varies() bool {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.list) > maxBodies && time.Since(s.list[0].at) < variationPeriod
}
