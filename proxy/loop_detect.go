package proxy

import (
	"errors"
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/loopdetect"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/internal/local"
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
func isOwnHealthCheck(x *exchange) bool {
	name, _ := x.req.HeaderValue(loopdetect.Check, 0)
	return name != "" && name == x.p.clusterName()
}

// checkOwnHealthCheck responds to a health check from this cluster.
func checkOwnHealthCheck(x *exchange) *local.Response {
	if !isOwnHealthCheck(x) {
		return nil
	}
	r := local.Text(loopdetect.Status, loopdetect.Text("traffic", x.p.cfg.Name), loopdetect.Replica+": traffic "+x.p.cfg.Name)
	r.Close, x.result.probe = true, true
	return r
}

// appendPassed appends the value of the loopdetect.Passed header for a request to the worker of d.
func (x *exchange) appendPassed(to []byte, d *route.Decision) []byte {
	return loopdetect.AppendPassed(to, x.p.clusterName(), x.req.host(), x.facts.Path.Target, d.Node.Route, x.req.method)
}

// isLoop reports whether the worker of d has already received this request, or the request has
// passed through this cluster too often.
func isLoop(x *exchange, d *route.Decision) bool {
	value, next := x.req.HeaderValue(loopdetect.Passed, 0)
	if next == 0 || x.p.clusterName() == "" {
		return false
	}
	var b [loopdetect.PassedSize]byte
	here := bytesconv.UnsafeString(x.appendPassed(b[:0], d))
	for passed := 0; next > 0; value, next = x.req.HeaderValue(loopdetect.Passed, next) {
		if strings.HasPrefix(value, x.p.clusterName()) {
			passed++
		}
		if value == here || passed >= maxPasses {
			return true
		}
	}
	return false
}

// refuseLoop returns the response to a looping request, and logs a warning at most once a minute per worker.
func refuseLoop(x *exchange, d *route.Decision) *local.Response {
	if onceAMinute(&x.p.workers.target(d.Node).loopLogged) {
		x.p.log.Warn("request goes in a circle", "request", x.req.id, "worker", d.Node.Route, "path", x.facts.Path.Match)
	}
	return &local.Response{Status: loopdetect.Status, Message: "Proxy loop detected. A worker's address points back to the load balancer.", Reason: local.Loop, Cause: errLoop, Outcome: outcome.ProxyError}
}

var errLoop = errors.New("proxy loop detected")
