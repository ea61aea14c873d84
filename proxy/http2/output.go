package http2

import (
	"runtime"
	"sync"
)

// maxQueuedOutput is the number of queued bytes at which streams must wait before they queue more. A full queue
// fits into four TLS records, and these into one packet of TCP segmentation offload, which is just under 64 KiB.
const maxQueuedOutput = 63 << 10

// output holds frames that are waiting to be written. It is pooled, so an idle connection has none.
type output struct{ b []byte }

var outputs = sync.Pool{New: func() any { return &output{make([]byte, 0, 4<<10)} }}

// outputBuffer returns the buffer to which outgoing frames are appended. c.mu must be held.
func (c *Conn) outputBuffer() *output {
	if c.output == nil {
		c.output = outputs.Get().(*output)
	}
	return c.output
}

// queuedBytes returns the number of bytes waiting to be written. c.mu must be held.
func (c *Conn) queuedBytes() int {
	if c.output == nil {
		return 0
	}
	return len(c.output.b)
}

// minUngatheredWrite is the number of queued bytes that are written without yielding first. A shared write would
// save less than it costs to let that much data drop out of the CPU's cache.
const minUngatheredWrite = maxQueuedOutput / 2

// flushAndUnlock writes the queued frames, unless another goroutine is going to. c.mu must be held.
func (c *Conn) flushAndUnlock() {
	defer c.mu.Unlock()
	switch n := c.queuedBytes(); {
	case c.writing:
	case 0 < n && n < minUngatheredWrite && len(c.streams) > 1:
		// Yield, so that other streams can add their frames. See also takeOverWrite.
		c.writing, c.gathering = true, true
		c.mu.Unlock()
		runtime.Gosched()
		if c.mu.Lock(); c.gathering {
			c.writeNow()
		}
	default:
		c.writeNow()
	}
}

// takeOverWrite relieves a goroutine that has yielded in flushAndUnlock, once enough is queued. The caller
// must then write. c.mu must be held.
func (c *Conn) takeOverWrite() {
	if c.gathering && c.queuedBytes() >= minUngatheredWrite {
		c.writing, c.gathering = false, false
	}
}

// writeNow writes the frames that are queued now. c.mu must be held, and no write may be in progress.
func (c *Conn) writeNow() {
	c.writing, c.gathering = true, false
	if c.queuedBytes() > 0 && !c.broken {
		c.writeOnce()
	}
	if c.queuedBytes() > 0 && !c.broken {
		go c.writeLoop() // write the rest in the background, so that the caller does not wait for other streams
	} else {
		c.finishWriting()
	}
}

// flushLater writes the queued frames in the background. c.mu must be held.
func (c *Conn) flushLater() {
	if !c.writing {
		c.writing = true
		go c.writeLoop()
	}
}

// writeLoop writes until the queue is empty or a write fails.
func (c *Conn) writeLoop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.queuedBytes() > 0 && !c.broken {
		c.writeOnce()
	}
	c.finishWriting()
}

// finishWriting records that no goroutine is writing any more. Config.Over is called only from
// here, so the owner never closes the connection before the last response has been written. c.mu
// must be held.
func (c *Conn) finishWriting() {
	c.writing = false
	c.cond.Broadcast()
	if len(c.streams) == 0 && (c.shutdown == goAwayFinal || c.closed) {
		c.cfg.Over()
	}
}

// writeOnce writes the queued frames in one call. c.mu must be held, and is released during the
// write.
func (c *Conn) writeOnce() {
	o := c.output
	c.output = nil
	c.cond.Broadcast()
	c.mu.Unlock()
	_, err := c.cfg.Write(o.b)
	if cap(o.b) <= 2*maxQueuedOutput {
		o.b = o.b[:0]
		outputs.Put(o)
	}
	c.mu.Lock()
	if err != nil {
		c.broken = true
		c.abortAll()
	}
	c.giveTurn()
}
