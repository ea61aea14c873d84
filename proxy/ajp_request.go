package proxy

import (
	"net/netip"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/loopdetect"
	"github.com/quorate/quorate/proxy/ajp"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
)

// AJP holds the settings for workers that speak AJP.
type AJP struct {
	MaxPacketBytes int    // of what is sent; default 8 KiB, at most 64 KiB
	Secret         string // "" = none
	// CPingAfterIdle: a connection that was idle for longer is checked with CPING before it is
	// used; 0: always.
	CPingAfterIdle time.Duration
}

func (a *AJP) packet() int {
	return min(max(a.MaxPacketBytes, ajp.MinPacket), ajp.MaxPacket)
}

// appendForward appends the FORWARD_REQUEST, and makes k.stream ready. The same headers pass as for
// HTTP, but the client's address, scheme and port have fields of their own in AJP. An error says
// that the request does not fit.
func (p *Proxy) appendForward(x *exchange, to []byte, d *route.Decision, k *ajpExchange) ([]byte, error) {
	r, in, b, f := &x.req, x.in, &x.body, &k.request
	target, stripped := stripped(x, d)
	path, query, asked := strings.Cut(target, "?")
	host := x.hostFor(k.u)
	o := &x.origin
	f.Begin(to, &ajp.Start{
		Method:     x.method,
		Old:        r.Minor == 0,
		Path:       path,
		RemoteAddr: o.Address,
		ServerName: forwarded.HostOf(host),
		ServerPort: o.ServerPort(),
		TLS:        o.HTTPS,
	})
	k.header("Host", host)
	for i := range r.Fields {
		if l := &r.Fields[i]; x.passes(l, d.Strip) || x.keeps(l) {
			k.header(view(l.Name.Of(in)), view(l.Value.Of(in)))
		}
	}
	if x.peer.Trusted && p.c.Upstream.XForwarded {
		k.repeatForwarded()
	}
	for _, line := range stripped {
		k.header("Cookie", line)
	}
	length := int64(-1)
	switch {
	case b.present && b.whole: // AJP has no trailers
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
	if p.clusterName() != "" {
		var b [loopdetect.PassedSize]byte
		f.Header(loopdetect.Passed, view(x.appendPassed(b[:0], d)))
	}
	k.header("X-Request-Id", x.id)
	k.addHeaders()
	lines := f.Headers()

	if s := p.c.Upstream.AJP.Secret; s != "" {
		f.Attribute(ajp.AttrSecret, s)
	}
	if asked {
		f.Attribute(ajp.AttrQuery, query)
	}
	if x.wanted != "" {
		f.Attribute(ajp.AttrRoute, x.wanted)
	}
	if s := x.peer.TLS; s != nil && !o.Behind { // otherwise it is the TLS of a proxy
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
	to, err := f.End(p.c.Upstream.AJP.packet())
	if limit := x.t.Limits.Headers; err == nil && limit > 0 && lines > limit {
		err = errManyFields
	}
	return to, err
}

// header appends a header, unless a rule replaces or removes it.
func (k *ajpExchange) header(name, value string) {
	if !k.x.matched.Request.Drops(name) {
		k.request.Header(name, value)
	}
}

// addHeaders appends those of rules.
func (k *ajpExchange) addHeaders() {
	if changes := k.x.matched.Request; len(changes) > 0 {
		v := k.x.values()
		for _, h := range changes {
			for _, text := range h.Lines {
				k.request.Header(h.Name, view(text.Append(k.in[:0], &v)))
			}
		}
	}
}

// keeps says whether a header of a trusted proxy passes unchanged that HTTP workers get written
// anew.
func (x *exchange) keeps(f *http1.Field) bool {
	return f.ID == http1.XForwardedServer && x.peer.Trusted || f.ID == http1.Forwarded && x.origin.Agreed
}

// repeatForwarded sends on which X-Forwarded headers a proxy in front has sent, with the values that
// workers of HTTP get: a valve of Tomcat may read them although AJP has fields for the same.
func (k *ajpExchange) repeatForwarded() {
	x, o := k.x, &k.x.origin
	if x.field(http1.XForwardedFor) != nil {
		if list := o.AppendAddresses(k.in[:0]); len(list) > 0 {
			k.header("X-Forwarded-For", strings.TrimSuffix(view(list), ", "))
		}
	}
	if x.field(http1.XForwardedHost) != nil {
		k.header("X-Forwarded-Host", o.Host)
	}
	if x.field(http1.XForwardedProto) != nil {
		k.header("X-Forwarded-Proto", o.Scheme())
	}
	if x.field(http1.XForwardedPort) != nil {
		k.header("X-Forwarded-Port", o.AskedPort)
	}
}

// here is an address of this machine that a client has connected to, and its text.
type here struct {
	addr netip.Addr
	text string
}

// localAddr is the address that the client has connected to. The text is kept, because the next
// client has most likely connected to the same one.
func (k *ajpExchange) localAddr(a netip.Addr) string {
	if a != k.here.addr {
		k.here = here{a, a.String()}
	}
	return k.here.text
}
