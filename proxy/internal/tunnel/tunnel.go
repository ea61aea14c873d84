// Package tunnel copies bytes between a client and a worker after a protocol upgrade, or for a TCP listener. Each direction
// has a goroutine and a buffer only while data is flowing.
package tunnel

import (
	"cmp"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/goroutines"
	"github.com/quorate/quorate/proxy/internal/parking"
	"github.com/quorate/quorate/proxy/wire"
)

const (
	// grace is how long a tunnel stays open after GoAway. A WebSocket has this long to reach a frame
	// boundary; other protocols cannot be notified, and have this long to finish their work.
	grace = 4 * time.Second
	// closeHandshakeTimeout is how long a WebSocket stays open after its client was sent a Close frame.
	closeHandshakeTimeout = time.Second
)

// A Group holds what the tunnels of a proxy share. It must not be copied after first use.
type Group struct {
	Goroutines *goroutines.Pool
	Parking    *parking.Lot
	Log        *slog.Logger

	mu       sync.Mutex
	toCheck  []*Tunnel // tunnels that Check has not seen yet
	checking []*Tunnel // used only by Check
}

// epoch is the origin of the times that a Tunnel stores as nanoseconds.
var epoch = time.Now()

// Config describes a tunnel.
type Config struct {
	Client    End
	Worker    *wire.Conn
	WebSocket bool
	TCP       bool          // the client has connected to a TCP listener
	Request   *parking.Spot // woken when both directions have ended
	Lasted    func()        // called by Check once a TCP connection has been open for a second or two, unless Release was first

	IdleTimeout       time.Duration // 0 disables it
	HalfClosedTimeout time.Duration // the idle timeout after one direction has ended; 0 disables it
	HostTimeout       time.Duration // the worker is unreachable if data stays unacknowledged this long
}

// New returns a tunnel that has not started. The caller forwards first, the worker's first bytes.
func (g *Group) New(c Config, first []byte) *Tunnel {
	t := &Tunnel{Config: c, group: g}
	if c.WebSocket {
		t.frames = new(frameScanner)
		t.frames.scan(first, false)
	}
	return t
}

// Start starts copying in both directions. The request ID is for the report of a panic.
func (t *Tunnel) Start(requestID string) {
	t.requestID = requestID
	t.recordActivity()
	t.toWorker = direction{t: t, from: t.Client, to: t.Worker, sender: "client", receiver: "worker"}
	t.toClient = direction{t: t, from: t.Worker, to: t.Client, sender: "worker", receiver: "client", frames: t.frames}
	t.copying.Store(2)
	if t.TCP {
		// Many connections carry one message each way. They are cheapest if they never enter the runtime's poller.
		t.toWorker.quiet = true
		t.toClient.quiet = true
	}
	t.toWorker.start()
	t.toClient.start()
}

// Running reports whether a direction is still being copied.
func (t *Tunnel) Running() bool { return t.copying.Load() > 0 }

// Result returns the bytes that a tunnel has moved, and the party that closed it with the reason.
// Both are empty after a normal close. The tunnel must have stopped running.
func (t *Tunnel) Result() (toClient, toWorker int64, closedBy string, cause error) {
	why := cmp.Or(t.aborted.Load(), t.failedWrite.Load())
	if t.GoingAway() {
		closedBy = "quorate"
	} else if why != nil {
		closedBy, cause = why.by, why.err
	}
	return t.toClient.moved, t.toWorker.moved, closedBy, cause
}

// Completed reports for each direction whether it has forwarded all data, and then EOF. The tunnel must have
// stopped running.
func (t *Tunnel) Completed() (toClient, toWorker bool) {
	return t.toClient.isComplete, t.toWorker.isComplete
}

// WasClosedSilently reports whether the worker has ended the tunnel before the client, without sending anything.
// The tunnel must have stopped running.
func (t *Tunnel) WasClosedSilently() bool {
	first, why := t.firstToEnd.Load(), t.aborted.Load()
	isOwnDoing := why != nil && why.by == "quorate"
	return first != nil && *first == "worker" && t.toClient.moved == 0 && !isOwnDoing
}

// Shutdown aborts the tunnel because the replica is stopping.
func (t *Tunnel) Shutdown() { t.abort(errShutdown) }

// Reset aborts the tunnel on quorate's behalf. It reports whether the tunnel was still open.
func (t *Tunnel) Reset(cause error) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended || t.isAborted() {
		return false
	}
	t.abort(&tunnelError{"quorate", cause})
	return true
}

// Release must be called before the tunnel's connections are closed.
func (t *Tunnel) Release() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = true
}

// An End is one end of a tunnel: a connection or an HTTP/2 stream. The methods are those of
// wire.Conn.
type End interface {
	parking.Source
	ReadEach(wire.Consumer) (int, error)
	TryRead([]byte) (int, error)
	Write([]byte) (int, error)
	TryWrite([]byte) int
	CloseWrite() error
	SetReadDeadline(time.Time) error
	Interrupt()
	Lost(time.Duration) bool
	Unacknowledged() bool
}

// A Tunnel joins a client and a worker.
type Tunnel struct {
	Config
	group     *Group
	requestID string
	frames    *frameScanner // tracks the worker's WebSocket frames; nil for other protocols

	toWorker, toClient direction
	copying            atomic.Int32 // the number of directions that have not ended

	deadline     atomic.Int64                // when Check aborts a tunnel that is closing; 0 until GoAway is called
	lastActivity atomic.Int64                // when data last arrived
	checks       atomic.Int32                // how many more times Check has to check this tunnel
	aborted      atomic.Pointer[tunnelError] // the first reason to abort; nil if there was none
	failedWrite  atomic.Pointer[tunnelError] // a peer of a TCP connection accepts no more data
	firstToEnd   atomic.Pointer[string]      // the party that has ended a direction first
	halfClosed   atomic.Bool                 // a direction has ended with EOF

	mu    sync.Mutex
	ended bool // check must no longer use the connections
	age   int  // how often a TCP connection has been checked
}

// A tunnelError is a reason to abort a tunnel, with the party that the access log attributes it to.
type tunnelError struct {
	by  string
	err error
}

func (e *tunnelError) Error() string { return e.err.Error() }

var (
	errShutdown   = &tunnelError{"quorate", errors.New("this replica is shutting down")}
	errPanicked   = &tunnelError{"quorate", errors.New("internal error")}
	errIdle       = &tunnelError{"quorate", errors.New("no traffic for upstream.upgrade.idle_timeout")}
	errIdleTCP    = &tunnelError{"quorate", errors.New("no traffic for the listener's idle_timeout")}
	errHalfClosed = &tunnelError{"quorate", errors.New("no traffic for upstream.upgrade.half_closed_timeout")}
	errClientLost = &tunnelError{"client", errors.New("the client's host is unreachable")}
	errWorkerLost = &tunnelError{"worker", errors.New("the worker's host stopped responding")}
)

// abort interrupts both directions. Only the first reason is kept, because the later ones follow from it.
func (t *Tunnel) abort(why *tunnelError) {
	t.aborted.CompareAndSwap(nil, why)
	t.Client.Interrupt()
	t.Worker.Interrupt()
}

func (t *Tunnel) isAborted() bool { return t.aborted.Load() != nil }

// halfClose records that a direction has ended with EOF, and reports whether it is the first.
func (t *Tunnel) halfClose() (first bool) {
	t.lastActivity.Store(int64(time.Since(epoch))) // before the flag, so that check never sees an older time
	first = !t.halfClosed.Swap(true)
	t.scheduleChecks()
	return first
}

// halfClosedTimeoutRuns reports whether the tunnel is aborted if it stays idle for HalfClosedTimeout.
func (t *Tunnel) halfClosedTimeoutRuns() bool { return t.HalfClosedTimeout > 0 && t.halfClosed.Load() }

// recordActivity is called before data is forwarded. It restarts the idle timeout, and makes sure that
// the data will be acknowledged.
func (t *Tunnel) recordActivity() {
	if t.IdleTimeout > 0 || t.halfClosed.Load() {
		t.lastActivity.Store(int64(time.Since(epoch)))
	}
	t.scheduleChecks()
}

// idleDeadline returns when the idle timeout expires, or the zero time if there is none.
func (t *Tunnel) idleDeadline() time.Time {
	if t.IdleTimeout <= 0 {
		return time.Time{}
	}
	return epoch.Add(time.Duration(t.lastActivity.Load()) + t.IdleTimeout)
}

func (t *Tunnel) idleTime() time.Duration {
	return time.Since(epoch) - time.Duration(t.lastActivity.Load())
}

func (t *Tunnel) idleTimedOut() bool {
	return t.IdleTimeout > 0 && !time.Now().Before(t.idleDeadline())
}

// checksPerWrite is 2 because the first check can run before the write has started.
const checksPerWrite = 2

// scheduleChecks adds t to the tunnels that Check checks.
func (t *Tunnel) scheduleChecks() {
	if t.checks.Load() != checksPerWrite && t.checks.Swap(checksPerWrite) == 0 {
		g := t.group
		g.mu.Lock()
		defer g.mu.Unlock()
		g.toCheck = append(g.toCheck, t)
	}
}

// Check is called once a second. It aborts the tunnels whose client or worker host has become
// unreachable, which TCP keep-alive does not detect while data is unacknowledged. It also aborts
// tunnels that are still open at the deadline set by GoAway, and half-closed tunnels that are idle.
// Other idle tunnels cost nothing here.
func (g *Group) Check(clientTimeout time.Duration) {
	// Do not hold the lock during the system calls, because every tunnel with new data would wait for it.
	g.mu.Lock()
	g.checking = append(g.checking, g.toCheck...)
	clear(g.toCheck)
	g.toCheck = g.toCheck[:0]
	g.mu.Unlock()
	g.checking = slices.DeleteFunc(g.checking, func(t *Tunnel) bool { return !t.check(clientTimeout) })
}

// check aborts t if necessary, and reports whether it has to be checked again.
func (t *Tunnel) check(clientTimeout time.Duration) (again bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.TCP && !t.ended {
		t.advanceAge()
	}
	switch {
	case t.ended:
	case t.isOverdue():
		t.abort(errShutdown)
	case t.Worker.Lost(t.HostTimeout):
		t.abort(errWorkerLost)
	case clientTimeout > 0 && t.Client.Lost(clientTimeout):
		t.abort(errClientLost)
	case t.halfClosedTimeoutRuns() && t.idleTime() >= t.HalfClosedTimeout && !t.awaitsReply():
		t.abort(errHalfClosed)
	case t.GoingAway() || t.halfClosedTimeoutRuns():
		return true
	case t.Worker.Unacknowledged() || (clientTimeout > 0 && t.Client.Unacknowledged()):
		return true
	default:
		return t.checks.Add(-1) > 0
	}
	return false
}

// awaitsReply reports whether the client of a half-closed TCP connection may still be waiting for its worker. Keepalive
// probes break the connection of a client that has closed both sides.
func (t *Tunnel) awaitsReply() bool {
	client, isConn := t.Client.(*wire.Conn)
	first := t.firstToEnd.Load()
	return t.TCP && isConn && first != nil && *first == "client" && !client.Broken()
}

// advanceAge acts at the first two checks of a TCP connection, which Start has scheduled.
func (t *Tunnel) advanceAge() {
	t.age++
	switch t.age {
	case 1:
		t.startKeepAlive()
	case 2:
		t.Lasted()
	}
}

// startKeepAlive makes the kernel notice when a peer of a TCP connection has vanished. Connections that end before
// their first check save these system calls.
func (t *Tunnel) startKeepAlive() {
	_ = t.Worker.Socket().SetKeepAliveConfig(wire.WorkerKeepAlive) // the connection also works without probes
	if client, ok := t.Client.(*wire.Conn); ok {
		_ = client.Socket().SetKeepAlive(true)
	}
}

// GoAway starts closing the tunnel. Any goroutine can call it.
//
// It does not affect a TCP connection, which can be silent in the middle of a transaction.
func (t *Tunnel) GoAway() {
	if t.TCP {
		return
	}
	if !t.deadline.CompareAndSwap(0, int64(time.Since(epoch)+grace)) {
		return
	}
	t.scheduleChecks()
	if t.frames != nil {
		t.Worker.Wake() // wake the direction that reads from the worker, so that it calls sendClose
	}
}

// GoingAway reports whether GoAway has been called.
func (t *Tunnel) GoingAway() bool { return t.deadline.Load() != 0 }

func (t *Tunnel) isOverdue() bool {
	return t.GoingAway() && int64(time.Since(epoch)) >= t.deadline.Load()
}

// sendClose sends the client a Close frame if the worker's output is at a frame boundary. The client's
// Close frame in reply is forwarded, so the worker also sees a normal closing handshake. The direction
// that reads from the worker calls it before each read after GoAway. It returns false if the tunnel is broken.
func (t *Tunnel) sendClose() bool {
	// Resume undoes the Wake from GoAway. It would also undo a concurrent abort, so check for an
	// abort afterwards.
	t.Worker.Resume()
	if t.isAborted() {
		return false
	}
	if !t.frames.atBoundary() || t.frames.closed {
		return true
	}
	t.frames.closed = true
	_, err := t.Client.Write(goingAwayFrame)
	t.deadline.Store(int64(time.Since(epoch) + closeHandshakeTimeout))
	return err == nil
}
