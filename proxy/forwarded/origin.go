package forwarded

import (
	"net/netip"
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
)

// Origin describes the client and its request as received by the first server on the path, which is
// this replica or a trusted front-end proxy. It is the single source of client information in the
// proxy. Its strings are valid only as long as the request buffer.
type Origin struct {
	// Address is the client's address, or the address of the last trusted proxy if that proxy hides its client or
	// reports it in a malformed header.
	Address string
	// Addr is the address for access control. It is the zero Addr, which no network contains, if the client is hidden
	// or malformed: such a client must not gain the rights of the proxy.
	Addr netip.Addr
	// OtherAddr is nil, unless Forwarded names another client than X-Forwarded-For. The client may then
	// have forged either header, so access control must hold for this address too.
	OtherAddr *netip.Addr

	Host      string // the Host header that the client sent; "" if none
	AskedPort string // the port in the URL that the client requested
	Port      uint16 // the client's source port; 0 if unknown
	HTTPS     bool   // the client used HTTPS
	Behind    bool   // the peer is a trusted proxy that sent forwarding headers
	Agreed    bool   // the trusted proxy's Forwarded header is consistent with this Origin

	portFromRule bool // a routing rule has overridden AskedPort; see the Tell method
	request
}

// request is the header section as received from the peer.
type request struct {
	peer    *Peer
	trusted []netip.Prefix
	fields  []http1.Field
	buffer  []byte // the buffer to which fields refer
	host    string // the Host header
}

func (r *request) fieldValue(f *http1.Field) string {
	return bytesconv.UnsafeString(f.Value.Of(r.buffer))
}

// Scheme returns "http" or "https".
func (o *Origin) Scheme() string { return schemeName(o.HTTPS) }

func schemeName(https bool) string {
	if https {
		return "https"
	}
	return "http"
}

// Direct reports whether the client connected directly to this replica, on the port that it
// requested. It is false behind a proxy or a port mapping.
func (o *Origin) Direct() bool {
	return !o.Behind && !o.peer.Named && portNumber(o.AskedPort) == o.peer.Local.Port()
}

// Find sets o to the origin of r, which was parsed from buffer. Forwarding headers are used only if
// the peer is trusted.
func (o *Origin) Find(r *http1.Request, buffer []byte, peer *Peer, trusted []netip.Prefix) {
	host := bytesconv.UnsafeString(r.Host.Of(buffer))
	*o = Origin{Address: peer.Address, Addr: peer.Addr, Port: peer.Port, HTTPS: peer.Secure, Host: host,
		request: request{peer, trusted, r.Fields, buffer, host}}
	if peer.Trusted {
		o.applyProxyHeaders()
	}
	o.completePort()
}

// completePort derives AskedPort from the host or the scheme if no header has specified it.
func (o *Origin) completePort() {
	if o.AskedPort == "" {
		o.AskedPort = portOf(o.Host)
	}
	usual, other := "80", "443"
	if o.HTTPS {
		usual, other = other, usual
	}
	// In a chain of proxies, different proxies can report the scheme and the port. Assume that this
	// has happened if the result is https on port 80 or http on port 443, and use the scheme's
	// default port instead.
	if o.AskedPort == "" || (o.Behind && o.AskedPort == other) {
		o.AskedPort = usual
	}
}

// Tell overrides o with the X-Forwarded-Proto, -Host and -Port values that a rule sets, so that all
// headers sent to the worker are consistent. Empty arguments are ignored.
func (o *Origin) Tell(scheme, host, port string) {
	if scheme == "" && host == "" && port == "" {
		return
	}
	before := *o
	o.setScheme(scheme)
	o.setHost(host)
	if o.Host != before.Host {
		o.AskedPort = ""
	}
	if portNumber(port) > 0 {
		o.AskedPort = port
	}
	o.Behind = o.Behind || o.HTTPS != before.HTTPS
	o.completePort()
	o.portFromRule = o.portFromRule || o.AskedPort != before.AskedPort
	o.Agreed = o.Agreed && o.HTTPS == before.HTTPS && o.Host == before.Host
}

// ServerPort returns the server port for AJP. It is the connection's local port, unless a trusted
// proxy or a rule specifies the port.
func (o *Origin) ServerPort() int {
	if o.Behind || o.portFromRule {
		return int(portNumber(o.AskedPort))
	}
	return int(o.peer.Local.Port())
}

// applyProxyHeaders updates o from X-Forwarded-For, -Proto, -Host and -Port, falling back to the
// Forwarded header. A client can forge whichever of the two header families the front-end proxy
// does not write. Most proxies write X-Forwarded-For, so Forwarded supplies the client and the host
// exactly if X-Forwarded-For is absent.
func (o *Origin) applyProxyHeaders() {
	direct := *o
	h, wellFormed := o.parseForwarded()
	o.setHost(bytesconv.TrimQuotes(h.host))
	known := o.setScheme(bytesconv.TrimQuotes(h.scheme))
	f := *o // the origin according to the Forwarded header alone
	*o = direct
	hops := o.parseXForwardedFor()
	if hops == 0 {
		*o = f
	}
	if f.Behind && f.Addr != o.Addr && f.Addr != direct.Addr && !Trusts(o.trusted, f.Addr) {
		o.OtherAddr = new(f.Addr)
	}
	o.HTTPS = f.HTTPS
	scheme := o.firstHopValue(http1.XForwardedProto, hops)
	host := o.firstHopValue(http1.XForwardedHost, hops)
	port := o.firstHopValue(http1.XForwardedPort, hops)
	if hops > 0 || h.host == "" {
		o.setHost(host)
	}
	if portNumber(port) > 0 {
		o.AskedPort = port
	}
	if !o.setScheme(scheme) && !known && o.AskedPort == "443" {
		o.HTTPS = true
	}
	describesURL := scheme != "" || host != "" || port != ""
	o.Behind = f.Behind || hops > 0 || describesURL
	o.Agreed = false
	if f.Behind && wellFormed {
		o.Agreed = f.Address == o.Address && f.HTTPS == o.HTTPS && f.Host == o.Host
	}
}

// setScheme records the scheme that a proxy reports. It returns false if the scheme is unknown.
func (o *Origin) setScheme(scheme string) bool {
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

// setHost records the host that a proxy reports, if it is valid.
func (o *Origin) setHost(host string) {
	if http1.ValidHost(host) {
		o.Host = host
	}
}

// setClient records the client address that a trusted proxy has sent. It returns the parsed
// address, and whether the text argument was a valid address. Some proxies add the port, or write
// IPv4 addresses in IPv6 form.
func (o *Origin) setClient(text string) (netip.Addr, bool) {
	address, port, a := splitAddress(text)
	if o.Addr = a; a.IsValid() {
		o.Address, o.Port = address, portNumber(port)
	}
	return a, a.IsValid()
}

// parseXForwardedFor finds the client in X-Forwarded-For. It reads from right to left, skipping
// trusted addresses, and stops at any element that is not an address. It returns the number of
// proxies between the client and this replica, or 0 if the header is absent.
func (o *Origin) parseXForwardedFor() (hops int) {
	list := o.newListReader(http1.XForwardedFor)
	for {
		item, ok := list.previous()
		if !ok {
			return hops
		}
		a, ok := o.setClient(item)
		if !ok {
			return max(hops, 1)
		}
		hops++
		if !Trusts(o.trusted, a) {
			return hops
		}
	}
}

// firstHopValue returns the element of a list header that the proxy nearest to the client has
// written. The hops argument is the position of that element, counted from the right. If the list
// is shorter because a proxy replaced it, firstHopValue returns the leftmost element.
func (r *request) firstHopValue(id http1.Name, hops int) (value string) {
	list := r.newListReader(id)
	for range max(hops, 1) {
		item, ok := list.previous()
		if !ok {
			break
		}
		value = item
	}
	return value
}

// parseForwarded finds the client in Forwarded (RFC 7239) by the same rules as parseXForwardedFor,
// and returns the element that reports it. Nothing to the left of a malformed element is used.
// wellFormed describes the whole header, including the elements that the client has sent.
func (o *Origin) parseForwarded() (found hop, wellFormed bool) {
	searching := true
	for list := o.newListReader(http1.Forwarded); list.advance(); {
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
			_, isAddress = o.setClient(h.client)
			searching = Trusts(o.trusted, o.Addr)
		}
		if first || isAddress {
			found = h
		}
	}
	return found, true
}

// splitAddress splits s into an address and its optional port. The result a is the parsed address;
// it is the zero Addr if any part of s is malformed.
func splitAddress(s string) (address, port string, a netip.Addr) {
	address = bytesconv.TrimQuotes(s)
	if inner, bracketed := strings.CutPrefix(address, "["); bracketed {
		var closed bool
		address, port, closed = strings.Cut(inner, "]")
		if !closed || (port != "" && port[0] != ':') {
			return "", "", a
		}
		port = strings.TrimPrefix(port, ":")
	} else if before, after, ok := strings.Cut(address, ":"); ok && strings.IndexByte(after, ':') < 0 {
		address, port = before, after
	}
	address, zone, zoned := strings.Cut(address, "%")
	if !isNodePort(port) {
		return "", "", a
	}
	if zoned && (!http1.ValidFieldName(zone) || !strings.Contains(address, ":")) { // only IPv6 has zones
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

// portNumber parses a port. It returns 0 if s is invalid.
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

// portOf returns the port of a Host value, or "" if it has none.
func portOf(host string) string {
	if strings.IndexByte(host, ':') < 0 { // faster than the search from the end
		return ""
	}
	i := strings.LastIndexByte(host, ':')
	if strings.IndexByte(host[i:], ']') >= 0 {
		return ""
	}
	return host[i+1:]
}

// HostOf returns a Host value without its port.
func HostOf(host string) string {
	if port := portOf(host); port != "" {
		return host[:len(host)-len(port)-1]
	}
	return strings.TrimSuffix(host, ":")
}
