package compress

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/internal/memstore"
	"github.com/quorate/quorate/proxy/route"
)

// A Shared is a complete body that many responses use. It is compressed when the first of them needs that.
type Shared struct {
	body         atomic.Pointer[storedBody]
	isCompressed atomic.Bool
	compressing  sync.Mutex
}

// A Holder is the value of an item that has a Shared.
type Holder interface{ SharedBody() *Shared }

// NewShared takes a content that never changes.
func NewShared(content []byte) *Shared {
	s := new(Shared)
	s.body.Store(&storedBody{identity: content})
	return s
}

// Content returns the uncompressed body.
func (s *Shared) Content() []byte { return s.body.Load().identity }

// Size returns the memory that the body and its present forms can take.
func (s *Shared) Size() int { return s.body.Load().size() }

// A SharedPlan says how a response with a Shared may be compressed.
type SharedPlan struct {
	Plan
	Item  *memstore.Item // its value is the Holder; nil if the body is not in the store
	Lasts bool           // the body is worth a Brotli form
}

// Select returns the form of a body for a request, and makes h describe that form.
func (c *Compressor) Select(s *Shared, request route.Headers, plan SharedPlan, h *Headers) []byte {
	content := s.Content()
	if !(plan.Streams || plan.Stores()) || !c.IsSuitable(h, int64(len(content))) {
		return content
	}
	h.AddVary()
	accepted := AcceptedBy(request)
	if !accepted.takes(Gzip) && !accepted.takes(Brotli) {
		return content
	}
	if s.isCompressed.Load() {
		c.Counts.Reused.Add(1)
	} else {
		c.compressShared(s, plan)
	}
	b := s.body.Load()
	if plan.Lasts && plan.Item != nil && accepted.takes(Brotli) {
		c.requestBrotli(plan.Item.Key(), b)
	}
	coding, form := b.formFor(&accepted)
	if coding != Identity {
		h.SetCoding(coding)
		h.add("Accept-Ranges", "none") // see Writer.writeHeaders
		c.Counts.Responses[coding].Add(1)
		c.Counts.Input.Add(int64(len(content)))
		c.Counts.Output.Add(int64(len(form)))
	}
	return form
}

// compressShared adds the gzip form. What a rule compresses would cost as much without the store, so it needs no budget.
func (c *Compressor) compressShared(s *Shared, plan SharedPlan) {
	s.compressing.Lock()
	defer s.compressing.Unlock()
	if s.isCompressed.Load() {
		return
	}
	old := s.body.Load()
	if !plan.Streams {
		if c.newBytes.Tokens() <= 0 {
			c.Counts.Skipped.Add(1)
			return
		}
		c.newBytes.ReserveN(time.Now(), len(old.identity))
	}
	next := c.withGzip(old.identity)
	if plan.Item == nil || plan.Item.Grow(int64(next.size()-old.size())) {
		s.body.Store(next)
	}
	s.isCompressed.Store(true)
}
