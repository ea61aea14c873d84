package grpcwire

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
)

// EmptyMessage is a message without fields, with its prefix.
const EmptyMessage = "\x00\x00\x00\x00\x00"

const (
	// maxHeldMessage is the size of the largest message that gRPC clients accept by default.
	maxHeldMessage = 4 << 20
	// maxHeldInProcess limits the memory of all Relays.
	maxHeldInProcess = 64 << 20

	blockSize = 32 << 10
)

type block = [blockSize]byte

var (
	blocks        = sync.Pool{New: func() any { return new(block) }}
	heldInProcess atomic.Int64 // the size of the blocks in use
)

// A Relay forwards a response in whole messages, so that trailers can follow at any time. A message that exceeds
// the limits is forwarded as it arrives.
type Relay struct {
	Messages
	held       []*block // the start of the current message
	heldLen    int
	sentPartly bool
}

// SentPartly reports whether a part of the current message has been written.
func (r *Relay) SentPartly() bool { return r.sentPartly }

// Forward takes the next bytes of the response, and writes those that are due. It calls write at least once,
// possibly without data. If end is true, it holds nothing back.
func (r *Relay) Forward(data []byte, end bool, write func([]byte) error) error {
	r.Scan(data)
	received, size := r.current()
	var due, rest []byte
	switch {
	case end:
		due = data
	case received <= int64(len(data)):
		// Even a large message is held at its start, so that there is a moment to end the stream.
		boundary := len(data) - int(received)
		due, rest, r.sentPartly = data[:boundary], data[boundary:], false
	case r.sentPartly || size > maxHeldMessage || heldInProcess.Load() >= maxHeldInProcess:
		due, r.sentPartly = data, true
	default:
		r.hold(data)
		return write(nil)
	}
	for i, b := range r.held {
		if err := write(b[:min(blockSize, r.heldLen-i*blockSize)]); err != nil {
			return err
		}
	}
	r.Discard()
	r.hold(rest)
	return write(due)
}

// current returns how many bytes of an incomplete message have arrived, including its prefix, and its size if
// that is known.
func (r *Relay) current() (received, size int64) {
	if r.have < prefixLen {
		return int64(r.have), 0
	}
	size = int64(binary.BigEndian.Uint32(r.prefix[1:]))
	return prefixLen + size - r.left, size
}

func (r *Relay) hold(data []byte) {
	for len(data) > 0 {
		offset := r.heldLen % blockSize
		if offset == 0 {
			r.held = append(r.held, blocks.Get().(*block))
			heldInProcess.Add(blockSize)
		}
		n := copy(r.held[len(r.held)-1][offset:], data)
		r.heldLen += n
		data = data[n:]
	}
}

// Discard frees what is held back. It must be called when the response has ended.
func (r *Relay) Discard() {
	for _, b := range r.held {
		blocks.Put(b)
		heldInProcess.Add(-blockSize)
	}
	clear(r.held)
	r.held, r.heldLen = r.held[:0], 0
}
