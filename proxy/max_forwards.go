package proxy

import (
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/local"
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

// checkFinalRecipient responds to an OPTIONS or TRACE request that must not be forwarded. TRACE
// echoes the request without its credentials (RFC 9110, section 9.3.8).
func checkFinalRecipient(x *exchange) *local.Response {
	if x.req.target() != "*" && !x.req.applyMaxForwards() {
		return nil
	}
	if x.req.method != "TRACE" {
		return local.Text(200, "", x.p.cfg.allowHeader())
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
	return &local.Response{Status: 200, Message: string(head) + "\r\n", Verbatim: true, Headers: []string{"Content-Type: message/http"}}
}
