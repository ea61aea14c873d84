//go:build !linux

package wire

import "time"

// ioState is empty on platforms other than Linux. The same methods work there without inspecting
// the socket: a stale connection is detected only when a write or read fails, and Acked can never
// prove that a request was not delivered.

type ioState struct{}

func (*ioState) bind(*Conn) {}

// ReadIdle waits for data. The caller owns the buffer if and only if n > 0.
func (c *Conn) ReadIdle(b Buffers) (int, error) {
	n, err := c.Read(b.Take())
	if n == 0 {
		b.Give()
	}
	return n, err
}

// Wait returns immediately on this platform, where ReadIdle does the waiting.
func (c *Conn) Wait() error { return nil }

// WriteRead writes the request in the out buffer, and then reads the start of the response into the
// in buffer.
func (c *Conn) WriteRead(out, in []byte) (wrote, n int, err error) {
	if wrote, err = c.Write(out); err == nil {
		n, err = c.Read(in)
	}
	return wrote, n, err
}

// Stale always returns false on this platform.
func (c *Conn) Stale() bool { return false }

// Gone always returns false on this platform.
func (c *Conn) Gone() bool { return false }

// Acked is not supported on this platform.
func (c *Conn) Acked() (uint64, bool) { return 0, false }

type peerLiveness struct{}

// Lost always returns false on this platform.
func (c *Conn) Lost(time.Duration) bool { return false }

func (c *Conn) isFullyClosed() bool { return false }

func (c *Conn) readRaw(b []byte) (int, error) { return c.tcp.Read(b) }

func (c *Conn) write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		if c.writeTimeout > 0 {
			_ = c.armWrite(time.Now().Add(c.writeTimeout)) // fails only if the connection is closed
		}
		var k int
		k, err = c.tcp.Write(b[n:min(len(b), n+maxWriteChunk)])
		n += k
		c.written.Add(uint64(k))
	}
	return n, unwrapDeadline(err)
}

func (c *Conn) discardOnce() error {
	n, err := c.tcp.Read(make([]byte, 4096))
	c.bytesRead.Add(uint64(n))
	return err
}
