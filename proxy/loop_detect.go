package proxy

import (
	"errors"
	"strings"

	"github.com/quorate/quorate/internal/base/loopdetect"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
)

// A worker may register the address of a replica: its own is 127.0.0.1, and so is the replica's. Then
// requests would go round until no connection is left. A replica tells a check of its own cluster who
// it is, so such a worker is never up. And it does not send a request to a worker that has had the
// same one before: a proxy behind a worker may lead it back here, too.

// maxPassed is how often a request may pass this cluster. An application that calls another one through
// the balancer, and copies the headers, needs a few.
const maxPassed = 10

// learnCluster asks for the name of the cluster until there is one.
func (p *Proxy) learnCluster() {
	if p.c.Cluster != nil && p.cluster.Load() == nil {
		if name := loopdetect.Name(p.c.Cluster()); name != "" {
			p.cluster.Store(&name)
		}
	}
}

// clusterName is how this cluster calls itself in headers; "" while it has no name.
func (p *Proxy) clusterName() string {
	if name := p.cluster.Load(); name != nil {
		return *name
	}
	return ""
}

// named returns the next line with this name from the place at on, nil if there is none. The name must
// be one that package http1 does not know.
func (x *exchange) named(name string, at int) (*http1.Field, int) {
	for ; at < len(x.req.Fields); at++ {
		f := &x.req.Fields[at]
		if f.ID == http1.Other && f.Name.Len() == len(name) && strings.EqualFold(view(f.Name.Of(x.in)), name) {
			return f, at + 1
		}
	}
	return nil, at
}

// isCheck says whether a request is a check by a replica of this cluster.
func (x *exchange) isCheck() bool {
	f, _ := x.named(loopdetect.Check, 0)
	name := x.p.clusterName()
	return f != nil && name != "" && view(f.Value.Of(x.in)) == name
}

// answerCheck answers a check by a replica of this cluster. False: the request is none.
func (p *Proxy) answerCheck(x *exchange) bool {
	if !x.isCheck() {
		return false
	}
	x.noteBody()
	x.plain(loopdetect.Status, loopdetect.Text("traffic", p.c.Name), true, loopdetect.Replica+": traffic "+p.c.Name)
	return true
}

// appendPassed appends the value of loop.Passed for a request to the worker of d.
func (x *exchange) appendPassed(to []byte, d *route.Decision) []byte {
	return loopdetect.AppendPassed(to, x.p.clusterName(), view(x.req.Host.Of(x.in)), x.facts.Path.Target, d.Node.Route, x.method)
}

// circles says whether the worker has had this request before, or the request has passed this cluster
// too often.
func (p *Proxy) circles(x *exchange, d *route.Decision) bool {
	f, next := x.named(loopdetect.Passed, 0)
	if f == nil || p.clusterName() == "" {
		return false
	}
	var b [loopdetect.PassedSize]byte
	here := view(x.appendPassed(b[:0], d))
	for passed := 0; f != nil; f, next = x.named(loopdetect.Passed, next) {
		value := view(f.Value.Of(x.in))
		if strings.HasPrefix(value, p.clusterName()) {
			passed++
		}
		if value == here || passed >= maxPassed {
			return true
		}
	}
	return false
}

// refuseCircle answers a request that would go in a circle. The log names the worker once a minute.
func (p *Proxy) refuseCircle(x *exchange, d *route.Decision) {
	if onceAMinute(&p.target(d.Node).circled) {
		p.log.Warn("request goes in a circle", "request", x.id, "worker", d.Node.Route, "path", x.facts.Path.Match)
	}
	p.stats.own(ownLoop)
	x.cause = errCircle
	x.answer(loopdetect.Status, "Proxy loop detected. A worker's address points back to the load balancer.", false)
}

var errCircle = errors.New("proxy loop detected")

// appendPassed appends the line by which this cluster recognises the request, and counts it.
func (p *Proxy) appendPassed(x *exchange, d *route.Decision, to []byte, lines int) ([]byte, int) {
	if p.clusterName() == "" {
		return to, lines
	}
	to = x.appendPassed(append(to, loopdetect.Passed+": "...), d)
	return append(to, "\r\n"...), lines + 1
}
