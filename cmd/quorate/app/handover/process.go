package handover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"time"
)

const (
	// linkVariable tells a successor that it has the link as linkDescriptor, followed by the sockets and
	// the links to older processes. Its value is the predecessor's process ID.
	linkVariable   = "QUORATE_PREDECESSOR"
	linkDescriptor = 3
)

// A Successor is a process that is meant to replace this one.
type Successor struct {
	*Link
	PID int

	process *os.Process
	exited  chan *os.ProcessState // nil if it is not this process's child
}

// Spawn starts the program that command names, which is usually os.Args, with the sockets, the links to the
// old processes, and additional environment variables. If asSibling is true, it becomes a child of this
// process's parent, because systemd notices only the exit of its own children.
func Spawn(command []string, sockets Sockets, old *OldProcesses, environment []string, asSibling bool) (*Successor, error) {
	own, theirs, err := socketPair()
	if err != nil {
		return nil, err
	}
	files := []*os.File{theirs}
	defer func() { closeFiles(files) }()
	link, err := linkOf(own)
	if err != nil {
		return nil, err
	}
	for _, s := range sockets {
		file, err := duplicate(s.Listener.(*net.TCPListener))
		if err != nil {
			link.Close()
			return nil, fmt.Errorf("listener %s: %w", s.Address, err)
		}
		files = append(files, file)
	}
	offers, links, err := old.offer()
	if err != nil {
		link.Close()
		return nil, err
	}
	files = append(files, links...)

	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = append(append(os.Environ(), environment...), fmt.Sprintf("%s=%d", linkVariable, os.Getpid()))
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.ExtraFiles = files
	if asSibling {
		cmd.SysProcAttr = siblingAttributes()
	}
	if err := cmd.Start(); err != nil {
		link.Close()
		return nil, fmt.Errorf("cannot run the program: %w", err)
	}
	s := &Successor{Link: link, PID: cmd.Process.Pid, process: cmd.Process}
	if cmd.SysProcAttr == nil {
		s.exited = make(chan *os.ProcessState, 1)
		go func() {
			cmd.Wait()
			s.exited <- cmd.ProcessState
		}()
	}
	s.Send(Message{Sockets: new([]Socket(sockets)), Offers: offers})
	return s, nil
}

// exitTimeout is how long Abandon waits for a process to end.
const exitTimeout = 5 * time.Second

// Abandon kills a successor that has failed with cause. It returns the cause, with the exit status if
// the process has ended without naming one.
func (s *Successor) Abandon(cause error) error {
	defer s.Close()
	if errors.Is(cause, ErrEnded) && s.exited != nil {
		// It has closed the link, and its own exit status is more useful than that of the kill.
		defer time.AfterFunc(time.Second, func() { s.process.Kill() }).Stop()
	} else {
		s.process.Kill()
	}
	ctx, cancel := context.WithTimeout(context.Background(), exitTimeout)
	defer cancel()
	status := ""
	if s.exited == nil {
		select {
		case <-s.Ended():
		case <-ctx.Done():
		}
	} else {
		select {
		case state := <-s.exited:
			status = " (" + state.String() + ")"
		case <-ctx.Done():
		}
	}
	if errors.Is(cause, ErrEnded) {
		return fmt.Errorf("the new process has ended%s; see the replica's standard error, and check that the program is quorate 0.9.0 or later", status)
	}
	return cause
}

// A Predecessor is the process that this one replaces.
type Predecessor struct {
	*Link
	PID     int // that of this process after WithinProcess
	Sockets Sockets

	mu     sync.Mutex
	offers []Offer
}

// takeOffers returns the links to older processes once.
func (p *Predecessor) takeOffers() []Offer {
	p.mu.Lock()
	defer p.mu.Unlock()
	offers := p.offers
	p.offers = nil
	return offers
}

// Inherit returns the process that has started this one with Spawn, or nil if there is none. Call it before
// any other program is started.
func Inherit(ctx context.Context) (*Predecessor, error) {
	if os.Getenv(linkVariable) == "" {
		return nil, nil
	}
	pid, _ := strconv.Atoi(os.Getenv(linkVariable))
	os.Unsetenv(linkVariable)
	link, err := linkOf(os.NewFile(linkDescriptor, "predecessor"))
	if err != nil {
		return nil, fmt.Errorf("%s is set, but no replica has started this process: %w", linkVariable, err)
	}
	m, err := link.Receive(ctx)
	if err != nil {
		return nil, fmt.Errorf("the previous process: %w", err)
	}
	p := &Predecessor{Link: link, PID: pid, offers: m.Offers}
	if m.Sockets != nil {
		p.Sockets = *m.Sockets
	}
	for i := range p.Sockets {
		s := &p.Sockets[i]
		if s.Listener, err = listenerOf(os.NewFile(uintptr(linkDescriptor+1+i), s.Address)); err != nil {
			return nil, fmt.Errorf("listener %s of the previous process: %w", s.Address, err)
		}
	}
	for i := range p.offers {
		o := &p.offers[i]
		if o.conn, err = connOf(os.NewFile(uintptr(linkDescriptor+1+len(p.Sockets)+i), "old process")); err != nil {
			return nil, fmt.Errorf("link to the old process %d: %w", o.PID, err)
		}
	}
	return p, nil
}

// Leave closes the link, and the sockets and links that are left. If err is not nil, it tells a predecessor that is
// still waiting why this process has failed.
func (p *Predecessor) Leave(err error) {
	if err != nil {
		p.Send(Message{Failure: err.Error()})
	}
	p.Sockets.Close()
	for _, o := range p.takeOffers() {
		o.conn.Close()
	}
	p.Close()
}

// WithinProcess is like Spawn and Inherit together, for two replicas of this process.
func WithinProcess(sockets Sockets, old *OldProcesses) (toSuccessor *Link, p *Predecessor, err error) {
	own, theirs, err := socketPair()
	if err != nil {
		return nil, nil, err
	}
	offers, files, err := old.offer()
	files = append(files, own, theirs)
	defer closeFiles(files)
	if err != nil {
		return nil, nil, err
	}
	conns := make([]net.Conn, len(files))
	p = &Predecessor{PID: os.Getpid(), offers: offers}
	for i := 0; i < len(files) && err == nil; i++ {
		conns[i], err = net.FileConn(files[i])
	}
	if err == nil {
		p.Sockets, err = sockets.Duplicate()
	}
	if err != nil {
		for _, conn := range conns {
			if conn != nil {
				conn.Close()
			}
		}
		return nil, nil, err
	}
	for i := range offers {
		offers[i].conn = conns[i]
	}
	p.Link = newLink(conns[len(offers)+1], nil)
	return newLink(conns[len(offers)], nil), p, nil
}

// linkOf turns one end of a socket pair into a Link, and closes the file.
func linkOf(file *os.File) (*Link, error) {
	conn, err := connOf(file)
	if err != nil {
		return nil, err
	}
	return newLink(conn, nil), nil
}

// connOf turns a file into a connection, and closes it.
func connOf(file *os.File) (net.Conn, error) {
	defer file.Close()
	return net.FileConn(file)
}

func closeFiles(files []*os.File) {
	for _, file := range files {
		file.Close()
	}
}
