package proxy

import (
	"cmp"
	"net/netip"
	"strings"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
)

// A waiting request holds a connection, thread or stream of its sender, which the sender also needs for other
// applications. Unless an operator has asked for the wait, a sender therefore has only a few waiting requests.

const (
	// maxWaitingOfAddress applies to any address, because it can be that of a front end that adds no header.
	maxWaitingOfAddress = 64
	// maxWaitingInBackground leaves a browser two of its six HTTP/1.1 connections.
	maxWaitingInBackground = 4
)

// A sender is whoever holds resources for a waiting request.
type sender struct {
	address    netip.AddrPort // the port is 0, unless only the request's connection counts
	maxWaiting int            // the request waits only while the sender has fewer waiting requests
}

// sender returns the sender of a request. isRequested means that wait_worker or WaitWorker is set, and isReturning that
// only the worker's proof of identity keeps the request from it. The table t shows which applications the wait could harm.
func (x *exchange) sender(t *route.Table, application appid.ID, isRequested, isReturning bool) sender {
	address := netip.AddrPortFrom(x.peer.Addr, 0)
	agent, _ := x.req.HeaderValue("User-Agent", 0)
	isBrowser := strings.HasPrefix(agent, "Mozilla/")
	switch {
	case isRequested:
		return sender{address, maxWaitingTotal}
	case x.isFromFrontEnd() && isReturning:
		return sender{address, maxWaitingOfAddress}
	case x.isFromFrontEnd(): // it would take a late response for a failure of the whole replica
		return sender{address, 0}
	case x.downstream.multiplexed():
		streams := cmp.Or(x.p.cfg.MaxStreams, maxWaitingTotal)
		return sender{netip.AddrPortFrom(x.peer.Addr, x.peer.Port), streams - streams/3}
	case isBrowser && !x.req.isNavigation() && !isReturning:
		return sender{address, maxWaitingInBackground}
	case isBrowser || servesOthers(t, application):
		return sender{address, maxWaitingOfAddress}
	}
	return sender{address, maxWaitingTotal} // such as a batch job with a thousand connections
}

// servesOthers reports whether a reachable worker has another application than the given one.
func servesOthers(t *route.Table, application appid.ID) bool {
	for d := range t.Deployments() {
		if !d.Node.Suspect() && d.Context.ID() != application {
			return true
		}
	}
	return false
}

// isFromFrontEnd reports whether the request shows signs of an HTTP proxy. A front end that sends the PROXY protocol
// is none, because each client has its own connection. Without directives, nginx adds no header, but most
// versions speak HTTP/1.0.
func (x *exchange) isFromFrontEnd() bool {
	r := &x.req
	if x.peer.Trusted && !x.peer.Named {
		return true
	}
	if r.Minor == 0 && !x.downstream.multiplexed() {
		return true
	}
	via, _ := r.HeaderValue("Via", 0)
	return via != "" || r.findHeader(http1.XForwardedFor) != nil || r.findHeader(http1.Forwarded) != nil
}
