package http2

import "time"

// A client may send some frames that ask for nothing, more of them as time passes, and more when it sends and gets
// something. Beyond that it only makes work.
const (
	nuisances           = 1000
	nuisancesPerSecond  = 10 // until there are nuisances
	nuisancesPerFrame   = 4  // of 4 KB, or less
	nuisancesPerRequest = 3  // that is given up before it is answered: a worker may have begun it
	nuisancesMost       = 100_000
	leastPiece          = 256 // who takes less at a time of a longer answer only makes work, too
)

// Browsers cancel requests all the time, for example the tiles of a map that the user pans. A connection can cancel
// cancelsPerSecond requests every second, also in one burst. Only cancellations above that rate are nuisances, which
// ends a rapid reset attack (CVE-2023-44487) after a few hundred requests.
const cancelsPerSecond = 250

// A client can acknowledge response data in small steps: every bytesPerUpdate bytes pay for one WINDOW_UPDATE frame.
const (
	bytesPerUpdate  = 32
	maxUpdateCredit = bytesPerUpdate << 18
)

// allowCancel reports whether one more cancelled request is within cancelsPerSecond. c.mu is held.
func (c *Conn) allowCancel() bool {
	now := time.Now()
	debt := max(0, c.cancelsUntil.Sub(now)) + time.Second/cancelsPerSecond
	if debt > time.Second {
		return false
	}
	c.cancelsUntil = now.Add(debt)
	// Like a response, it pays for the WINDOW_UPDATE and priority frames that accompany a request.
	c.spare = max(c.spare, min(c.spare+nuisancesPerFrame, nuisances))
	return true
}

// countSent credits the client for n bytes of a response. c.mu is held.
func (c *Conn) countSent(n int) {
	c.useful(n)
	c.updateCredit = min(c.updateCredit+n, maxUpdateCredit)
}

// countWindowUpdate counts a WINDOW_UPDATE frame as a nuisance unless sent data has paid for it. c.mu is held.
func (c *Conn) countWindowUpdate() *fault {
	if c.updateCredit < bytesPerUpdate {
		return c.nuisance()
	}
	c.updateCredit -= bytesPerUpdate
	return nil
}

// nuisance counts a frame that asks for nothing. c.mu is held.
func (c *Conn) nuisance() *fault {
	if c.spare == 0 {
		now := time.Now()
		c.spare = min(nuisances, nuisancesPerSecond*int(now.Sub(c.spared)/time.Second))
		c.spared = now
	}
	if c.spare == 0 {
		return ErrFlood
	}
	c.spare--
	return nil
}

// giveUp ends a stream because of a frame of the client, and counts that. s is nil if it had ended. c.mu is held.
func (c *Conn) giveUp(s *Stream) *fault {
	if s != nil && !s.gone {
		if !s.sent {
			c.spare = max(0, c.spare-(nuisancesPerRequest-1))
		}
		c.abort(s)
	}
	return c.nuisance()
}

// useful counts a frame with n bytes that somebody wants. c.mu is held.
func (c *Conn) useful(n int) {
	c.spare = min(c.spare+nuisancesPerFrame*(1+n>>12), nuisancesMost)
}

// restrain waits while a client does not read what its frames ask for, or while as many requests as it may have are
// over for it, but their exchanges have not ended yet. So neither can become too many.
func (c *Conn) restrain() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.over && (c.writing && c.queued() > 2*outMost || c.c.Streams > 0 && len(c.streams)-c.open > c.c.Streams) {
		c.calm.Wait()
	}
}
