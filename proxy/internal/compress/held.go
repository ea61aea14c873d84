package compress

import (
	"bytes"
	"math/rand/v2"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/quorate/quorate/proxy/internal/memstore"
)

const (
	// A body is held back until its source pauses for maxPause, and for at most maxHold in all.
	maxPause = 250 * time.Millisecond
	maxHold  = time.Second

	// With the default level, gzip takes about 2% of a core for newBytesPerSecond. With more, a flood of distinct
	// files would delay the slowest 1% of other requests. The burst covers the files of a deployment.
	newBytesPerSecond = 1 << 20
	newBytesBurst     = 4 * MaxStored
)

// A heldBody is a body that is held back until it is complete. While its bytes equal those of a stored body of its path,
// they are only compared, and the client then gets a stored form. Headers such as ETag are never trusted, because a
// worker can send each user's own bytes under one tag. After a difference, the body is copied, and compressed at its end.
type heldBody struct {
	c      *Compressor
	key    memstore.Key
	length int64          // or -1 if it is unknown
	item   *memstore.Item // the stored bodies of the path, or nil
	began  time.Time      // of the first wait for the source

	content  []byte // what has arrived: the start of candidate, or else a copy
	reserved int64  // the memory for that copy

	candidate *storedBody
}

// hold returns a heldBody, which the caller must close, or nil if a budget does not allow that.
func (c *Compressor) hold(key memstore.Key, length int64) *heldBody {
	h := &heldBody{c: c, key: key, length: length, item: c.store.Get(key)}
	if !h.add(nil) {
		h.close()
		return nil
	}
	return h
}

func (h *heldBody) close() {
	h.item.Release()
	h.c.store.Free(h.reserved)
}

// add takes the next part of the body, and reports whether the budgets have allowed that.
func (h *heldBody) add(part []byte) bool {
	size := len(h.content) + len(part)
	if h.reserved == 0 && h.findCandidate(part) {
		h.content = h.candidate.identity[:size]
		return true
	}
	if !h.reserve(size) {
		return false
	}
	h.content = append(h.content, part...)
	return true
}

// findCandidate reports whether a stored body begins with the content and the next part, and makes it the candidate.
func (h *heldBody) findCandidate(part []byte) bool {
	continues := func(b *storedBody) bool { return bytes.HasPrefix(b.identity[len(h.content):], part) }
	if h.candidate != nil && continues(h.candidate) {
		return true
	}
	for _, b := range bodiesIn(h.item).list {
		hasLength := h.length < 0 || h.length == int64(len(b.identity))
		if b != h.candidate && hasLength && bytes.HasPrefix(b.identity, h.content) && continues(b) {
			h.candidate = b
			return true
		}
	}
	return false
}

// reserve makes the content a copy with room for the given size, and reports whether the budgets have allowed that.
func (h *heldBody) reserve(size int) bool {
	if h.reserved > 0 && int64(size) <= h.reserved {
		return true
	}
	room := h.length
	if room < int64(size) {
		room = min(max(2*int64(size), maxWrite), MaxStored)
	}
	more := room - h.reserved
	if size > MaxStored || !h.mayCompress() || !h.c.store.Reserve(more) {
		return false
	}
	h.content = append(make([]byte, 0, room), h.content...)
	h.reserved = room
	return true
}

// mayCompress reports whether the path and the CPU budget allow the compression of a further body.
func (h *heldBody) mayCompress() bool {
	return !bodiesIn(h.item).seen.varies() && h.c.newBytes.Tokens() > 0
}

// giveUp is called if the body is passed on before its end. If that keeps happening, the path's bodies are no longer copied.
func (h *heldBody) giveUp() {
	if h.reserved > 0 {
		h.sightings().note(rand.Uint64())
	}
}

// sightings returns those of the path, and stores them if they are new.
func (h *heldBody) sightings() *sightings {
	seen := bodiesIn(h.item).seen
	if seen == nil {
		seen = new(sightings)
		h.c.store.Put(h.key, &pathBodies{seen: seen}, 0)
	}
	return seen
}

// dueAt returns when the body must be passed on, if its source pauses now.
func (h *heldBody) dueAt() time.Time {
	now := time.Now()
	if h.began.IsZero() {
		h.began = now
	}
	return HoldUntil(h.began, now)
}

// HoldUntil returns when a body that has been held back since began must be passed on, if its source pauses now.
func HoldUntil(began, now time.Time) time.Time { return now.Add(min(maxPause, maxHold-now.Sub(began))) }

// finish returns the form of the complete body for a client. It is valid until close.
func (h *heldBody) finish(accepted *Accepted) (Coding, []byte) {
	if h.reserved > 0 { // another request can have stored the body meanwhile
		h.item.Release()
		h.item = h.c.store.Get(h.key)
	}
	b := bodiesIn(h.item).find(h.content)
	isNew := b == nil
	switch {
	case !isNew:
		h.c.Counts.Reused.Add(1)
		if accepted.takes(Brotli) {
			h.c.requestBrotli(h.key, b)
		}
	case h.mayCompress() && h.reserve(len(h.content)):
		b = h.compress()
	default:
		h.c.Counts.Skipped.Add(1)
		return Identity, h.content
	}
	coding, form := b.formFor(accepted)
	if unused := h.reserved - int64(cap(form)); unused > 0 { // a slow client keeps only its form
		h.c.store.Free(unused)
		h.reserved -= unused
	}
	h.content = nil
	if isNew {
		h.storeIfRepeated(b)
	}
	return coding, form
}

func (h *heldBody) compress() *storedBody {
	h.c.newBytes.ReserveN(time.Now(), len(h.content)) // the budget can go into debt, so that small bodies cannot starve a large body
	return h.c.withGzip(h.content)
}

func (h *heldBody) storeIfRepeated(b *storedBody) {
	present := pathBodies{list: bodiesIn(h.item).list, seen: h.sightings()}
	if !present.seen.note(xxhash.Sum64(b.identity)) {
		return
	}
	if cap(b.identity) > len(b.identity) {
		b.identity = bytes.Clone(b.identity)
	}
	next, size := present.with(b, int(h.c.store.Limit()/8))
	h.c.store.Put(h.key, next, size)
}
