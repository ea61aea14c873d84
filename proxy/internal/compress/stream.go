// Package compress compresses response bodies, in bounded memory and CPU time.
//
// A body that is likely to come again, such as a script, is compressed once and stored; see heldBody. Any other body
// is compressed as a Stream. An encoder needs about a megabyte, too much to keep for every slow client. A Stream
// therefore has independent blocks. It borrows an encoder only for one block, and returns it before the result is
// written to the client.
package compress

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"hash/crc32"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/time/rate"

	"github.com/quorate/quorate/internal/pace"
	"github.com/quorate/quorate/proxy/internal/memstore"
)

// BlockSize is the number of input bytes that a Stream collects before it has to compress them.
const BlockSize = 64 << 10

// Settings holds the values of traffic.compression.
type Settings struct {
	MinBytes      int64
	MediaTypes    []string // lower-case patterns, in which * matches any text
	GzipLevel     int      // 1 to 9; the default is 5
	MaxConcurrent int      // the number of responses that are compressed at the same time; 0 means unlimited
}

// A Compressor holds the encoders and buffers that all responses share.
type Compressor struct {
	Settings
	Counts              Counts
	active              atomic.Int64
	encoding            *pace.Limiter // limits the number of encoders in use
	streams, gzip, zstd sync.Pool

	store      *memstore.Store
	newBytes   *rate.Limiter     // limits the bytes that are compressed for the store
	brotliJobs chan memstore.Key // the paths that have a body which waits for Brotli
}

// New returns a Compressor. It creates encoders only when they are needed.
func New(s Settings, store *memstore.Store) *Compressor {
	c := &Compressor{
		Settings:   s,
		encoding:   pace.NewLimiter(runtime.GOMAXPROCS(0)),
		store:      store,
		newBytes:   rate.NewLimiter(newBytesPerSecond, newBytesBurst),
		brotliJobs: make(chan memstore.Key, maxBrotliJobs),
	}
	c.streams.New = func() any { return &Stream{c: c, pending: make([]byte, 0, BlockSize)} }
	c.gzip.New = func() any { return must(flate.NewWriter(nil, cmp.Or(s.GzipLevel, 5))) }
	c.zstd.New = func() any {
		return must(zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(BlockSize), zstd.WithLowerEncoderMem(true), zstd.WithZeroFrames(true)))
	}
	return c
}

func must[T any](encoder T, err error) T {
	if err != nil {
		panic("compress: invalid encoder options: " + err.Error())
	}
	return encoder
}

// A Stream compresses one body.
type Stream struct {
	c       *Compressor
	pending []byte
	out     bytes.Buffer
	started bool   // the gzip header has been written
	crc     uint32 // of the input, for the gzip trailer
	size    uint32
}

// NewStream returns a Stream, or nil if MaxConcurrent streams are in use.
func (c *Compressor) NewStream() *Stream {
	if n := c.active.Add(1); c.MaxConcurrent > 0 && n > int64(c.MaxConcurrent) {
		c.active.Add(-1)
		return nil
	}
	return c.streams.Get().(*Stream)
}

// Release ends the use of s and of the slices that it has returned.
func (s *Stream) Release() {
	s.pending = s.pending[:0]
	s.started = false
	s.crc = 0
	s.size = 0
	s.c.active.Add(-1)
	s.c.streams.Put(s)
}

// Add appends input to the current block, and returns the part that did not fit.
func (s *Stream) Add(b []byte) (rest []byte) {
	n := min(len(b), BlockSize-len(s.pending))
	s.pending = append(s.pending, b[:n]...)
	return b[n:]
}

// Pending returns the input of the current block.
func (s *Stream) Pending() []byte { return s.pending }

// Encode compresses the current block, such that the client can decode all input so far. The result
// is valid until the next call. All calls must use the same coding.
func (s *Stream) Encode(coding Coding, last bool) []byte {
	_ = s.c.encoding.Acquire(context.Background()) // cannot fail with this context
	defer s.c.encoding.Release()
	s.out.Reset()
	s.out.Grow(BlockSize + 1<<10) // enough for incompressible input
	if coding == Gzip {
		s.encodeGzip(last)
	} else if len(s.pending) > 0 || !s.started {
		e := s.c.zstd.Get().(*zstd.Encoder)
		s.out.Write(e.EncodeAll(s.pending, s.out.AvailableBuffer())) // each block is a frame (RFC 8878, section 3)
		s.c.zstd.Put(e)
	}
	s.pending, s.started = s.pending[:0], true
	return s.out.Bytes()
}

// gzipHeader starts a gzip member without a name or a date (RFC 1952, section 2.3).
const gzipHeader = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff"

// encodeGzip continues a single gzip member. A flush ends at a byte boundary, so a new encoder can
// append to the output of the previous one. Writing to s.out cannot fail.
func (s *Stream) encodeGzip(last bool) {
	if !s.started {
		s.out.WriteString(gzipHeader)
	}
	s.crc = crc32.Update(s.crc, crc32.IEEETable, s.pending)
	s.size += uint32(len(s.pending))
	w := s.c.gzip.Get().(*flate.Writer)
	defer s.c.gzip.Put(w)
	w.Reset(&s.out)
	w.Write(s.pending)
	if !last {
		w.Flush()
		return
	}
	w.Close()
	writeGzipTrailer(&s.out, s.crc, s.size)
}

// gzipWhole returns the gzip form of a complete body. Unlike those of a Stream, its blocks can refer to each other.
func (c *Compressor) gzipWhole(body []byte) []byte {
	_ = c.encoding.Acquire(context.Background()) // cannot fail with this context
	defer c.encoding.Release()
	out := bytes.NewBufferString(gzipHeader)
	w := c.gzip.Get().(*flate.Writer)
	defer c.gzip.Put(w)
	w.Reset(out)
	for block := range slices.Chunk(body, BlockSize) {
		w.Write(block)
		pace.Yield()
	}
	w.Close()
	w.Reset(nil) // the pool must not keep the output
	writeGzipTrailer(out, crc32.ChecksumIEEE(body), uint32(len(body)))
	return bytes.Clone(out.Bytes())
}

func writeGzipTrailer(out *bytes.Buffer, crc, size uint32) {
	out.Write(binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(out.AvailableBuffer(), crc), size))
}
