package fsm

import (
	"slices"
	"strings"
)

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

// tcpSchema is the first schema version that has TCP workers. In earlier ones, a path like theirs is ordinary.
const tcpSchema = 10

// TCPAlias is the only alias of a TCP worker. It lists no host name, and has no pseudonym.
const TCPAlias = "*"

// tcpPath returns the only context path that a TCP worker can have, or "" for any other worker.
func (c *NodeConfig) tcpPath() Path {
	if !c.IsTCP() {
		return ""
	}
	return TCPPath(c.Balancer)
}

func (s *State) isTCPPath(p Path) bool { return s.Schema() >= tcpSchema && p.IsTCP() }

// checkTCPApps returns why a worker cannot have the aliases and contexts that c lists, or "".
func (s *State) checkTCPApps(cfg *NodeConfig, c *Command) string {
	hasOnlyOwn := slices.Equal(c.Contexts, []Path{cfg.tcpPath()}) && slices.Equal(c.Aliases, []string{TCPAlias})
	switch {
	case cfg.IsTCP() && len(c.Contexts) > 0 && !hasOnlyOwn:
		return "A TCP worker has one context and no host names: send Context=" + string(cfg.tcpPath()) + " and Alias=" + TCPAlias
	case !cfg.IsTCP() && slices.ContainsFunc(c.Contexts, s.isTCPPath):
		return "Only TCP workers have a context that starts with " + tcpPathPrefix + ", so change the context or send Type=tcp"
	}
	return ""
}

// ServesSites reports whether the declared sites of its balancer decide which requests n receives.
func (s *State) ServesSites(n *Node) bool { return !n.Config.IsTCP() && s.hasSites(n.Config.Balancer) }
