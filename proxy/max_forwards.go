package proxy

import (
	"strconv"
	"strings"

	"github.com/quorate/quorate/proxy/http1"
)

// lastStop says whether a request may not be forwarded: OPTIONS or TRACE with Max-Forwards: 0. A
// greater number is counted down for the next server (RFC 9110, section 7.6.2).
func (x *exchange) lastStop() bool {
	if x.method != "OPTIONS" && x.method != "TRACE" {
		return false
	}
	for i := range x.req.Fields {
		f := &x.req.Fields[i]
		if f.ID != http1.Other || !strings.EqualFold(view(f.Name.Of(x.in)), "Max-Forwards") {
			continue
		}
		value := f.Value.Of(x.in)
		n, err := strconv.ParseUint(view(value), 10, 64)
		switch {
		case err != nil: // no number, or a huge one
		case n == 0:
			return true
		default:
			f.Value.End = f.Value.Start + uint32(len(strconv.AppendUint(value[:0], n-1, 10)))
		}
	}
	return false
}

// answerLast answers OPTIONS and TRACE as the server that they are for. TRACE shows the client how
// its request arrived, without its secrets (RFC 9110, section 9.3.8).
func (p *Proxy) answerLast(x *exchange) {
	if x.method != "TRACE" {
		x.plain(200, "", false, "Allow: "+p.allowed())
		return
	}
	head := []byte("TRACE ")
	head = append(head, x.req.Target.Of(x.in)...)
	head = append(append(head, " HTTP/1."...), '0'+x.req.Minor)
	head = append(head, "\r\n"...)
	for i := range x.req.Fields {
		switch f := &x.req.Fields[i]; f.ID {
		case http1.Cookie, http1.Authorization, http1.ProxyAuthorization:
		default:
			head = http1.AppendField(head, f.Name.Of(x.in), f.Value.Of(x.in))
		}
	}
	x.respond(200, string(head)+"\r\n", false, "Content-Type: message/http")
}
