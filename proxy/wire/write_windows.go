package wire

import "time"

const (
	// writeStep is the number of bytes written under one deadline. An overlapped write reports no
	// partial progress, so a slow peer must accept a whole step within the write timeout.
	writeStep = 64 << 10

	// closingWriteTimeout limits the write of close_notify, which must not wait for the peer.
	closingWriteTimeout = 10 * time.Millisecond
)

// writeState is empty, because Go's poller cannot wait for a Windows socket to become writable. All
// writes go through package net.
type writeState struct{}

func (*writeState) bindWrite(*Conn) {}

func (c *Conn) writeRequest(_ uintptr, b []byte) (int, error) { return c.Write(b) }

// WriteMore is the same as Write on Windows.
func (c *Conn) WriteMore(b []byte) (int, error) { return c.Write(b) }

func (c *Conn) writeRawMore(b []byte) (int, error) { return c.write(b) }

// write writes all of b to the socket, below the TLS layer.
func (c *Conn) write(b []byte) (n int, err error) {
	timeout := c.writeTimeout
	if c.closing.Load() {
		timeout = closingWriteTimeout
	}
	for n < len(b) && err == nil {
		if timeout > 0 {
			_ = c.armWrite(time.Now().Add(timeout)) // fails only if the connection is closed
		}
		var k int
		k, err = c.tcp.Write(b[n:min(len(b), n+writeStep)])
		n += k
		c.written.Add(uint64(k))
	}
	if timeout > 0 {
		_ = c.armWrite(time.Time{})
	}
	return n, unwrapDeadline(err)
}
