package accesslog

import (
	"iter"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/logformat"
)

var processID = int64(os.Getpid())

// formatHTTPD formats r as httpd's mod_log_config does.
func (n *formatter) formatHTTPD(r *Record, format []logformat.Item) {
	b := n.b[:0]
	for i := range format {
		item := &format[i]
		if b = append(b, item.Text...); item.AppliesTo(r.Status) {
			b = n.appendField(b, item, r)
		} else {
			b = append(b, '-')
		}
	}
	n.b = append(b, '\n')
}

// appendField appends the value of one directive.
func (n *formatter) appendField(b []byte, item *logformat.Item, r *Record) []byte {
	var text string
	switch item.Field {
	case logformat.None:
		return b
	case logformat.Client:
		text = r.Client
	case logformat.Peer:
		return appendAddress(b, r.Peer)
	case logformat.PeerPort:
		return strconv.AppendInt(b, int64(r.PeerPort), 10)
	case logformat.LocalAddress:
		return appendAddress(b, r.Local)
	case logformat.Port:
		text = r.Listener[strings.LastIndexByte(r.Listener, ':')+1:]
	case logformat.Host:
		text = r.Host
		if colon := strings.LastIndexByte(text, ':'); colon > strings.LastIndexByte(text, ']') {
			text = text[:colon]
		}
	case logformat.User:
		text = r.User
	case logformat.RequestLine:
		return appendRequestLine(b, r)
	case logformat.Method:
		text = r.Method
	case logformat.Path:
		n.scratch = appendUnescaped(n.scratch[:0], r.Path)
		text = bytesconv.UnsafeString(n.scratch)
	case logformat.Query:
		if r.Query == "" && !strings.HasSuffix(r.Target, "?") {
			return b
		}
		return appendEscaped(append(b, '?'), r.Query)
	case logformat.Protocol:
		text = r.Protocol
	case logformat.Status:
		return strconv.AppendInt(b, int64(r.Status), 10)
	case logformat.BodyBytes, logformat.BodyBytesOrHyphen:
		if r.BytesOut > 0 || item.Field == logformat.BodyBytes {
			return strconv.AppendInt(b, r.BytesOut, 10)
		}
	case logformat.BytesReceived:
		return strconv.AppendInt(b, r.HeaderBytesIn+r.BytesIn, 10)
	case logformat.BytesSent:
		return strconv.AppendInt(b, r.HeaderBytesOut+r.BytesOut, 10)
	case logformat.BytesTransferred:
		return strconv.AppendInt(b, r.HeaderBytesIn+r.BytesIn+r.HeaderBytesOut+r.BytesOut, 10)
	case logformat.Duration:
		return strconv.AppendInt(b, int64(r.Duration/item.Unit), 10)
	case logformat.Time, logformat.TimeLayout, logformat.UnixTime, logformat.SecondFraction:
		return n.appendTimeField(b, item, r)
	case logformat.RequestHeader:
		return appendHeader(b, r.RequestHeaders, item.Arg)
	case logformat.ResponseHeader:
		return appendResponseHeader(b, r.ResponseHeaders, item.Arg)
	case logformat.Cookie:
		text = cookieValue(r.RequestHeaders, item.Arg)
	case logformat.Referer:
		text = r.Referer
	case logformat.UserAgent:
		text = r.UserAgent
	case logformat.ConnectionStatus:
		if r.Aborted {
			text = "X"
		} else if r.KeepAlive {
			text = "+"
		}
	case logformat.ProcessID:
		return strconv.AppendInt(b, processID, 10)
	case logformat.RequestID:
		text = r.RequestID
	case logformat.Balancer:
		text = r.Balancer
	case logformat.Worker:
		text = r.Worker
	case logformat.SessionRoute:
		text = r.RouteWanted
	case logformat.RouteChanged:
		if r.RouteChanged {
			text = "1"
		}
	case logformat.TLSVersion:
		text = r.TLSVersion
	case logformat.TLSCipher:
		text = r.TLSCipher
	case logformat.TLSServerName:
		text = r.ServerName
	}
	return appendItem(b, text)
}

func (n *formatter) appendTimeField(b []byte, item *logformat.Item, r *Record) []byte {
	t := r.Time
	if item.AtEnd {
		t = t.Add(r.Duration)
	}
	switch {
	case item.Field == logformat.TimeLayout:
		return t.Local().AppendFormat(b, item.Arg)
	case item.Field == logformat.UnixTime:
		return strconv.AppendInt(b, t.UnixMicro()/item.Unit.Microseconds(), 10)
	case item.Unit == time.Millisecond:
		return bytesconv.AppendDigits(b, uint32(t.Nanosecond()/1e6), 3)
	case item.Unit == time.Microsecond:
		return bytesconv.AppendDigits(b, uint32(t.Nanosecond()/1e3), 6)
	}
	return n.appendSecond(b, t, time.Local, "[02/Jan/2006:15:04:05 -0700]")
}

func appendAddress(b []byte, a netip.Addr) []byte {
	if !a.IsValid() {
		return append(b, '-')
	}
	return a.Unmap().AppendTo(b)
}

// appendUnescaped appends path without its percent-encoding. An invalid escape is left as it is.
func appendUnescaped(b []byte, path string) []byte {
	for i := 0; i < len(path); i++ {
		c := path[i]
		if c == '%' && i+2 < len(path) {
			if hi, lo := hexValue(path[i+1]), hexValue(path[i+2]); hi >= 0 && lo >= 0 {
				c, i = byte(hi<<4|lo), i+2
			}
		}
		b = append(b, c)
	}
	return b
}

// hexValue returns the value of a hex digit, or -1.
func hexValue(c byte) int {
	return max(strings.IndexByte("0123456789abcdef", c), strings.IndexByte("0123456789ABCDEF", c))
}

// headerValues yields the value of each line with the given name in a header section.
func headerValues(section, name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for line := range strings.Lines(section) {
			n := len(name)
			hasName := len(line) > n && line[n] == ':' && strings.EqualFold(line[:n], name)
			if !hasName {
				continue
			}
			if !yield(strings.Trim(line[n+1:], " \t\r\n")) {
				return
			}
		}
	}
}

// appendHeader appends the values of the named header, separated by commas, or a hyphen if there is
// no such header.
func appendHeader(b []byte, section, name string) []byte {
	found := false
	for value := range headerValues(section, name) {
		if found {
			b = append(b, ", "...)
		}
		b, found = appendEscaped(b, value), true
	}
	if !found {
		b = append(b, '-')
	}
	return b
}

// appendResponseHeader is like appendHeader, but omits the parameters of Content-Type, as httpd does.
func appendResponseHeader(b []byte, section, name string) []byte {
	if strings.EqualFold(name, "Content-Type") {
		for value := range headerValues(section, name) {
			mediaType, _, _ := strings.Cut(value, ";")
			return appendItem(b, strings.TrimSpace(mediaType))
		}
	}
	return appendHeader(b, section, name)
}

// cookieValue returns the value of the first cookie with the given name. Like httpd, it ignores the
// case of the name.
func cookieValue(section, name string) string {
	for line := range headerValues(section, "Cookie") {
		for pair := range strings.SplitSeq(line, ";") {
			if key, value, _ := strings.Cut(pair, "="); strings.EqualFold(strings.TrimSpace(key), name) {
				return strings.TrimSpace(value)
			}
		}
	}
	return ""
}
