package proxy

import (
	"errors"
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

var errTooManyTCPConns = errors.New("the number of connections to a TCP listener exceeds traffic.limits.tcp_connections")

// hasRoomForTCP reports whether a TCP listener can serve a new connection, and resets it otherwise. Each of
// these listeners has a limit of its own, and takes no connection from another one.
func (l *listener) hasRoomForTCP(conn *wire.Conn, limit int) bool {
	var cause error
	switch {
	case limit > 0 && l.open.Load() > int64(limit):
		cause = errTooManyTCPConns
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
