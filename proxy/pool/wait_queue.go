package pool

import (
	"net"
	"os"
	"strings"
	"time"
)

const (
	// gonePollInterval is how often a waiting Open calls its gone callback to check whether the
	// client has disconnected.
	gonePollInterval = 250 * time.Millisecond
	// dialGrace is how long Open keeps waiting after ConnectTimeout. It lets a dial time out first,
	// so that the dial's more specific error is reported.
	dialGrace = 50 * time.Millisecond
)

// A waiter is a blocked call of Open. All fields except timer and result are guarded by Pool.mu.
type waiter struct {
	began      time.Duration
	want       Criteria
	result     chan result // buffered, so that sending never blocks
	timer      *time.Timer
	queued     bool
	prev, next *waiter
}

type result struct {
	c   *Conn
	err error
}

func newWaiter() any {
	t := time.NewTimer(time.Hour)
	t.Stop()
	return &waiter{result: make(chan result, 1), timer: t}
}

// waitQueue is a FIFO queue of the blocked calls of Open.
type waitQueue struct {
	first, last *waiter
	length      int
	dials       int                 // running dials, of all kinds
	byKind      map[connKind]demand // an entry is deleted when both are zero
}

// demand counts the waiting calls and the running dials for one kind of connection.
type demand struct{ waiting, dials int }

// adjustCounts adds to the numbers of waiters and running dials for a kind of connection.
func (q *waitQueue) adjustCounts(kind connKind, waiting, dials int) {
	q.length += waiting
	q.dials += dials
	d := q.byKind[kind]
	d.waiting += waiting
	d.dials += dials
	if d == (demand{}) {
		delete(q.byKind, kind)
	} else {
		q.byKind[kind] = d
	}
}

// needsDial reports whether fewer dials are running than calls are waiting for w's kind of connection.
func (q *waitQueue) needsDial(w *waiter) bool {
	d := q.byKind[w.want.kind()]
	return d.dials < d.waiting
}

func (q *waitQueue) push(w *waiter) {
	w.queued = true
	w.prev, w.next = q.last, nil
	if q.last != nil {
		q.last.next = w
	} else {
		q.first = w
	}
	q.last = w
	q.adjustCounts(w.want.kind(), 1, 0)
}

func (q *waitQueue) remove(w *waiter) {
	if w.prev != nil {
		w.prev.next = w.next
	} else {
		q.first = w.next
	}
	if w.next != nil {
		w.next.prev = w.prev
	} else {
		q.last = w.prev
	}
	w.queued = false
	w.prev, w.next = nil, nil
	q.adjustCounts(w.want.kind(), -1, 0)
}

// deliver dequeues w and sends it a result. The result is never lost, even if Open is about to time
// out or be cancelled.
func (q *waitQueue) deliver(w *waiter, c *Conn, err error) {
	q.remove(w)
	w.result <- result{c, err}
}

// Open returns an idle connection, or else waits for a new connection or one that another request
// releases, whichever comes first. The connection meets the criteria. The errors are:
//
//   - a [*DialError] if no connection was established within ConnectTimeout;
//   - ErrFull if MaxConnections were in use for the whole ConnectTimeout;
//   - ErrGone if cancel is closed or gone, which is polled every 250 ms, returns true;
//   - ErrClosed if the pool is closed.
//
// cancel and gone can be nil. If a released connection arrives first, the dial continues and its
// connection serves a later call.
func (p *Pool) Open(want Criteria, cancel <-chan struct{}, gone func() bool) (*Conn, error) {
	w := p.waiters.Get().(*waiter)
	defer p.waiters.Put(w)
	for {
		if c := p.Get(want); c != nil {
			return c, nil
		}
		p.probeOldestIdle()
		p.mu.Lock()
		if p.closed {
			p.mu.Unlock()
			return nil, ErrClosed
		}
		if p.chooseIdle(want, p.elapsed()) < 0 {
			break
		}
		p.mu.Unlock() // a usable connection has just become idle, so try again
	}
	w.began = p.elapsed()
	w.want = want
	w.want.ServerName = strings.Clone(want.ServerName)
	p.queue.push(w)
	p.dialForWaiters()
	p.mu.Unlock()

	c, err := p.awaitResult(w, cancel, gone)
	if err != nil {
		return nil, err
	}
	c.Rested = 0
	c.handOut()
	return c, nil
}

// awaitResult waits for the result of w. On return, w is dequeued and its timer is stopped.
func (p *Pool) awaitResult(w *waiter, cancel <-chan struct{}, gone func() bool) (*Conn, error) {
	defer w.timer.Stop()
	until := w.began + p.cfg.ConnectTimeout + dialGrace
	for {
		left := until - p.elapsed()
		if gone != nil {
			left = min(left, gonePollInterval)
		}
		w.timer.Reset(left)
		select {
		case r := <-w.result:
			return r.c, r.err
		case <-cancel:
			return nil, p.abandonWait(w)
		case <-w.timer.C:
		}
		if gone != nil && gone() {
			return nil, p.abandonWait(w)
		}
		if p.elapsed() >= until {
			return p.expireWait(w)
		}
	}
}

// abandonWait cancels w. If a connection has just been delivered to w, it is passed on to the next
// waiter.
func (p *Pool) abandonWait(w *waiter) error {
	p.mu.Lock()
	if w.queued {
		p.queue.remove(w)
		p.mu.Unlock()
		return ErrGone
	}
	c := (<-w.result).c
	kept := c == nil || p.recycle(c, p.elapsed())
	p.mu.Unlock()
	if !kept {
		p.discard(c, false)
	}
	return ErrGone
}

// expireWait ends a wait that has timed out. If a result has just been delivered, it returns that
// result instead of an error.
func (p *Pool) expireWait(w *waiter) (*Conn, error) {
	p.mu.Lock()
	queued, full := w.queued, false
	if queued {
		// Dials serve waiters in order of arrival. A dial was therefore running for w if fewer
		// waiters for the same kind are ahead of w than there are dials.
		place, dials := 1, p.queue.byKind[w.want.kind()].dials
		for before := w.prev; before != nil && place <= dials; before = before.prev {
			if before.want.kind() == w.want.kind() {
				place++
			}
		}
		full = place > dials && p.isFull()
		p.queue.remove(w)
	}
	p.mu.Unlock()
	switch {
	case !queued:
		r := <-w.result
		return r.c, r.err
	case full:
		return nil, ErrFull
	}
	// Imitate the timeout error of package net.
	return nil, &DialError{Address: p.cfg.Address, Err: &net.OpError{Op: "dial", Net: "tcp " + p.cfg.Address, Err: os.ErrDeadlineExceeded}}
}

// isFull reports whether the pool has reached MaxConnections. p.mu must be held.
func (p *Pool) isFull() bool { return p.cfg.MaxConnections > 0 && p.open >= p.cfg.MaxConnections }

// dialForWaiters starts a dial for each waiter that lacks one, within the limits MaxDials and
// MaxConnections. It is called when a waiter is added, a dial finishes or a slot may have become
// available. p.mu must be held.
func (p *Pool) dialForWaiters() {
	for w := p.queue.first; w != nil && !p.closed && p.queue.dials < p.cfg.MaxDials; w = w.next {
		if !p.queue.needsDial(w) {
			continue
		}
		if p.isFull() && !p.evictOne() {
			return
		}
		p.startDial(w.want.kind())
	}
}

// startDial starts a dial in the background. p.mu must be held.
func (p *Pool) startDial(kind connKind) {
	p.open++
	p.queue.adjustCounts(kind, 0, 1)
	p.running.Go(func() { p.dial(kind) })
}
