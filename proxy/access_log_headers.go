package proxy

import (
	"bytes"

	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/proxy/accesslog"
	"github.com/quorate/quorate/proxy/http1"
)

// recordResponseHeaders is called once x.out holds the encoded headers of the final response r, which
// was parsed from b. If the access log needs them, it keeps a copy, because the body overwrites b.
// The length argument is the Content-Length, or -1.
func (x *exchange) recordResponseHeaders(r *http1.Response, b []byte, length int64) {
	x.result.sentHeaderBytes = len(x.out)
	if log := x.p.cfg.AccessLog; log == nil || !log.NeedsResponseHeaders() {
		return
	}
	lines, dated := http1.AppendAnswerFields(x.loggedHeaders[:0], r, b)
	if !dated {
		lines = http1.AppendField(lines, "Date", dateNow())
	}
	for line := range bytes.Lines(x.setCookie) {
		lines = http1.AppendField(lines, "Set-Cookie", line[:len(line)-1])
	}
	if length >= 0 {
		lines = http1.AppendLength(lines, length)
	}
	x.loggedHeaders = lines
}

// addHTTPDFields fills in the fields of r that only formats in httpd's syntax use.
func (x *exchange) addHTTPDFields(r *accesslog.Record) {
	r.Peer, r.PeerPort, r.Local = x.peer.Addr, x.peer.Port, x.peer.Local.Addr()
	r.Aborted, r.KeepAlive = x.client.broken, !x.client.closing
	r.HeaderBytesIn = int64(x.req.headerLen)
	if fields := x.req.Fields; len(fields) > 0 {
		r.RequestHeaders = bytesconv.UnsafeString(x.req.buf[fields[0].Name.Start:fields[len(fields)-1].Value.End])
	}
	if x.result.status != 0 {
		r.HeaderBytesOut, r.ResponseHeaders = int64(x.result.sentHeaderBytes), bytesconv.UnsafeString(x.loggedHeaders)
	}
}
