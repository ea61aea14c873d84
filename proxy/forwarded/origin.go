package forwarded

import (
	"net/netip"
	"strconv"
	"strings"
	"unsafe"

	"github.com/quorate/quorate/proxy/http1"
)

// Origin is who the client is, and how its request came to the first server that it met: to this
// replica, or to a trusted proxy in front. All that tells of the client asks here. Its strings are
// valid as long as the buffer of the request.
type Origin struct {
	// Address is the client's address, or the address of the last trusted proxy if that proxy hides its client or
	// reports it in a malformed header.
	Address string
	// Addr is the address for access control. It is the zero Addr, which no network contains, if the client is hidden
	// or malformed: such a client must not gain the rights of the proxy.
	Addr netip.Addr

	Port      uint16 // of the client's connection; 0: not known
	HTTPS     bool   // it came by https
	Host      string // what it asked for, as in Host; "": it did not say
	AskedPort string // the port that it asked for
	Behind    bool   // a trusted proxy in front says so, and the connection is that proxy's
	Agreed    bool   // the Forwarded of that proxy says the same

	told bool // see Tell
	request
}

// request is the head that a peer has sent.
type request struct {
	peer    *Peer
	trusted []netip.Prefix
	fields  []http1.Field
	buffer  []byte // fields point into it
	host    string // the value of Host
}

func (r *request) value(f *http1.Field) string { return view(f.Value.Of(r.buffer)) }

// view is b as a string. The string must not outlive b.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// Scheme is http or https.
func (o *Origin) Scheme() string { return scheme(o.HTTPS) }

func scheme(https bool) string {
	if https {
		return "https"
	}
	return "http"
}

// Direct says whether the client has connected to the port of this replica that it asked for. If not,
// a proxy or a mapping of ports is in front.
func (o *Origin) Direct() bool {
	return !o.Behind && !o.peer.Named && portNumber(o.AskedPort) == o.peer.Local.Port()
}

// Find makes o the origin of a request that was parsed from buffer. Only a trusted peer is believed.
func (o *Origin) Find(r *http1.Request, buffer []byte, peer *Peer, trusted []netip.Prefix) {
	host := view(r.Host.Of(buffer))
	*o = Origin{Address: peer.Address, Addr: peer.Addr, Port: peer.Port, HTTPS: peer.Secure, Host: host,
		request: request{peer, trusted, r.Fields, buffer, host}}
	if peer.Trusted {
		o.askFront()
	}
	o.completePort()
}

// completePort notes the port that was asked for, if nobody has said one.
func (o *Origin) completePort() {
	if o.AskedPort == "" {
		o.AskedPort = portOf(o.Host)
	}
	usual, other := "80", "443"
	if o.HTTPS {
		usual, other = other, usual
	}
	// Of two proxies one may have told the scheme and the other one the port. No address begins with
	// https and ends with :80.
	if o.AskedPort == "" || o.Behind && o.AskedPort == other {
		o.AskedPort = usual
	}
}

// Tell makes o what a rule of the operator says in X-Forwarded-Proto, -Host and -Port, so that everything that
// the worker is told agrees. "" says nothing.
func (o *Origin) Tell(scheme, host, port string) {
	if scheme == "" && host == "" && port == "" {
		return
	}
	before := *o
	o.cameBy(scheme)
	o.asksFor(host)
	if o.Host != before.Host {
		o.AskedPort = ""
	}
	if portNumber(port) > 0 {
		o.AskedPort = port
	}
	o.Behind = o.Behind || o.HTTPS != before.HTTPS
	o.completePort()
	o.told = o.told || o.AskedPort != before.AskedPort
	o.Agreed = o.Agreed && o.HTTPS == before.HTTPS && o.Host == before.Host
}

// ServerPort is the port that the client has reached, as AJP tells it: that of the connection, unless somebody in
// front knows better.
func (o *Origin) ServerPort() int {
	if o.Behind || o.told {
		return int(portNumber(o.AskedPort))
	}
	return int(o.peer.Local.Port())
}

// askFront takes over what proxies in front say: in X-Forwarded-For, -Proto, -Host and -Port, else in
// Forwarded. Clients can send both. Since most proxies write X-Forwarded-For, Forwarded names client
// and host only if that is missing.
func (o *Origin) askFront() {
	direct := *o
	h, wellFormed := o.forwarded()
	o.asksFor(unquote(h.host))
	known := o.cameBy(unquote(h.scheme))
	f := *o // according to Forwarded
	*o = direct
	hops := o.forwardedFor()
	if hops == 0 {
		*o = f
	}
	o.HTTPS = f.HTTPS
	scheme, host, port := o.said(http1.XForwardedProto, hops), o.said(http1.XForwardedHost, hops), o.said(http1.XForwardedPort, hops)
	o.asksFor(host)
	if portNumber(port) > 0 {
		o.AskedPort = port
	}
	if !o.cameBy(scheme) && !known && o.AskedPort == "443" {
		o.HTTPS = true
	}
	o.Behind = f.Behind || hops > 0 || scheme != "" || host != "" || port != ""
	o.Agreed = f.Behind && wellFormed && f.Address == o.Address && f.HTTPS == o.HTTPS && f.Host == o.Host
}

// cameBy notes the scheme that a proxy says, and reports whether it is one.
func (o *Origin) cameBy(scheme string) bool {
	switch {
	case strings.EqualFold(scheme, "https"), strings.EqualFold(scheme, "wss"):
		o.HTTPS = true
	case strings.EqualFold(scheme, "http"), strings.EqualFold(scheme, "ws"):
		o.HTTPS = false
	default:
		return false
	}
	return true
}

// asksFor notes the host that a proxy says, if it is one.
func (o *Origin) asksFor(host string) {
	if http1.ValidHost(host) {
		o.Host = host
	}
}

// client records the client that a trusted proxy reports, and returns whether text is an address. Some proxies add
// the port, or write IPv4 addresses in IPv6 form.
func (o *Origin) client(text string) (netip.Addr, bool) {
	address, port, a := splitAddress(text)
	if o.Addr = a; a.IsValid() {
		o.Address, o.Port = address, portNumber(port)
	}
	return a, a.IsValid()
}

// forwardedFor finds the client in X-Forwarded-For. It reads from the right, and skips trusted
// addresses. An element that is no address ends the search. The result is how many proxies have
// passed the request on since the client sent it; 0: the header is missing.
func (o *Origin) forwardedFor() (hops int) {
	list := o.list(http1.XForwardedFor)
	for {
		item, ok := list.previous()
		if !ok {
			return hops
		}
		a, ok := o.client(item)
		if !ok {
			return max(hops, 1)
		}
		hops++
		if !Trusts(o.trusted, a) {
			return hops
		}
	}
}

// said returns what the proxy that the client has met says in a list to which each proxy adds an
// element, or which one of them has replaced.
func (r *request) said(id http1.Name, hops int) (value string) {
	list := r.list(id)
	for range max(hops, 1) {
		item, ok := list.previous()
		if !ok {
			break
		}
		value = item
	}
	return value
}

// forwarded finds the client in Forwarded (RFC 7239) by the same rules as forwardedFor, and returns the element that
// reports it. Nothing to the left of a malformed element is used. wellFormed describes the whole header, including
// the elements that the client has sent.
func (o *Origin) forwarded() (found hop, wellFormed bool) {
	searching := true
	for list := o.list(http1.Forwarded); list.advance(); {
		first := !o.Behind
		o.Behind = true
		h, before, ok := cutLastElement(list.rest)
		if !ok {
			if searching {
				o.Addr = netip.Addr{}
			}
			return found, false
		}
		list.rest = before
		if !searching {
			continue
		}
		searching = false
		isAddress := false
		if h.client != "" {
			_, isAddress = o.client(h.client)
			searching = Trusts(o.trusted, o.Addr)
		}
		if first || isAddress {
			found = h
		}
	}
	return found, true
}

// splitAddress separates an address from its optional port. a is not valid unless all of s is well-formed.
func splitAddress(s string) (address, port string, a netip.Addr) {
	address = unquote(s)
	if inner, bracketed := strings.CutPrefix(address, "["); bracketed {
		var closed bool
		address, port, closed = strings.Cut(inner, "]")
		if !closed || port != "" && port[0] != ':' {
			return "", "", a
		}
		port = strings.TrimPrefix(port, ":")
	} else if before, after, ok := strings.Cut(address, ":"); ok && strings.IndexByte(after, ':') < 0 {
		address, port = before, after
	}
	address, zone, zoned := strings.Cut(address, "%")
	if !isNodePort(port) || zoned && (!http1.ValidFieldName(zone) || !strings.Contains(address, ":")) {
		return "", "", a
	}
	a, _ = netip.ParseAddr(address)
	if a.Is4In6() && strings.IndexByte(address, '.') > 0 {
		address = address[strings.LastIndexByte(address, ':')+1:]
	}
	return address, port, a.Unmap()
}

// isNodePort reports whether s is empty, a port number or an obfuscated port (RFC 7239, section 6).
func isNodePort(s string) bool {
	if strings.HasPrefix(s, "_") {
		return http1.ValidFieldName(s)
	}
	return len(s) <= 5 && strings.Trim(s, "0123456789") == ""
}

// portNumber is 0 if s is no port.
func portNumber(s string) uint16 {
	if s == "" {
		return 0
	}
	n, err := strconv.ParseUint(s, 10, 16)
	if err != nil {
		return 0
	}
	return uint16(n)
}

// portOf is the port in a Host, "" if it has none.
func portOf(host string) string {
	i := strings.LastIndexByte(host, ':')
	if i < 0 || strings.IndexByte(host[i:], ']') >= 0 {
		return ""
	}
	return host[i+1:]
}

// HostOf is the value of Host without the port.
func HostOf(host string) string {
	if port := portOf(host); port != "" {
		return host[:len(host)-len(port)-1]
	}
	return strings.TrimSuffix(host, ":")
}
