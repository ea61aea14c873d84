package accesslog

import (
	"encoding/binary"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/bytesconv"
)

// formatJSON formats r as one line of JSON.
func (n *formatter) formatJSON(r *Record, more []optionalField) {
	b := append(n.b[:0], `{"time":"`...)
	b = n.appendTime(b, r.Time, 6)
	b = append(b, '"')
	b = appendString(b, `,"listener":"`, r.Listener)
	b = appendString(b, `,"client":"`, r.Client)
	b = appendString(b, `,"host":"`, r.Host)
	b = appendMethod(b, r.Method)
	b = appendString(b, `,"path":"`, r.Path)
	b = appendString(b, `,"query":"`, r.Query)
	b = appendProtocol(b, r.Protocol)
	b = appendInt(b, `,"status":`, int64(r.Status))
	if r.GRPCStatus != "" {
		b = append(append(b, `,"grpc_status":`...), r.GRPCStatus...)
	}
	b = appendInt(b, `,"bytes_in":`, r.BytesIn)
	b = appendInt(b, `,"bytes_out":`, r.BytesOut)
	b = appendSeconds(b, `,"duration":`, r.Duration)
	if r.Queue > 0 {
		b = appendSeconds(b, `,"queue_duration":`, r.Queue)
	}
	b = appendSeconds(b, `,"connect_duration":`, r.Connect)
	b = appendSeconds(b, `,"response_duration":`, r.Response)
	b = appendString(b, `,"balancer":"`, r.Balancer)
	b = appendString(b, `,"context":"`, r.Context)
	b = appendString(b, `,"worker":"`, r.Worker)
	b = appendString(b, `,"route_wanted":"`, r.RouteWanted)
	b = strconv.AppendBool(append(b, `,"route_changed":`...), r.RouteChanged)
	b = appendInt(b, `,"attempts":`, int64(r.Attempts))
	if r.Cache != "" {
		b = appendString(b, `,"cache":"`, r.Cache)
		b = appendString(b, `,"cache_reason":"`, r.CacheReason)
	}
	b = appendString(b, `,"closed_by":"`, r.ClosedBy)
	b = bytesconv.AppendUint(append(b, `,"index":`...), r.Index)
	b = appendString(b, `,"request_id":"`, r.RequestID)
	b = appendString(b, `,"trace_id":"`, r.TraceID)
	b = appendString(b, `,"error":"`, r.Error)
	for i := range more {
		if v := more[i].value(n, r); v != "" {
			b = append(append(append(b, `,"`...), more[i].name...), `":"`...)
			b = append(appendJSONEscaped(b, v), '"')
		}
	}
	n.b = append(b, '}', '\n')
}

// appendString appends key and value, or nothing if value is empty. key must end with the opening
// quote of the value.
func appendString(b []byte, key, value string) []byte {
	if value == "" {
		return b
	}
	return append(appendJSONEscaped(append(b, key...), value), '"')
}

// appendMethod and appendProtocol skip the search for characters to escape in the usual values.
func appendMethod(b []byte, method string) []byte {
	switch method {
	case "GET":
		return append(b, `,"method":"GET"`...)
	case "POST":
		return append(b, `,"method":"POST"`...)
	}
	return appendString(b, `,"method":"`, method)
}

func appendProtocol(b []byte, protocol string) []byte {
	switch protocol {
	case "HTTP/1.1":
		return append(b, `,"protocol":"HTTP/1.1"`...)
	case "HTTP/2.0":
		return append(b, `,"protocol":"HTTP/2.0"`...)
	}
	return appendString(b, `,"protocol":"`, protocol)
}

func appendInt(b []byte, key string, value int64) []byte {
	return bytesconv.AppendInt(append(b, key...), value)
}

// appendSeconds appends key and d in seconds with six decimals, or nothing if d is negative.
func appendSeconds(b []byte, key string, d time.Duration) []byte {
	if d < 0 {
		return b
	}
	return appendMillionths(append(b, key...), uint64(d)/1000)
}

func appendMillionths(b []byte, n uint64) []byte {
	return bytesconv.AppendDigits(append(bytesconv.AppendUint(b, n/1e6), '.'), uint32(n%1e6), 6)
}

const hex = "0123456789abcdef"

// escaped is 0 for the ASCII characters that need no escape, and 1 for all other bytes.
var escaped = func() (table [256]byte) {
	for c := range table {
		if c < ' ' || c >= 0x7f || c == '"' || c == '\\' {
			table[c] = 1
		}
	}
	return table
}()

// appendJSONEscaped appends s as the content of a JSON string that is safe to print on a terminal.
// The package comment lists what is escaped. Most values are plain, so it checks them while it copies.
func appendJSONEscaped(b []byte, s string) []byte {
	if len(s) > cap(b)-len(b) {
		return appendWithEscapes(b, s)
	}
	from := bytesconv.UnsafeBytes(s)
	to := b[len(b):][:len(s)]
	var found uint64
	if last := len(s) - 8; last < 0 {
		for i, c := range from {
			to[i] = c
			found |= uint64(escaped[c])
		}
	} else {
		for i := 0; i < last; i += 8 {
			found |= copyWord(to[i:i+8], from[i:i+8])
		}
		found |= copyWord(to[last:], from[last:])
	}
	if found != 0 {
		return appendWithEscapes(b, s)
	}
	return b[:len(b)+len(s)]
}

// copyWord copies eight bytes, and returns 0 if none of them needs an escape.
func copyWord(to, from []byte) uint64 {
	const ones = 0x0101010101010101
	x := binary.LittleEndian.Uint64(from)
	binary.LittleEndian.PutUint64(to, x)
	// Exchanging the quote (0x22) with the space lets one subtraction find it, the control characters and 0xFF.
	// The addition finds 0x7F to 0xFE. Only a byte that is found can carry into the next one.
	return (((x ^ 2*ones) - 0x21*ones) | (x + ones) | ((x ^ '\\'*ones) - ones)) & (0x80 * ones)
}

func appendWithEscapes(b []byte, s string) []byte {
	from := 0 // start of the bytes not yet appended
	for i := 0; i < len(s); {
		for uint(i) < uint(len(s)) && escaped[s[i]] == 0 {
			i++
		}
		if i == len(s) {
			break
		}
		c, size := s[i], 1
		var high byte
		if c >= utf8.RuneSelf {
			var r rune
			r, size = utf8.DecodeRuneInString(s[i:])
			if size > 1 && r > 0x9f && !isBidiControl(r) {
				i += size
				continue
			}
			high, c = byte(r>>8), byte(r) // the two bytes of the \uXXXX escape; unused if the UTF-8 is invalid
		}
		b = append(b, s[from:i]...)
		switch {
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case s[i] >= utf8.RuneSelf && size == 1:
			b = append(b, "\uFFFD"...)
		default:
			b = append(b, '\\', 'u', hex[high>>4], hex[high&15], hex[c>>4], hex[c&15])
		}
		i += size
		from = i
	}
	return append(b, s[from:]...)
}

// isBidiControl reports whether r changes the direction of the surrounding text (Unicode UAX #9),
// which could be used to disguise a log line.
func isBidiControl(r rune) bool {
	isMark := r == 0x200e || r == 0x200f
	isEmbeddingOrOverride := r >= 0x202a && r <= 0x202e
	isIsolate := r >= 0x2066 && r <= 0x2069
	return isMark || isEmbeddingOrOverride || isIsolate
}
