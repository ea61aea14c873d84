package fsm

import "strings"

// TypeTCP is the NodeConfig.Type of a worker that receives the connections of TCP listeners, and no requests.
const TypeTCP = "tcp"

// tcpPathPrefix starts the context paths of TCP workers.
const tcpPathPrefix = "/tcp:"

// IsTCP reports whether the worker receives connections instead of requests.
func (c *NodeConfig) IsTCP() bool { return c.Type == TypeTCP }

// TCPPath returns the context path of a balancer's TCP workers. It names their application, so that drains, holds,
// outages and rollouts need no special case. No request is routed by it.
func TCPPath(balancer string) Path { return Path(tcpPathPrefix + Lower(balancer)) }

// TCPBalancer reverses TCPPath. It returns false for the path of any other application.
func (p Path) TCPBalancer() (balancer string, isTCP bool) {
	return strings.CutPrefix(string(p), tcpPathPrefix)
}

// IsTCP reports whether p names the application of TCP workers.
func (p Path) IsTCP() bool { return strings.HasPrefix(string(p), tcpPathPrefix) }
