package compress

import (
	"bytes"
	"context"
	"math/bits"
	"slices"
	"time"

	"github.com/andybalholm/brotli"

	"github.com/quorate/quorate/internal/pace"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/proxy/internal/memstore"
)

const (
	maxBrotliJobs = 1024
	brotliRest    = 9 // after a job, Run rests this many times as long, so it takes at most a tenth of a core
)

// requestBrotli asks Run to add the Brotli form to a stored body. If the queue is full, a later request asks again.
func (c *Compressor) requestBrotli(key memstore.Key, b *storedBody) {
	if b.gzip == nil || b.wantsBrotli.Load() || b.wantsBrotli.Swap(true) {
		return
	}
	select {
	case c.brotliJobs <- key.Clone():
	default:
		b.wantsBrotli.Store(false)
	}
}

// Run adds the Brotli form to the stored bodies that clients ask for, one at a time, until ctx is done.
func (c *Compressor) Run(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case key := <-c.brotliJobs:
			began := time.Now()
			c.addBrotli(ctx, key)
			_ = syncutil.Sleep(ctx, brotliRest*time.Since(began)) // the loop checks ctx
		}
	}
}

func (c *Compressor) addBrotli(ctx context.Context, key memstore.Key) {
	item := c.store.Get(key)
	defer item.Release()
	for _, b := range bodiesIn(item).list {
		if !b.wantsBrotli.Load() || b.brotli.Load() != nil {
			continue
		}
		if form := encodeBrotli(ctx, b.identity); form != nil && len(form) < len(b.gzip) {
			b.brotli.Store(&form)
		}
	}
}

// encodeBrotli returns the Brotli form of a body, or nil if ctx is done. Writing to a bytes.Buffer cannot fail.
func encodeBrotli(ctx context.Context, body []byte) []byte {
	// Quality 10 takes six times as long as 9, and saves another 7%. The encoder's memory grows with its window.
	options := brotli.WriterOptions{Quality: 10, LGWin: max(16, bits.Len(uint(len(body))))}
	if len(body) > 1<<20 {
		options.Quality = 9
	}
	var out bytes.Buffer
	w := brotli.NewWriterOptions(&out, options)
	for block := range slices.Chunk(body, BlockSize) {
		if ctx.Err() != nil {
			return nil
		}
		w.Write(block)
		pace.Yield()
	}
	w.Close()
	return bytes.Clone(out.Bytes())
}
