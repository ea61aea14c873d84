package proxy

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
)

// upstreamSettings is a validated, immutable version of the upstream settings. A request uses the
// version that was in effect when it arrived.
type upstreamSettings struct {
	Upstream
	connectors map[string]fsm.NodeConfig // upgrade connectors, by JVMRoute
}

// newUpstreamSettings validates u and fills in its defaults.
func newUpstreamSettings(u Upstream) (*upstreamSettings, error) {
	if u.ConnectTimeout <= 0 {
		u.ConnectTimeout = 3 * time.Second
	}
	u.QueueTimeout = cmp.Or(u.QueueTimeout, u.ConnectTimeout)
	if u.MaxResponseHeaderBytes <= 0 {
		u.MaxResponseHeaderBytes = 64 << 10
	}
	u.MaxResponseHeaderBytes = min(u.MaxResponseHeaderBytes, 1<<30) // leaves room for sums in a 32-bit int
	switch u.TLS.Verify {
	case "", "full", "ca", "none":
	default:
		return nil, fmt.Errorf("upstream TLS verify %q: must be full, ca or none", u.TLS.Verify)
	}
	connectors, err := parseConnectors(u.Upgrade.Connectors)
	if err != nil {
		return nil, err
	}
	return &upstreamSettings{u, connectors}, nil
}

// currentUpstream returns the upstream settings in effect. Code that handles a request uses
// exchange.tuning instead.
func (p *Proxy) currentUpstream() *upstreamSettings { return p.tuning.Load().upstream }

// SetUpstream replaces the upstream settings while the Proxy runs. On error, nothing changes.
//
// It replaces the connection pools that depend on a changed setting. Requests in flight complete on
// their connections, which are then closed, and queued requests move to the new pools.
func (p *Proxy) SetUpstream(u Upstream) error {
	next, err := newUpstreamSettings(u)
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	tuning := *p.tuning.Load()
	previous := tuning.upstream
	if err := p.workers.health.Reconfigure(next.Health, next.PreserveHost); err != nil {
		return err
	}
	tuning.upstream = next
	p.tuning.Store(&tuning)

	poolsChanged := !reflect.DeepEqual(previous.poolSettings(), next.poolSettings())
	tlsChanged := !previous.TLS.equal(next.TLS)
	for _, t := range p.workers.byRoute {
		t.mu.Lock()
		old := t.current.Load()
		needsNewTLS := tlsChanged && old != nil && old.usesTLS()
		if old != nil && (poolsChanged || needsNewTLS) {
			p.workers.replaceUpstream(t, old.config)
		}
		t.mu.Unlock()
		t.slots.SetLimit(next.MaxConnections)
		if tlsChanged || previous.Health != next.Health {
			t.health.RecheckIfSuspect()
		}
	}
	return nil
}

// poolSettings returns u without TLS and without the settings that no connection pool depends on.
func (u Upstream) poolSettings() Upstream {
	u.TLS = UpstreamTLS{}
	u.Health = Health{}
	u.Retry = Retry{}
	u.AJP = AJP{}
	u.Upgrade = Upgrade{Connectors: u.Upgrade.Connectors}
	u.MaxRequestTime = 0
	u.QueueTimeout = 0
	u.PreserveHost = false
	u.XForwarded = false
	u.Forwarded = false
	return u
}

// equal compares TLS settings, and the certificates in them by content.
func (a UpstreamTLS) equal(b UpstreamTLS) bool {
	sameChain := func(a, b tls.Certificate) bool { return slices.EqualFunc(a.Certificate, b.Certificate, bytes.Equal) }
	if !a.RootCAs.Equal(b.RootCAs) || !slices.EqualFunc(a.Certificates, b.Certificates, sameChain) {
		return false
	}
	a.RootCAs, b.RootCAs = nil, nil
	a.Certificates, b.Certificates = nil, nil
	return reflect.DeepEqual(a, b)
}

func (u *upstream) usesTLS() bool {
	return u.config.Type == "https" || (u.upgrades != nil && u.upgrades.usesTLS())
}
