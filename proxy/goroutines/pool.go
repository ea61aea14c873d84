// Package goroutines provides a goroutine pool and adaptive yielding for the data path. A new
// goroutine has a 2 KB stack, and growing it during the first request costs more than starting the
// goroutine, so the pool reuses goroutines whose stacks have already grown.
package goroutines

import (
	"sync"
	"sync/atomic"
)

// A Pool runs jobs on reusable goroutines. It keeps at most maxIdle idle ones, and Shrink stops
// them gradually. Create it with New.
type Pool struct {
	work chan Job // idle goroutines wait on this channel; a nil Job makes one of them exit
	idle atomic.Int64
	all  sync.WaitGroup
}

// A Job is a unit of work: a client connection or an HTTP/2 request.
type Job interface{ Run() }

// New returns an empty Pool.
func New() *Pool { return &Pool{work: make(chan Job)} }

// maxIdle is the maximum number of idle goroutines.
const maxIdle = 64

// Serve starts j on an idle goroutine, or on a new one if none is idle. It does not block.
func (p *Pool) Serve(j Job) {
	select {
	case p.work <- j:
	default:
		p.all.Add(1)
		go p.runJobs(j)
	}
}

func (p *Pool) runJobs(j Job) {
	defer p.all.Done()
	for ; j != nil; j = p.nextJob() {
		j.Run()
	}
}

// nextJob waits for another job. It returns nil if the goroutine should exit.
func (p *Pool) nextJob() Job {
	defer p.idle.Add(-1)
	if p.idle.Add(1) > maxIdle {
		return nil
	}
	return <-p.work
}

// Shrink stops a quarter of the idle goroutines.
func (p *Pool) Shrink() {
	for range p.idle.Load()/4 + 1 {
		select {
		case p.work <- nil:
		default:
			return
		}
	}
}

// End stops all goroutines and waits for running jobs. Serve must not be called afterwards.
func (p *Pool) End() {
	close(p.work)
	p.all.Wait()
}
