package mcmp

import (
	"errors"
	"os"
	"time"

	"github.com/quorate/quorate/internal/planted"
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

// hasGivenUp reports whether the mod_cluster client no longer waits for the reply to a change. One that
// arrives on a replaced connection that is still open may be current, so it applies, and the worker
// must register again.
func (x *sender) hasGivenUp() bool {
	switch {
	case x.from == nil || planted.LateMessage.On():
		return false
	case x.isLate:
		return x.from.closesWithin(longCloseWait)
	}
	return time.Since(x.from.silentSince) >= minLateSilence && x.from.closesWithin(briefCloseWait)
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
