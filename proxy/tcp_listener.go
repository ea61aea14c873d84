package proxy

import (
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/proxy/wire"
)

// TCP holds the settings of a listener that forwards connections instead of requests.
type TCP struct {
	Balancer          string
	AllowedCIDRs      []netip.Prefix // empty admits all clients
	SendProxyProtocol int            // the version of the PROXY header for workers; 0 sends none
	IdleTimeout       time.Duration  // 0 disables it
}

// Allows reports whether the listener admits a client.
func (t *TCP) Allows(client netip.Addr) bool {
	contains := func(network netip.Prefix) bool { return network.Contains(client) }
	return len(t.AllowedCIDRs) == 0 || slices.ContainsFunc(t.AllowedCIDRs, contains)
}

// A tcpListener is the part of a listener that only TCP listeners have.
type tcpListener struct {
	TCP
	request route.Request
	results [len(tcpResults)]atomic.Uint64

	successor atomic.Pointer[TCP] // nil before NarrowTCPAllowlists
}

// admits reports whether the listener allows a client, and so does any process that has replaced this one.
func (l *tcpListener) admits(client netip.Addr) bool {
	next := l.successor.Load()
	return l.Allows(client) && (next == nil || next.Allows(client))
}

func newTCPListener(settings TCP) *tcpListener {
	return &tcpListener{TCP: settings, request: route.NewTCPRequest(settings.Balancer)}
}

// How a connection can end, as indexes of tcpResults.
const (
	tcpForwarded = iota
	tcpFailed
	tcpRefused
	tcpOverLimit
)

var tcpResults = [...]string{tcpForwarded: "forwarded", tcpFailed: "failed", tcpRefused: "refused", tcpOverLimit: "over_limit"}

var descTCPConnections = newDesc("tcp_connections_total", "Connections to a TCP listener that have ended.", "listener", "balancer", "result")

func (l *listener) collectTCPResults(ch chan<- prometheus.Metric) {
	if l.tcp == nil {
		return
	}
	for i, result := range tcpResults {
		ch <- prometheus.MustNewConstMetric(descTCPConnections, prometheus.CounterValue, float64(l.tcp.results[i].Load()), l.label, l.tcp.Balancer, result)
	}
}

// A tcpLimitError reports that a TCP listener, or all of them together, have reached a limit.
type tcpLimitError struct {
	listener string // "" for all
	limit    int
}

func (e tcpLimitError) Error() string {
	if e.listener == "" {
		return fmt.Sprintf("the TCP listeners have the %d connections that the open file limit allows them", e.limit)
	}
	return fmt.Sprintf("the TCP listener %s has the %d connections that traffic.limits.tcp_connections and the open file limit allow", e.listener, e.limit)
}

// hasRoomForTCP reports whether a TCP listener can serve a new connection, and resets it otherwise. It never
// closes another connection to make room.
func (l *listener) hasRoomForTCP(conn *wire.Conn, limits *Limits) bool {
	var cause error
	switch {
	case limits.TCPConnections > 0 && l.openInReplica() > int64(limits.TCPConnections):
		cause = tcpLimitError{l.label, limits.TCPConnections}
	case limits.AllTCPConnections > 0 && l.p.clients.tcp.Load() > int64(limits.AllTCPConnections):
		cause = tcpLimitError{"", limits.AllTCPConnections}
	case l.files.Scarce(conn):
		cause = errFilesScarce
	default:
		return true
	}
	l.p.recordRefusal(cause)
	l.tcp.results[tcpOverLimit].Add(1)
	conn.Reset()
	return false
}
