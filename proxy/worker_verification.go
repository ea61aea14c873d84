package proxy

import (
	"cmp"
	"crypto/tls"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// An application can override upstream.tls.verify. Each way to verify a worker has its own upstream,
// and so its own pools. A connection therefore never serves an application that demands more than
// its handshake has checked.

// verifyModes lists the values of worker_tls.verify, in the order of upstream.verified.
var verifyModes = [...]string{"full", "ca", "none"}

// verifyMode returns upstream.tls.verify.
func (c *UpstreamTLS) verifyMode() string { return cmp.Or(c.Verify, "full") }

// verifiedUpstream returns the counterpart of u, the worker's current upstream, that verifies
// certificates in the given way. It creates the counterpart on first use.
func (s *workerSet) verifiedUpstream(t *target, u *upstream, verify string) *upstream {
	if verify == u.verify || !u.usesTLS() {
		return u
	}
	slot := &u.verified[slices.Index(verifyModes[:], verify)]
	if other := slot.Load(); other != nil {
		return other
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if slot.Load() == nil {
		other := s.newUpstream(u.config, t, u.protocol, verify)
		other.primary = u
		slot.Store(other)
		if t.retired.Load() || t.current.Load() != u {
			other.close()
		}
	}
	return slot.Load()
}

// probeVerification returns how the health checks of a worker verify its certificate. They use the
// least strict way of its applications, because a failure takes all of them out of service.
func (s *workerSet) probeVerification(n *route.Node) string {
	global, table := s.settings().TLS.verifyMode(), s.table.Load()
	if table == nil {
		return global
	}
	return table.WeakestVerification(fsm.JVMRoute(n.Route), global)
}

// probeTLS returns the TLS configuration of a health check. virtualHost can be "".
func (s *workerSet) probeTLS(host, virtualHost, verify string) *tls.Config {
	conf := s.settings().TLS
	conf.Verify = verify
	if virtualHost == "" {
		return conf.forWorker(host, nil)
	}
	return conf.forVirtualHost(host, virtualHost)
}
