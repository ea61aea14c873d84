package mcmp

import (
	"errors"
	"maps"
	"os"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/planted"
)

// When a message times out, the mod_cluster client closes the connection, and later repeats or
// corrects the message on a new one. Its kernel keeps retransmitting the old message, which can
// arrive a minute later and would undo the correction. The client never closes a connection while it
// waits for a reply, so a message that the end of the stream follows is obsolete.

const (
	// minLateSilence is how long a connection must have been silent before a message that timed out.
	// The messages of a burst follow each other faster, and are not delayed by a check.
	minLateSilence = time.Second
	// briefCloseWait suffices to read an end of the stream that was retransmitted with the message.
	briefCloseWait = 5 * time.Millisecond
	// longCloseWait also allows for one that follows a round trip later.
	longCloseWait = 250 * time.Millisecond
)

// currentConns records the connection on which each worker last sent a successful message.
type currentConns struct {
	mu      sync.Mutex
	numbers map[fsm.JVMRoute]uint64 // conn.number by worker; guarded by mu
}

func newCurrentConns() *currentConns { return &currentConns{numbers: map[fsm.JVMRoute]uint64{}} }

func (w *currentConns) record(r fsm.JVMRoute, c *conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.numbers[r] = c.number
}

// isReplaced reports whether the worker has used a connection that was accepted after c.
func (w *currentConns) isReplaced(r fsm.JVMRoute, c *conn) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.numbers[r] > c.number
}

// prune forgets the workers that are not registered in st.
func (w *currentConns) prune(st *fsm.State) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.numbers, func(r fsm.JVMRoute, _ uint64) bool { return liveNode(st, r) == nil })
}

// checkLateness returns an error for a change of the worker r that the mod_cluster client has given
// up on. The connection c is nil for other clients. A change on a connection that has been replaced
// but is still open may be current. It is accepted, and the worker must send its contexts again.
func (s *Server) checkLateness(r fsm.JVMRoute, c *conn) error {
	if c == nil || planted.LateMessage.On() {
		return nil
	}
	replaced := s.currentConns.isReplaced(r, c)
	if !replaced && time.Since(c.silentSince) < minLateSilence {
		return nil
	}
	wait := briefCloseWait
	if replaced {
		wait = longCloseWait
	}
	if c.closesWithin(wait) {
		return newError(typeGeneral, "The worker no longer waits for this message")
	}
	if replaced {
		s.resyncs.add(r)
	}
	return nil
}

// closesWithin reports whether the client's stream ends after the current request within d. Any data
// that it reads remains buffered for the next request.
func (c *conn) closesWithin(d time.Duration) bool {
	if len(c.r.buf) > 0 {
		return false
	}
	c.SetReadDeadline(time.Now().Add(d))
	err := c.r.fill()
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}
