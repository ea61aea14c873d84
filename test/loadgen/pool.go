package loadgen

import (
	"slices"
	"sync"
	"time"
)

// maxIdle is shorter than a replica's default idle timeout, so that no request coincides with that.
const maxIdle = 30 * time.Second

// A Pool holds idle connections. Its zero value is empty.
type Pool struct {
	mu   sync.Mutex
	idle []*conn // the most recently used is last
}

// take returns the most recently used connection to target, or nil.
func (p *Pool) take(target string) *conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.idle) > 0 && time.Since(p.idle[0].idleSince) > maxIdle {
		p.idle[0].close()
		p.idle = p.idle[1:]
	}
	for i, c := range slices.Backward(p.idle) {
		if c.target == target {
			p.idle = slices.Delete(p.idle, i, i+1)
			return c
		}
	}
	return nil
}

func (p *Pool) put(c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c.idleSince = time.Now()
	p.idle = append(p.idle, c)
}

// Close closes the idle connections.
func (p *Pool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.idle {
		c.close()
	}
	p.idle = nil
}
