package localcluster

import (
	"net"
	"sync"
)

// pauser holds up what passes through it while it is closed. It is open at first.
type pauser struct {
	mu     sync.Mutex
	closed chan struct{} // nil: open
}

func (p *pauser) shut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed == nil {
		p.closed = make(chan struct{})
	}
}

func (p *pauser) open() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed != nil {
		close(p.closed)
		p.closed = nil
	}
}

func (p *pauser) pass() {
	p.mu.Lock()
	closed := p.closed
	p.mu.Unlock()
	if closed != nil {
		<-closed
	}
}

// Freeze makes the worker do what a stopped process does: its connections stay open, the kernel
// accepts new ones, and nothing is read, answered or told to the balancers.
func (w *Worker) Freeze() { w.pauser.shut() }

// Thaw lets a frozen worker go on.
func (w *Worker) Thaw() { w.pauser.open() }

// frozenConn is a connection of a worker that can be frozen.
type frozenConn struct {
	net.Conn
	pauser *pauser
}

func (c *frozenConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.pauser.pass()
	return n, err
}

func (c *frozenConn) Write(b []byte) (int, error) {
	c.pauser.pass()
	return c.Conn.Write(b)
}

func (c *frozenConn) SetLinger(seconds int) error {
	return c.Conn.(interface{ SetLinger(int) error }).SetLinger(seconds)
}

type frozenListener struct {
	net.Listener
	pauser *pauser
}

func (l frozenListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &frozenConn{conn, l.pauser}, nil
}
