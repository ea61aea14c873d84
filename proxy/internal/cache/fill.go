package cache

import (
	"bytes"
	"strings"
	"time"

	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/internal/memstore"
)

// A fill collects the body of a response that can be stored.
type fill struct {
	isFilling bool
	entry     *Entry
	keys      keys
	length    int64  // or -1 if it is unknown
	sessionID string // if the body contains this text, it is personal; "" for a file
	isGzipped bool   // by the worker
	content   []byte
	reserved  int64 // the memory of content
}

// keys say where a response is stored.
type keys struct {
	base  memstore.Key // holds the entry, or the directory if there are names
	names []string
	entry memstore.Key
}

func (v *Visit) keysFor(r *Request, names []string) keys {
	v.key = appendVariant(v.key[:v.baseLength], r, names, v.policy)
	k := keys{names: names, entry: v.storeKey(v.slot).Clone()}
	k.base = k.entry
	k.base.Path = k.entry.Path[:v.baseLength]
	return k
}

func (v *Visit) beginFill(r *Request, response *Response, now time.Time) {
	f := v.fetch
	e, names, objection := v.newEntry(r, response, now)
	v.releaseEntry()
	sessionID := ";" + v.policy.PathParam + "="
	location, _ := response.first("Location")
	switch {
	case objection.reason != NoReason:
	case !response.IsFramed:
		objection.reason = unframed
	case response.Length > compress.MaxStored:
		objection.reason = tooLarge
	case strings.Contains(location, sessionID):
		objection = because(sessionInBody, sessionID)
	}
	if objection.reason != NoReason {
		v.refuse(objection)
		return
	}
	f.fill = fill{isFilling: true, entry: e, keys: v.keysFor(r, names), length: response.Length}
	if !isFile(r, response.Headers) { // a library can mention the parameter
		coding, _ := response.first("Content-Encoding")
		f.sessionID = sessionID
		f.isGzipped = mentions(coding, "gzip")
	}
	if response.Length > 0 {
		v.reserve(response.Length)
	}
}

// IsFilling reports whether the cache collects the body of the worker's response. It returns false for nil.
func (v *Visit) IsFilling() bool { return v != nil && v.fetch != nil && v.fetch.isFilling }

// reserve makes room for a body of the given size, or ends the fill. It reports whether the fill continues.
func (v *Visit) reserve(size int64) bool {
	f, store := v.fetch, v.cache.store
	more := size - f.reserved
	isCrowded := size > maxSmallBody && store.Pinned()+more > store.Limit()/2
	if isCrowded || !store.Reserve(more) {
		v.refuse(verdict{reason: noMemory})
		return false
	}
	f.reserved = size
	f.content = append(make([]byte, 0, size), f.content...)
	return true
}

const (
	minReservation = 16 << 10
	// A body above maxSmallBody stays in memory until a slow client has read it. Such bodies must leave room for the pages.
	maxSmallBody = 128 << 10
)

// Add takes the next part of the body. If it returns false, the fill has ended without that part.
func (v *Visit) Add(part []byte) bool {
	f := v.fetch
	size := int64(len(f.content) + len(part))
	if size > compress.MaxStored {
		v.refuse(verdict{reason: tooLarge})
		return false
	}
	if size > f.reserved && !v.reserve(min(max(2*size, minReservation), compress.MaxStored)) {
		return false
	}
	f.content = append(f.content, part...)
	return true
}

// Received returns the parts that Add has taken. They stay valid until DiscardBody.
func (v *Visit) Received() []byte { return v.fetch.content }

// DiscardBody frees the memory of a fill that has ended without Store.
func (v *Visit) DiscardBody() {
	if f := v.fetch; f != nil {
		v.cache.store.Free(f.reserved)
		v.fetch = nil
	}
}

// Store ends a fill after the last part of the body. It reports whether the response can be shared, in which case
// Response returns it.
func (v *Visit) Store(hasTrailers bool) bool {
	f := v.fetch
	switch {
	case hasTrailers:
		v.refuse(verdict{reason: stream})
	case f.length >= 0 && f.length != int64(len(f.content)):
		v.Abandon()
	case f.hasSessionID():
		v.refuse(because(sessionInBody, f.sessionID))
	default:
		if cap(f.content) > len(f.content) {
			f.content = bytes.Clone(f.content)
		}
		f.entry.body = compress.NewShared(f.content)
		v.DiscardBody()
		v.keep(f.entry, f.keys)
		return true
	}
	return false
}

// hasSessionID reports whether the links of the complete body carry a session.
func (f *fill) hasSessionID() bool {
	text := f.content
	if f.isGzipped {
		text = compress.Gunzip(text)
	}
	return f.sessionID != "" && bytes.Contains(text, []byte(f.sessionID))
}

// keep stores an entry, makes it that of the visit, and wakes the requests that wait for it.
func (v *Visit) keep(e *Entry, k keys) {
	store := v.cache.store
	e.recent = v.newRecent(k.entry)
	if k.names != nil {
		store.Put(k.base, &directory{vary: k.names}, 0)
	}
	item := store.PutAndGet(k.entry, e, e.size())
	v.releaseEntry()
	v.item, v.entry = item, e
	v.verdict = verdict{}
	if item == nil {
		v.verdict.reason = noMemory
	}
	v.cache.remember(e.recent)
	v.leaveFlight(item != nil)
}

// refuse ends the fetch of a response that must not be stored. It also deletes the earlier response, and spares the
// next requests the wait.
func (v *Visit) refuse(objection verdict) {
	v.cache.store.Delete(v.storeKey(v.slot))
	v.noteRefusal(objection)
	v.giveUp(objection)
}

func (v *Visit) noteRefusal(objection verdict) {
	v.key = v.key[:v.baseLength]
	key := v.storeKey(v.slot)
	v.cache.store.Put(key, &directory{refusal: objection, refused: time.Now()}, 0)
	v.cache.remember(v.newRecent(key.Clone()))
}

// RefuseIfFilling ends the fill of a body that exceeds its length.
func (v *Visit) RefuseIfFilling() {
	if v.IsFilling() {
		v.refuse(verdict{reason: incomplete})
	}
}

// RefuseIfPrivate ends a fill if the rules have made the response private. The argument holds the client's headers.
func (v *Visit) RefuseIfPrivate(h Headers) {
	if forbidsSharing(h) != "" {
		v.refuse(verdict{reason: forbiddenByRule})
	}
}

// giveUp ends a fetch without a conclusion about the next response.
func (v *Visit) giveUp(objection verdict) {
	v.verdict = objection
	v.hasGivenUp = true
	v.leaveFlight(false)
	if v.fetch != nil {
		v.fetch.isFilling = false
	}
}

// Abandon ends any wait or fill, and releases the requests that wait for this one.
func (v *Visit) Abandon() {
	v.leaveFlight(false)
	if v.IsFilling() {
		v.giveUp(verdict{reason: incomplete})
	}
}

// NoteSearch is called when other workers are searched for the request's file. Their responses are not stored.
func (v *Visit) NoteSearch() {
	if v.fetch != nil {
		v.giveUp(verdict{reason: lent})
		v.DiscardBody()
	}
}
