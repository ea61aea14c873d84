package wire

import (
	"io"
	"math"
)

// MaxPipeFill is the maximum number of bytes that one call adds to a Pipe. Larger steps are no faster.
const MaxPipeFill = 256 << 10

// Splice moves n bytes from c to dst inside the kernel, or everything up to EOF if n is negative. A
// short count without an error means EOF. The other outcomes are:
//
//	ok is false             nothing was moved (see OpenPipe); copy instead
//	os.ErrDeadlineExceeded  the read deadline of c passed; call Arm and continue
//	fromDst is true         the write failed or timed out and the pipe's contents are lost;
//	                        close both connections
//
// The caller must first write any data that it has already read from c.
func (c *Conn) Splice(dst *Conn, n int64) (moved int64, ok, fromDst bool, err error) {
	p := OpenPipe(c, dst)
	if p == nil {
		return 0, false, false, nil
	}
	defer p.Close()
	if n < 0 {
		n = math.MaxInt64
	}
	for moved < n {
		if err := p.Fill(n - moved); err == io.EOF {
			break
		} else if err != nil {
			return moved, true, false, err
		}
		moved += int64(p.Len())
		if err := p.Drain(); err != nil {
			return moved - int64(p.Len()), true, true, err
		}
	}
	return moved, true, false, nil
}
