package proxy

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/internal/local"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/proxy/wire"
)

// This file connects TCP listeners with the health checks. Package health explains why most checks do not connect.

// proxyHeaderForCheck returns the PROXY header with which the listeners of a balancer start their connections, or nil.
func (p *Proxy) proxyHeaderForCheck(balancer string, conn net.Conn) []byte {
	for _, l := range p.clients.listeners {
		if l.tcp != nil && l.tcp.Balancer == balancer && l.tcp.SendProxyProtocol != 0 {
			own, worker := conn.LocalAddr().(*net.TCPAddr), conn.RemoteAddr().(*net.TCPAddr)
			return wire.FormatProxyHeader(l.tcp.SendProxyProtocol, own.AddrPort(), worker.AddrPort())
		}
	}
	return nil
}

// DoubtWorkers checks the TCP workers that other replicas have newly found unreachable. Without clients of its own,
// this replica would go on reporting that it reaches them. Only one goroutine can call it.
func (p *Proxy) DoubtWorkers(isUnreachable func(fsm.JVMRoute) bool) {
	for t := range p.workers.tcpTargets {
		wasDoubted := t.isDoubted
		t.isDoubted = isUnreachable(fsm.JVMRoute(t.node.Route))
		if t.isDoubted && !wasDoubted && !t.node.Suspect() {
			t.health.Doubt()
		}
	}
}

// Verify connects to a TCP worker on which an operator's command relies, because Check may not.
func (p *Proxy) Verify(ctx context.Context, r fsm.JVMRoute) {
	if t := p.workers.targetOf(r); t != nil {
		t.health.Verify(ctx)
	}
}

// verificationTimeout is how long an operator's command waits for VerifySubstitutes.
const verificationTimeout = 2 * time.Second

// VerifySubstitutes checks the idle TCP workers that would take over the connections of the worker r.
func (p *Proxy) VerifySubstitutes(r fsm.JVMRoute) {
	leaving := p.Table().Record(r)
	if leaving == nil || !leaving.Config.IsTCP() {
		return
	}
	ctx, cancel := context.WithTimeout(p.shutdown.lifetime, verificationTimeout)
	defer cancel()
	var checks sync.WaitGroup
	for t := range p.workers.tcpTargets {
		n := t.node.Record()
		if n.Route != r && n.Config.Balancer == leaving.Config.Balancer && t.node.InFlight() == 0 {
			checks.Go(func() { t.health.Verify(ctx) })
		}
	}
	checks.Wait()
}

// tcpTargets yields the targets of the TCP workers.
func (s *workerSet) tcpTargets(yield func(*target) bool) {
	for _, value := range s.targets.Range {
		if t := value.(*target); t.node.Record().Config.IsTCP() && !yield(t) {
			return
		}
	}
}

const (
	// maxFirstCheckWait is how long a connection waits for the first result of a health check.
	maxFirstCheckWait  = 5 * time.Second
	firstCheckInterval = 20 * time.Millisecond
)

var errUnchecked = errors.New("no worker has passed the health check yet")

// awaitFirstCheck delays a connection whose worker's role is still unknown, as after a start or with a new health
// check. It returns a refusal if that takes too long, and otherwise nil.
func (x *exchange) awaitFirstCheck() *local.Response {
	if !x.p.table.Load().HasTCPCheck(&x.facts) {
		return nil
	}
	for began := time.Now(); ; time.Sleep(firstCheckInterval) {
		d := route.Decide(x.p.table.Load(), &x.facts)
		if d.Node == nil || !d.Context.AwaitsFirstCheck() {
			return nil
		}
		if time.Since(began) >= maxFirstCheckWait || x.p.isAborting() {
			return &local.Response{Status: http.StatusServiceUnavailable, Cause: errUnchecked}
		}
	}
}

// frontEndCheckTime is how soon a front end that only checks the port closes its connection.
const frontEndCheckTime = 250 * time.Millisecond

// readAfterLocalHeader returns the first data of a connection that a front end has made on its own behalf. The result
// is an error if the front end closes at once, so that its check reaches no worker.
func (c *clientConn) readAfterLocalHeader() ([]byte, error) {
	c.conn.SetReadDeadline(time.Now().Add(frontEndCheckTime))
	first := make([]byte, 1)
	n, err := c.conn.NetConn().Read(first)
	if errors.Is(err, os.ErrDeadlineExceeded) { // it expects the worker to speak first
		return nil, nil
	}
	return first[:n], err
}
