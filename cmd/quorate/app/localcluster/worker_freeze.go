package localcluster

import (
	"net"
	"sync"
)

// freezeGate blocks the callers of awaitOpen while it is shut. The zero value is open.
type freezeGate struct {
	mu     sync.Mutex
	closed chan struct{} // nil while the gate is open
}

func (p *freezeGate) shut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed == nil {
		p.closed = make(chan struct{})
	}
}

func (p *freezeGate) open() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed != nil {
		close(p.closed)
		p.closed = nil
	}
}

func (p *freezeGate) awaitOpen() {
	p.mu.Lock()
	closed := p.closed
	p.mu.Unlock()
	if closed != nil {
		<-closed
	}
}

// Freeze makes the worker behave like a suspended process. Its connections stay open and the kernel
// accepts new ones, but it does not read, respond or send MCMP messages.
func (w *Worker) Freeze() { w.gate.shut() }

// Thaw resumes a frozen worker.
func (w *Worker) Thaw() { w.gate.open() }

// frozenConn is a connection that blocks while its worker is frozen.
type frozenConn struct {
	net.Conn
	gate *freezeGate
}

func (c *frozenConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.gate.awaitOpen()
	return n, err
}

func (c *frozenConn) Write(b []byte) (int, error) {
	c.gate.awaitOpen()
	return c.Conn.Write(b)
}

func (c *frozenConn) SetLinger(seconds int) error {
	return c.Conn.(interface{ SetLinger(int) error }).SetLinger(seconds)
}

type frozenListener struct {
	net.Listener
	gate *freezeGate
}

func (l frozenListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &frozenConn{conn, l.gate}, nil
}
