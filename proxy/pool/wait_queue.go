package pool

import (
	"net"
	"os"
	"strings"
	"time"
)

const (
	// look is how often Open calls gone while it waits.
	look = 250 * time.Millisecond
	// grace is how much longer than a dial Open waits, because the dial knows why it took so long.
	grace = 50 * time.Millisecond
)

// waiter is a waiting call of Open. Everything but timer and result is guarded by the pool's lock.
type waiter struct {
	began      time.Duration
	want       Criteria
	result     chan result // with a buffer of one, so sending never blocks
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

// queue holds the waiting calls of Open, the oldest first.
type queue struct {
	first, last *waiter
	length      int
	dials       int               // running dials, for all server names
	byName      map[string]demand // by Criteria.ServerName; has no zero values
}

// demand counts the waiting calls and the running dials for one server name.
type demand struct{ waiting, dials int }

// count adds to the numbers of waiting calls and running dials for a server name.
func (q *queue) count(name string, waiting, dials int) {
	q.length += waiting
	q.dials += dials
	d := q.byName[name]
	d.waiting += waiting
	d.dials += dials
	if d == (demand{}) {
		delete(q.byName, name)
	} else {
		q.byName[name] = d
	}
}

// needsDial reports whether fewer dials are running than calls are waiting for w's server name.
func (q *queue) needsDial(w *waiter) bool {
	d := q.byName[w.want.ServerName]
	return d.dials < d.waiting
}

func (q *queue) push(w *waiter) {
	w.queued, w.prev, w.next = true, q.last, nil
	if q.last != nil {
		q.last.next = w
	} else {
		q.first = w
	}
	q.last = w
	q.count(w.want.ServerName, 1, 0)
}

func (q *queue) remove(w *waiter) {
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
	w.queued, w.prev, w.next = false, nil, nil
	q.count(w.want.ServerName, -1, 0)
}

// answer ends a wait. The result arrives even if Open is about to give up.
func (q *queue) answer(w *waiter, c *Conn, err error) {
	q.remove(w)
	w.result <- result{c, err}
}

// Open returns an idle connection, or waits for one: a new one, or one that another request gives
// back, whichever is first. Errors are
//
//   - a [*DialError]: no connection was made within ConnectTimeout;
//   - ErrFull: MaxConnections were in use for the whole ConnectTimeout;
//   - ErrGone: cancel was closed, or gone returned true; it is called every 250 ms;
//   - ErrClosed.
//
// cancel and gone may be nil. If another connection comes first, the dial goes on, and the next
// call gets its connection.
func (p *Pool) Open(cancel <-chan struct{}, gone func() bool) (*Conn, error) {
	return p.OpenFor(false, cancel, gone)
}

// OpenFor is to Open as GetFor is to Get.
func (p *Pool) OpenFor(once bool, cancel <-chan struct{}, gone func() bool) (*Conn, error) {
	return p.OpenMatching(Criteria{Once: once}, cancel, gone)
}

// OpenMatching is Open for a connection that meets the criteria.
func (p *Pool) OpenMatching(want Criteria, cancel <-chan struct{}, gone func() bool) (*Conn, error) {
	w := p.waiters.Get().(*waiter)
	defer p.waiters.Put(w)
	for {
		if c := p.GetMatching(want); c != nil {
			return c, nil
		}
		p.lookAtOldest()
		p.mu.Lock()
		if p.closed {
			p.mu.Unlock()
			return nil, ErrClosed
		}
		if p.choose(want, p.elapsed()) < 0 {
			break
		}
		p.mu.Unlock() // a connection has just become idle
	}
	w.began, w.want = p.elapsed(), Criteria{Once: want.Once, ServerName: strings.Clone(want.ServerName)}
	p.queue.push(w)
	p.dialForWaiters()
	p.mu.Unlock()

	c, err := p.await(w, cancel, gone)
	if err != nil {
		return nil, err
	}
	c.Rested = 0
	c.handOut()
	return c, nil
}

// await returns the result for w. Then w is out of the queue, and its timer is stopped.
func (p *Pool) await(w *waiter, cancel <-chan struct{}, gone func() bool) (*Conn, error) {
	defer w.timer.Stop()
	until := w.began + p.c.ConnectTimeout + grace
	for {
		left := until - p.elapsed()
		if gone != nil {
			left = min(left, look)
		}
		w.timer.Reset(left)
		select {
		case r := <-w.result:
			return r.c, r.err
		case <-cancel:
			return nil, p.abandon(w)
		case <-w.timer.C:
		}
		if gone != nil && gone() {
			return nil, p.abandon(w)
		}
		if p.elapsed() >= until {
			return p.tooLate(w)
		}
	}
}

// abandon ends the wait of a caller that does not want a connection any more. If it has just got
// one, the next caller gets that one.
func (p *Pool) abandon(w *waiter) error {
	p.mu.Lock()
	if w.queued {
		p.queue.remove(w)
		p.mu.Unlock()
		return ErrGone
	}
	c := (<-w.result).c
	kept := c == nil || p.keep(c, p.elapsed())
	p.mu.Unlock()
	if !kept {
		p.discard(c, false)
	}
	return ErrGone
}

// tooLate ends a wait whose time is over, unless its result has just come.
func (p *Pool) tooLate(w *waiter) (*Conn, error) {
	p.mu.Lock()
	queued, full := w.queued, false
	if queued {
		// If there are as many dials as waiting calls up to this one, one of the dials was for it.
		place, dials := 1, p.queue.byName[w.want.ServerName].dials
		for before := w.prev; before != nil && place <= dials; before = before.prev {
			if before.want.ServerName == w.want.ServerName {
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
	// In the words of package net.
	return nil, &DialError{Address: p.c.Address, Err: &net.OpError{Op: "dial", Net: "tcp " + p.c.Address, Err: os.ErrDeadlineExceeded}}
}

// isFull says whether no further connection may be made. p.mu is held.
func (p *Pool) isFull() bool { return p.c.MaxConnections > 0 && p.open >= p.c.MaxConnections }

// dialForWaiters starts a dial for each waiting call of Open that has none, as far as the limits
// allow. It is called when a call begins to wait, a dial ends, or a connection is closed. p.mu is
// held.
func (p *Pool) dialForWaiters() {
	for w := p.queue.first; w != nil && !p.closed && p.queue.dials < p.c.MaxDials; w = w.next {
		if !p.queue.needsDial(w) {
			continue
		}
		if p.isFull() && !p.makeRoom() {
			return
		}
		name := w.want.ServerName
		p.open++
		p.queue.count(name, 0, 1)
		p.running.Go(func() { p.dial(name) })
	}
}
