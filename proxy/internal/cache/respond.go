package cache

import (
	"strconv"
	"time"

	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/internal/memstore"
)

// HasResponse reports whether the client must get Response. It returns false for nil.
func (v *Visit) HasResponse() bool { return v != nil && v.isReady }

// UseStored makes the response that Store has taken the client's.
func (v *Visit) UseStored() { v.isReady = true }

// Response returns the entry that the client gets, and the item that holds it, which can be nil.
func (v *Visit) Response() (*Entry, *memstore.Item) { return v.entry, v.item }

// IsNotModified reports whether the client has Response already.
func (v *Visit) IsNotModified(r *Request) bool { return v.isConditional && v.entry.isKnownTo(r) }

// AppendHead appends the complete HTTP/1.1 headers of Response, without Content-Length.
func (v *Visit) AppendHead(to []byte, now time.Time) []byte {
	to = append(to, v.entry.head...)
	if age := max(now.Sub(v.entry.born), 0) / time.Second; age > 0 || v.result != Miss {
		to = append(strconv.AppendInt(append(to, "Age: "...), int64(age), 10), "\r\n"...)
	}
	return append(to, "\r\n"...)
}

// minBrotliLifetime is how long an entry must stay fresh for its Brotli form to be worth the CPU time.
const minBrotliLifetime = time.Minute

// Lasts reports whether the entry is worth a better compression than gzip.
func (e *Entry) Lasts(now time.Time) bool { return e.expires.Sub(now) >= minBrotliLifetime }

var _ compress.Holder = (*Entry)(nil)
