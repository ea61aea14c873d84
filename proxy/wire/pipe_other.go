//go:build !linux

package wire

// A Pipe moves data inside the kernel, which only Linux supports.
type Pipe struct{}

// OpenPipe returns nil, so the methods of Pipe are never called.
func OpenPipe(from, to *Conn) *Pipe { return nil }

// AwaitPipe returns nil, like OpenPipe.
func AwaitPipe(from, to *Conn, n int64) (*Pipe, error) { return nil, nil }

func (*Pipe) Close()            {}
func (*Pipe) Len() int          { return 0 }
func (*Pipe) TryFill(int64) int { return 0 }
func (*Pipe) Fill(int64) error  { return nil }
func (*Pipe) Drain() error      { return nil }
