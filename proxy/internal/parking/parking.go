// Package parking lets a job wait for network events without a goroutine. The job saves its state,
// calls Lot.Park and returns. After the first event, its Run method is called on another goroutine.
//
// A job can also be resumed without a reason, so it must check its conditions, and park again if
// none of them holds. In return, no event is lost: one that occurs while the job is running ends
// its next wait immediately.
//
// On Linux, one epoll descriptor watches the sockets of all parked jobs. Elsewhere, and if the
// kernel refuses a watch, a goroutine with a minimal stack waits for the input, and disconnects are
// detected by polling.
package parking

import (
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/goroutines"
	"github.com/quorate/quorate/proxy/wire"
)

// pollInterval is how often a job is resumed to check for a disconnect that cannot be watched.
const pollInterval = 500 * time.Millisecond

// A Source is a *wire.Conn or an HTTP/2 stream.
type Source interface {
	// Notify sets the function to call when the source is interrupted or closed, and for an HTTP/2
	// stream also when data arrives. nil removes the function.
	Notify(func())
}

// A Wait lists the events that resume a job, in addition to Spot.Wake. All fields are optional.
type Wait struct {
	// Input resumes the job when it has data or EOF. The job's last read must have found no data,
	// because data that is buffered inside crypto/tls causes no event.
	Input Source
	Peer  Source // resumes the job when it disconnects
	Until time.Time
}

// A Lot holds the parked jobs of one proxy. Create it with New.
type Lot struct {
	pool   *goroutines.Pool
	poller *poller // nil if sockets cannot be watched

	waiting, resumed, turnover atomic.Int64
}

// New returns a Lot that resumes jobs on the goroutines of pool.
func New(pool *goroutines.Pool) *Lot { return &Lot{pool: pool} }

// Start starts watching sockets. Call it before the first Park. The Lot also works after an error,
// but less efficiently.
func (l *Lot) Start() (err error) {
	l.poller, err = startPoller()
	return err
}

// Stop undoes Start. All jobs must have called Spot.Leave.
func (l *Lot) Stop() {
	if l.poller != nil {
		l.poller.stop()
	}
}

// Stats returns the number of parked jobs, and how often a job has been resumed.
func (l *Lot) Stats() (waiting, resumed int64) { return l.waiting.Load(), l.resumed.Load() }

// Turnover returns how many jobs have parked for the first time or have left since the last call.
func (l *Lot) Turnover() int64 { return l.turnover.Swap(0) }

// The states of a Spot.
const (
	running  int32 = iota
	notified       // running, and an event has occurred since the job was resumed
	parked
)

// A Spot is the parking state of one job. The zero value is ready to use, and a Spot can be used
// again after Leave.
type Spot struct {
	state       atomic.Int32
	lot         *Lot // nil before the first Park and after Leave
	job         goroutines.Job
	wake        func() // Wake, stored to avoid allocating a closure
	timer       *time.Timer
	input, peer watch
}

// Park makes job run again after the first of the events in w. That can happen before Park returns,
// so the caller must not use the job's state afterwards. The sources must be the same in every call
// until Leave, except that later calls can omit the Peer.
func (l *Lot) Park(s *Spot, job goroutines.Job, w Wait) {
	l.waiting.Add(1)
	if s.lot == nil {
		s.enter(l, job, w)
	}
	if c, ok := w.Peer.(*wire.Conn); ok && !l.poller.arm(&s.peer, c, disconnectEvents) {
		w.Until = Earliest(w.Until, time.Now().Add(pollInterval))
	}
	if c, ok := w.Input.(*wire.Conn); ok && !l.poller.arm(&s.input, c, inputEvents) {
		if w.Peer != nil {
			w.Until = Earliest(w.Until, time.Now().Add(pollInterval))
		}
		_ = c.SetReadDeadline(w.Until) // fails only on a closed connection, which ends the wait too
		go l.awaitInput(c, job)
		return
	}
	s.setTimer(w.Until)
	if !s.state.CompareAndSwap(running, parked) {
		s.state.Store(running)
		l.resume(job)
	}
}

func (l *Lot) awaitInput(c *wire.Conn, job goroutines.Job) {
	_ = c.Wait() // any error recurs on the job's next read
	l.resume(job)
}

func (l *Lot) resume(job goroutines.Job) {
	l.countResumption()
	l.pool.Serve(job)
}

func (l *Lot) countResumption() {
	l.waiting.Add(-1)
	l.resumed.Add(1)
}

func (s *Spot) enter(l *Lot, job goroutines.Job, w Wait) {
	l.turnover.Add(1)
	s.lot, s.job = l, job
	if s.wake == nil {
		s.wake = s.Wake
		s.input.spot, s.peer.spot = s, s
	}
	s.input.subscribe(w.Input)
	s.peer.subscribe(w.Peer)
}

func (s *Spot) setTimer(until time.Time) {
	switch {
	case until.IsZero() && s.timer == nil:
	case until.IsZero():
		s.timer.Stop()
	case s.timer == nil:
		s.timer = time.AfterFunc(time.Until(until), s.wake)
	default:
		s.timer.Reset(time.Until(until))
	}
}

// Wake resumes the job, or ends its next wait if it is running. Any goroutine can call it at any
// time. It does not block.
func (s *Spot) Wake() {
	for {
		switch {
		case s.state.CompareAndSwap(parked, running):
			s.lot.resume(s.job)
			return
		case s.state.CompareAndSwap(running, notified), s.state.Load() == notified:
			return
		}
	}
}

// WakeHere is like Wake, but runs a parked job on the caller's goroutine, which saves a switch. The caller must
// have nothing left to do.
func (s *Spot) WakeHere() {
	if !s.state.CompareAndSwap(parked, running) {
		s.Wake()
		return
	}
	s.lot.countResumption()
	s.job.Run()
}

// Leave stops watching the sources. A job that has parked must call it before it gives them up.
func (s *Spot) Leave() {
	if s.lot == nil {
		return
	}
	s.setTimer(time.Time{})
	s.input.unsubscribe()
	s.peer.unsubscribe()
	s.lot.turnover.Add(1)
	s.lot, s.job = nil, nil
	s.state.Store(running)
}

// LeaveForGood is like Leave, for sources on which no job parks again before they are closed. It saves a system call.
func (s *Spot) LeaveForGood() {
	s.input.keepUntilClosed()
	s.peer.keepUntilClosed()
	s.Leave()
}

// A watch connects a Spot to one of its sources.
type watch struct {
	spot   *Spot
	source Source
	registration
}

func (w *watch) subscribe(source Source) {
	if w.source = source; source != nil {
		source.Notify(w.spot.wake)
	}
}

func (w *watch) unsubscribe() {
	if c, ok := w.source.(*wire.Conn); ok {
		w.spot.lot.poller.remove(w, c)
	}
	if w.source != nil {
		w.source.Notify(nil)
		w.source = nil
	}
}

// Earliest returns the earlier of two deadlines, where the zero time means no deadline.
func Earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}
