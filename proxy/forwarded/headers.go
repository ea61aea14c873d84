package forwarded

import (
	"strings"

	"github.com/quorate/quorate/proxy/http1"
)

// AppendXForwarded appends the X-Forwarded-* header lines for an HTTP worker. It returns the
// extended buffer, and the lines argument plus the number of lines appended. In X-Forwarded-For,
// the addresses reported by trusted proxies precede the peer's address. The server argument is the
// name of this replica.
func (o *Origin) AppendXForwarded(to []byte, server string, lines int) ([]byte, int) {
	to = append(to, "X-Forwarded-For: "...)
	to = o.AppendAddresses(to)
	to = append(append(to, o.peer.Address...), "\r\n"...)
	if o.Host != "" {
		to = append(append(append(to, "X-Forwarded-Host: "...), o.Host...), "\r\n"...)
		lines++
	}
	to = append(append(append(to, "X-Forwarded-Proto: "...), o.Scheme()...), "\r\n"...)
	to = append(append(append(to, "X-Forwarded-Port: "...), o.AskedPort...), "\r\n"...)
	to = append(append(append(to, "X-Forwarded-Server: "...), server...), "\r\n"...)
	return to, lines + 4
}

// AppendAddresses appends the elements of X-Forwarded-For that precede the peer's address. Ports
// are removed, because Tomcat and WildFly parse each element as a bare address. As in
// parseXForwardedFor, everything to the left of a non-address such as "unknown" is discarded.
func (o *Origin) AppendAddresses(to []byte) []byte {
	if !o.peer.Trusted {
		return to
	}
	before := len(to)
	for i := range o.fields {
		f := &o.fields[i]
		if f.ID != http1.XForwardedFor {
			continue
		}
		for rest, more := o.fieldValue(f), true; more; {
			var item string
			item, rest, more = strings.Cut(rest, ",")
			item = strings.Trim(item, " \t")
			if address, _, a := splitAddress(item); a.IsValid() {
				to = append(append(to, address...), ", "...)
			} else if item != "" {
				to = to[:before]
			}
		}
	}
	// X-Forwarded-For listed no client, so append the client address found in the Forwarded header.
	if len(to) == before && o.Address != o.peer.Address {
		to = append(append(to, o.Address...), ", "...)
	}
	return to
}

// ForwardedWrong reports whether a trusted proxy has sent a Forwarded header that contradicts the
// origin. Applications prefer that header to all others, so it must be regenerated for the worker.
func (o *Origin) ForwardedWrong() bool {
	if o.peer.Trusted && !o.Agreed {
		for i := range o.fields {
			if o.fields[i].ID == http1.Forwarded {
				return true
			}
		}
	}
	return false
}

// AppendForwarded appends the Forwarded header line. The value that a front-end proxy sent is
// preserved only if it agrees with the other forwarding headers. A value that disagrees may lack
// the scheme, or the client may have forged it.
func (o *Origin) AppendForwarded(to []byte) []byte {
	to = append(to, "Forwarded: "...)
	switch {
	case o.Agreed:
		for i := range o.fields {
			if f := &o.fields[i]; f.ID == http1.Forwarded && f.Value.Len() > 0 {
				to = append(append(to, o.fieldValue(f)...), ", "...)
			}
		}
	case o.Behind:
		to = appendHop(to, o.Address, o.Host, o.Scheme())
		if o.Address == o.peer.Address {
			return append(to, "\r\n"...)
		}
		to = append(to, ", "...)
	}
	return append(appendHop(to, o.peer.Address, o.host, schemeName(o.peer.Secure)), "\r\n"...)
}

func appendHop(to []byte, address, host, scheme string) []byte {
	to = append(to, "for="...)
	if strings.IndexByte(address, ':') >= 0 {
		to = append(append(append(to, `"[`...), address...), `]"`...)
	} else {
		to = append(to, address...)
	}
	if host != "" {
		to = append(append(append(to, `;host="`...), host...), '"')
	}
	return append(append(to, ";proto="...), scheme...)
}
