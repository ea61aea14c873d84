package proxy

import (
	"errors"
	"strings"

	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/internal/base/loopdetect"
	"github.com/quorate/quorate/proxy/route"
)

// A worker can accidentally register a replica's address, for example if both use 127.0.0.1.
// Requests would then loop until the connections run out. There are two defences. A replica
// identifies itself to health checks from its own cluster, so such a worker never becomes healthy.
// And a request is never forwarded to a worker that has already received it, which also catches
// loops through another proxy.

// maxPasses is how often one request can pass through this cluster. A few passes are legitimate: an
// application can call another through the load balancer and copy the headers.
const maxPasses = 10

// loadClusterName caches the cluster's name as soon as the cluster has an ID.
func (p *Proxy) loadClusterName() {
	if p.cfg.Cluster != nil && p.cluster.Load() == nil {
		if name := loopdetect.Name(p.cfg.Cluster()); name != "" {
			p.cluster.Store(&name)
		}
	}
}

// clusterName returns the name that identifies this cluster in headers, or "" if there is none yet.
func (p *Proxy) clusterName() string {
	if name := p.cluster.Load(); name != nil {
		return *name
	}
	return ""
}

// isOwnHealthCheck reports whether the request is a health check from a replica of this cluster.
func (x *exchange) isOwnHealthCheck() bool {
	f, _ := x.req.nextHeader(loopdetect.Check, 0)
	name := x.p.clusterName()
	return f != nil && name != "" && x.req.text(f.Value) == name
}

// handleOwnHealthCheck responds to a health check from this cluster, and reports whether the
// request was one.
func (p *Proxy) handleOwnHealthCheck(x *exchange) bool {
	if !x.isOwnHealthCheck() {
		return false
	}
	x.body.init()
	x.writePlainText(loopdetect.Status, loopdetect.Text("traffic", p.cfg.Name), true, loopdetect.Replica+": traffic "+p.cfg.Name)
	return true
}

// appendPassed appends the value of the loopdetect.Passed header for a request to the worker of d.
func (x *exchange) appendPassed(to []byte, d *route.Decision) []byte {
	return loopdetect.AppendPassed(to, x.p.clusterName(), x.req.host(), x.facts.Path.Target, d.Node.Route, x.req.method)
}

// isLoop reports whether the worker of d has already received this request, or the request has
// passed through this cluster too often.
func (p *Proxy) isLoop(x *exchange, d *route.Decision) bool {
	f, next := x.req.nextHeader(loopdetect.Passed, 0)
	if f == nil || p.clusterName() == "" {
		return false
	}
	var b [loopdetect.PassedSize]byte
	here := bytesconv.UnsafeString(x.appendPassed(b[:0], d))
	for passed := 0; f != nil; f, next = x.req.nextHeader(loopdetect.Passed, next) {
		value := x.req.text(f.Value)
		if strings.HasPrefix(value, p.clusterName()) {
			passed++
		}
		if value == here || passed >= maxPasses {
			return true
		}
	}
	return false
}

// refuseLoop responds to a looping request, and logs a warning at most once a minute per worker.
func (p *Proxy) refuseLoop(x *exchange, d *route.Decision) {
	if onceAMinute(&p.workers.target(d.Node).loopLogged) {
		p.log.Warn("request goes in a circle", "request", x.req.id, "worker", d.Node.Route, "path", x.facts.Path.Match)
	}
	p.stats.countLocalResponse(localLoop)
	x.result.cause = errLoop
	x.writeLocalResponse(loopdetect.Status, "Proxy loop detected. A worker's address points back to the load balancer.", false)
}

var errLoop = errors.New("proxy loop detected")

// appendPassedHeader appends the header by which this cluster recognizes the request, and returns
// the updated line count.
func (p *Proxy) appendPassedHeader(x *exchange, d *route.Decision, to []byte, lines int) ([]byte, int) {
	if p.clusterName() == "" {
		return to, lines
	}
	to = x.appendPassed(append(to, loopdetect.Passed+": "...), d)
	return append(to, "\r\n"...), lines + 1
}
