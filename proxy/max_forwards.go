package proxy

import (
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
)

// applyMaxForwards reports whether the request is OPTIONS or TRACE with Max-Forwards: 0, and so
// must not be forwarded. It decrements a larger value in place (RFC 9110, section 7.6.2).
func (r *request) applyMaxForwards() bool {
	if r.method != "OPTIONS" && r.method != "TRACE" {
		return false
	}
	for i := range r.Fields {
		f := &r.Fields[i]
		if f.ID != http1.Other || !strings.EqualFold(r.text(f.Name), "Max-Forwards") {
			continue
		}
		value := f.Value.Of(r.buf)
		n, err := strconv.ParseUint(bytesconv.UnsafeString(value), 10, 64)
		switch {
		case err != nil: // not a number, or out of range
		case n == 0:
			return true
		default:
			f.Value.End = f.Value.Start + uint32(len(strconv.AppendUint(value[:0], n-1, 10)))
		}
	}
	return false
}

// respondAsFinalRecipient responds to OPTIONS or TRACE locally. TRACE echoes the request without
// its credentials (RFC 9110, section 9.3.8).
func (p *Proxy) respondAsFinalRecipient(x *exchange) {
	if x.req.method != "TRACE" {
		x.writePlainText(200, "", false, "Allow: "+p.allowedMethods())
		return
	}
	head := []byte("TRACE ")
	head = append(head, x.req.Target.Of(x.req.buf)...)
	head = append(append(head, " HTTP/1."...), '0'+x.req.Minor)
	head = append(head, "\r\n"...)
	for i := range x.req.Fields {
		switch f := &x.req.Fields[i]; f.ID {
		case http1.Cookie, http1.Authorization, http1.ProxyAuthorization:
		default:
			head = http1.AppendField(head, f.Name.Of(x.req.buf), f.Value.Of(x.req.buf))
		}
	}
	x.writeResponse(200, string(head)+"\r\n", false, "Content-Type: message/http")
}
