package wire

import "time"

// expiredDeadline is a time in the past. Setting it as a deadline unblocks pending I/O.
var expiredDeadline = time.Unix(1, 0)

// SetWriteTimeout sets the timeout for a write that makes no progress; 0 means no limit. Only the
// writing goroutine may call it.
func (c *Conn) SetWriteTimeout(d time.Duration) { c.writeTimeout = d }

// Arm ensures that the time left until the read deadline is within the range [least, most]. A
// deadline already in that range is kept, which avoids the cost of updating the timer. Otherwise
// the deadline is set to now.Add(most), or slightly earlier within the range.
func (c *Conn) Arm(now time.Time, least, most time.Duration) {
	if left := c.readUntil.Sub(now); least <= left && left <= most {
		return
	}
	_ = c.SetReadDeadline(alignDeadline(now.Add(most), most-least)) // fails only on a closed connection, which the next read reports
}

// alignDeadline moves a deadline that may be earlier by up to slack, so that it coincides with those of
// other connections. Much of the cost of a periodic check, such as that for a disconnect, is in waking the
// process, which a batch of checks does only once. Batches stay short, because requests wait behind them.
func alignDeadline(deadline time.Time, slack time.Duration) time.Time {
	const step = 25 * time.Millisecond
	if slack < step {
		return deadline
	}
	return deadline.Add(-time.Duration(deadline.UnixNano()) % step) // unlike Truncate, Add keeps the monotonic clock
}

// SetReadDeadline sets the read deadline; the zero time means none. Only the reading goroutine may
// call it.
func (c *Conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.readUntil = t
	if c.interrupted || c.woken {
		return nil
	}
	return c.tcp.SetReadDeadline(t)
}

// SetDeadline sets the read and write deadlines, for a handshake. Clear it afterwards with the zero
// time, because later writes set a deadline of their own only when they block.
func (c *Conn) SetDeadline(t time.Time) error {
	if err := c.SetReadDeadline(t); err != nil {
		return err
	}
	return c.armWrite(t)
}

func (c *Conn) armWrite(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writeUntil = t
	if c.interrupted {
		return nil
	}
	return c.tcp.SetWriteDeadline(t)
}

// Interrupt makes pending reads and writes, and all later ones until Resume, fail with
// os.ErrDeadlineExceeded. Any goroutine can call it to unblock another.
func (c *Conn) Interrupt() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.interrupted = true
	_ = c.tcp.SetDeadline(expiredDeadline) // fails only on a closed connection, whose I/O is already unblocked
	c.callNotify()
}

// Wake is like Interrupt, but affects only reads.
func (c *Conn) Wake() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.woken = true
	_ = c.tcp.SetReadDeadline(expiredDeadline) // fails only if the connection is closed
	c.callNotify()
}

// Notify sets a function that Interrupt, Wake, Close and Reset call, for a reader that waits outside
// of a read; nil removes it. If reads are already interrupted, f is called immediately. f must not
// block or use c.
func (c *Conn) Notify(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.notify = f; c.interrupted || c.woken {
		c.callNotify()
	}
}

func (c *Conn) notifyClosed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.callNotify()
}

// callNotify calls the function set by Notify. c.mu must be held.
func (c *Conn) callNotify() {
	if c.notify != nil {
		c.notify()
	}
}

// Resume undoes Interrupt and Wake, and restores the most recently set deadlines.
func (c *Conn) Resume() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.interrupted && !c.woken {
		return
	}
	c.interrupted, c.woken = false, false
	_ = c.tcp.SetReadDeadline(c.readUntil) // fails only if the connection is closed
	_ = c.tcp.SetWriteDeadline(c.writeUntil)
}
