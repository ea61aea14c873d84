package proxy

import (
	"net/netip"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/loopdetect"
	"github.com/quorate/quorate/proxy/ajp"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
)

// AJP holds the settings for AJP workers.
type AJP struct {
	MaxPacketBytes int    // the size limit of outgoing packets; default 8 KiB, at most 64 KiB
	Secret         string // the AJP connector's shared secret; not sent if empty
	// CPingAfterIdle is the idle time after which a connection is checked with CPING before reuse.
	// If it is 0, every connection is checked.
	CPingAfterIdle time.Duration
}

func (a *AJP) packetSize() int {
	return min(max(a.MaxPacketBytes, ajp.MinPacket), ajp.MaxPacket)
}

// appendForward appends the FORWARD_REQUEST packet and resets k.stream. It forwards the same
// headers as for HTTP, but AJP has dedicated fields for the client's address, scheme and port. It
// returns an error if the request exceeds the packet size or the header limit.
func (k *ajpTransport) appendForward(to []byte, d *route.Decision) ([]byte, error) {
	x := k.x
	r, in := &x.req, x.req.buf
	b := &x.body
	f := &k.request
	target, stripped := upstreamTarget(x, d)
	path, query, asked := strings.Cut(target, "?")
	host := x.hostFor(k.u)
	o := &x.origin
	f.Begin(to, &ajp.Start{
		Method:     x.req.method,
		Old:        r.Minor == 0,
		Path:       path,
		RemoteAddr: o.Address,
		ServerName: forwarded.HostOf(host),
		ServerPort: o.ServerPort(),
		TLS:        o.HTTPS,
	})
	k.addHeader("Host", host)
	for i := range r.Fields {
		if l := &r.Fields[i]; x.shouldForward(l, d.Strip) || k.passesUnchanged(l) {
			k.addHeader(bytesconv.UnsafeString(l.Name.Of(in)), bytesconv.UnsafeString(l.Value.Of(in)))
		}
	}
	if x.peer.Trusted && x.tuning.upstream.XForwarded {
		k.repeatForwarded()
	}
	for _, line := range stripped {
		k.addHeader("Cookie", line)
	}
	length := int64(-1)
	switch {
	case b.present && b.complete: // the whole body has arrived; send its length, since AJP cannot carry trailers anyway
		length = int64(b.end - b.start)
	case b.chunked:
		f.Chunked()
	case b.present, r.HasLength:
		length = max(0, r.Length)
	}
	if length >= 0 {
		f.Length(length)
	}
	k.stream.Reset(length > 0)
	if x.p.clusterName() != "" {
		var b [loopdetect.PassedSize]byte
		f.Header(loopdetect.Passed, bytesconv.UnsafeString(x.appendPassed(b[:0], d)))
	}
	k.addHeader("X-Request-Id", x.req.id)
	if x.trace.Enabled() {
		x.response.rewritten = x.trace.AppendParent(x.response.rewritten[:0], x.attempt.logged().Span) // unused until the response
		k.addHeader("traceparent", bytesconv.UnsafeString(x.response.rewritten))
	}
	k.addRuleHeaders()
	lines := f.Headers()

	if s := x.tuning.upstream.AJP.Secret; s != "" {
		f.Attribute(ajp.AttrSecret, s)
	}
	if x.login.User != "" {
		f.Attribute(ajp.AttrRemoteUser, x.login.User)
		f.Attribute(ajp.AttrAuthType, x.login.Type)
	}
	if asked {
		f.Attribute(ajp.AttrQuery, query)
	}
	if x.result.sessionRoute != "" {
		f.Attribute(ajp.AttrRoute, x.result.sessionRoute)
	}
	if s := x.peer.TLS; s != nil && x.peerIsClient() {
		if s.Certificate != "" {
			f.Attribute(ajp.AttrCertificate, s.Certificate)
		}
		f.Attribute(ajp.AttrCipher, s.Cipher)
		f.KeySize(s.Bits)
		f.RequestAttribute(ajp.SSLProtocol, s.Version)
	}
	if o.Port != 0 {
		f.RequestNumber(ajp.RemotePort, int(o.Port))
	}
	if here := k.localAddr(x.peer.Local.Addr()); here != "" {
		f.RequestAttribute(ajp.LocalAddr, here)
	}
	if d.IsDraining() { // as mod_jk does, for Tomcat's LoadBalancerDrainingValve
		f.RequestAttribute("JK_LB_ACTIVATION", "DIS")
	} else {
		f.RequestAttribute("JK_LB_ACTIVATION", "ACT")
	}
	k.addRuleAttributes()
	to, err := f.End(x.tuning.upstream.AJP.packetSize())
	switch large, isLarge := err.(*ajp.SizeError); {
	case isLarge && large.Target:
		err = protocolLimitError{err, 414}
	case isLarge:
		err = protocolLimitError{err, 431}
	case err != nil:
		err = protocolLimitError{err, 400}
	case x.tuning.Limits.exceedsHeaders(lines):
		err = errManyFields
	}
	return to, err
}

// addHeader appends a header with the edits of rules, unless a rule replaces or removes it.
func (k *ajpTransport) addHeader(name, value string) {
	if changes := k.x.matched.Request; len(changes) > 0 && changes.Edits(name) {
		v := k.x.templateValues()
		k.request.Header(name, bytesconv.UnsafeString(changes.AppendEdited(k.in[:0], name, value, &v)))
	} else if !changes.Drops(name) {
		k.request.Header(name, value)
	}
}

// addRuleHeaders appends the request headers that rules set.
func (k *ajpTransport) addRuleHeaders() {
	if changes := k.x.matched.Request; len(changes) > 0 {
		v := k.x.templateValues()
		for _, h := range changes {
			for _, text := range h.Lines {
				k.request.Header(h.Name, bytesconv.UnsafeString(text.Append(k.in[:0], &v)))
			}
		}
	}
}

// addRuleAttributes appends the request attributes that rules set, except those with an empty value.
func (k *ajpTransport) addRuleAttributes() {
	for name, text := range k.x.matched.AJPAttributes {
		v := k.x.templateValues()
		if value := text.Append(k.in[:0], &v); len(value) > 0 {
			k.request.RequestAttribute(name, bytesconv.UnsafeString(value))
		}
	}
}

// passesUnchanged reports whether f is a forwarding header from a trusted proxy that is passed to AJP
// workers unchanged. For HTTP workers, quorate regenerates these headers instead.
func (k *ajpTransport) passesUnchanged(f *http1.Field) bool {
	switch f.ID {
	case http1.XForwardedServer:
		return k.x.peer.Trusted
	case http1.Forwarded:
		return k.x.origin.Agreed
	}
	return false
}

// repeatForwarded appends the X-Forwarded headers that a front-end proxy sent, with the values that
// an HTTP worker would receive. AJP has equivalent fields, but a Tomcat valve may read the headers.
func (k *ajpTransport) repeatForwarded() {
	x, o := k.x, &k.x.origin
	if x.req.findHeader(http1.XForwardedFor) != nil {
		if list := o.AppendAddresses(k.in[:0]); len(list) > 0 {
			k.addHeader("X-Forwarded-For", strings.TrimSuffix(bytesconv.UnsafeString(list), ", "))
		}
	}
	if x.req.findHeader(http1.XForwardedHost) != nil {
		k.addHeader("X-Forwarded-Host", o.Host)
	}
	if x.req.findHeader(http1.XForwardedProto) != nil {
		k.addHeader("X-Forwarded-Proto", o.Scheme())
	}
	if x.req.findHeader(http1.XForwardedPort) != nil {
		k.addHeader("X-Forwarded-Port", o.AskedPort)
	}
}

// A localAddrCache holds the most recent local address and its string form.
type localAddrCache struct {
	addr netip.Addr
	text string
}

// localAddr returns a.String(). The result is cached to avoid an allocation, because most clients
// connect to the same address.
func (k *ajpTransport) localAddr(a netip.Addr) string {
	if a != k.lastLocalAddr.addr {
		k.lastLocalAddr = localAddrCache{a, a.String()}
	}
	return k.lastLocalAddr.text
}
