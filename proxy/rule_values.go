package proxy

import (
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/forwarded"
)

// templateValues returns the values of the variables that rules can use.
func (x *exchange) templateValues() ruletext.Values {
	o := &x.origin
	return ruletext.Values{ClientIP: o.Address, Scheme: o.Scheme(), Host: forwarded.HostOf(o.Host), RequestID: x.req.id, Source: valueSource{x}}
}

// valueSource implements ruletext.ValueSource.
type valueSource struct{ x *exchange }

func (s valueSource) FileValue(name string) string { return s.x.p.auth.HeaderValue(name) }

func (s valueSource) ReferenceValue(p *ruletext.Part) string { return s.x.matched.ReferenceValue(p) }

func (s valueSource) ClientSubject() string {
	if !s.x.facts.Certificate { // the connection can have the certificate of a front-end load balancer
		return ""
	}
	return s.x.peer.TLS.Subject()
}
