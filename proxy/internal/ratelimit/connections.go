package ratelimit

import "sync"

// An Admission specifies how a new connection is treated.
type Admission uint8

const (
	Dropped Admission = iota // closed immediately, and not counted
	Served
	Refused // receives an error response
)

// maxRefused is how many connections of one client can be waiting for their error response. Without
// this bound, a client could exhaust the total connection limit with refused connections.
const maxRefused = 16

// Connections counts the open connections of each client. The zero value is ready for use, and safe
// for concurrent use.
type Connections struct {
	mu   sync.Mutex
	open map[Client][Refused + 1]int32
}

// Open admits and counts a new connection.
func (c *Connections) Open(client Client, limit int) Admission {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts, a := c.open[client], Served
	if int(counts[Served]) >= limit {
		if a = Refused; counts[Refused] >= maxRefused {
			return Dropped
		}
	}
	if c.open == nil {
		c.open = map[Client][Refused + 1]int32{}
	}
	counts[a]++
	c.open[client] = counts
	return a
}

// Close stops counting a connection for which Open returned Served or Refused.
func (c *Connections) Close(client Client, a Admission) {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := c.open[client]
	if counts[a]--; counts[Served]+counts[Refused] == 0 {
		delete(c.open, client)
	} else {
		c.open[client] = counts
	}
}
