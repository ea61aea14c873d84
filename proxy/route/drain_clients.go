package route

import (
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// A Client is a client that still uses a draining context.
type Client struct {
	Address netip.Addr
	Agent   string        // the start of its User-Agent header
	Last    time.Duration // when its last request started, on the clock of Context.Ended
}

const (
	maxClients     = 8   // per context
	maxAgentLength = 100 // in bytes
)

// recentClients holds the latest clients of a context, the most recent first.
type recentClients struct {
	mu   sync.Mutex
	list []Client
}

// RecordClient records a request to a draining context. It does not retain c.Agent.
func (x *Context) RecordClient(c Client) {
	if x.clients.Load() == nil {
		x.clients.CompareAndSwap(nil, &recentClients{list: make([]Client, 0, maxClients)})
	}
	recent := x.clients.Load()
	recent.mu.Lock()
	defer recent.mu.Unlock()
	c.Agent = c.Agent[:min(len(c.Agent), maxAgentLength)]
	at := slices.IndexFunc(recent.list, func(o Client) bool { return o.Address == c.Address && o.Agent == c.Agent })
	if at >= 0 {
		c.Agent = recent.list[at].Agent
	} else {
		c.Agent, at = strings.Clone(c.Agent), min(len(recent.list), maxClients-1)
	}
	recent.list = recent.list[:max(len(recent.list), at+1)]
	copy(recent.list[1:], recent.list[:at])
	recent.list[0] = c
}

// ClientsOf returns the recorded clients of a worker's contexts that a selector matches. An empty route
// selects all workers, and an empty path all contexts.
func (t *Table) ClientsOf(r fsm.JVMRoute, id appid.ID) (list []Client) {
	t.eachContext(r, id, func(c *Context) {
		if recent := c.clients.Load(); recent != nil {
			recent.mu.Lock()
			defer recent.mu.Unlock()
			list = append(list, recent.list...)
		}
	})
	return list
}
