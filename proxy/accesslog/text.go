package accesslog

import (
	"strconv"
	"time"
)

// formatText formats r as one human-readable line.
func (n *formatter) formatText(r *Record, more []optionalField) {
	b := n.appendTime(n.b[:0], r.Time, 3)
	b = appendWord(append(b, ' '), r.Client)
	method, host := r.Method, r.Host
	if r.Protocol == ProtocolTCP {
		method, host = ProtocolTCP, r.Listener
	}
	b = appendWord(append(b, ' '), method)
	b = append(b, ' ')
	if host == "" && r.Path == "" {
		b = append(b, '-')
	}
	b = appendJSONEscaped(appendJSONEscaped(b, host), r.Path)
	if r.Query != "" {
		b = appendJSONEscaped(append(b, '?'), r.Query)
	}
	b = strconv.AppendInt(append(b, ' '), int64(r.Status), 10)
	b = appendSize(append(b, ' '), r.BytesOut)
	b = appendDuration(append(b, ' '), r.Duration)
	b = appendWord(append(b, ' '), r.Worker)

	notes := notes{b: b}
	if r.RouteChanged {
		if r.RouteWanted != "" {
			notes.add("moved from ", r.RouteWanted, "")
		} else {
			notes.add("moved", "", "")
		}
	}
	if r.CacheReason != "" {
		notes.add("cache "+r.Cache+": ", r.CacheReason, "")
	} else if r.Cache != "" {
		notes.add("cache ", r.Cache, "")
	}
	if r.GRPCStatus != "" {
		notes.b = append(append(notes.open(), "grpc-status "...), r.GRPCStatus...)
	}
	if r.Queue > 0 {
		notes.b = appendDuration(append(notes.open(), "queued for "...), r.Queue)
	}
	if r.Attempts > 1 {
		notes.b = strconv.AppendInt(notes.open(), int64(r.Attempts), 10)
		notes.b = append(notes.b, " attempts"...)
	}
	if r.ClosedBy != "" {
		notes.add("closed by ", r.ClosedBy, "")
	}
	if r.Error != "" {
		notes.add("", r.Error, "")
	}
	// Include the request ID for errors: it appears on quorate's error pages, so operators search
	// the log for it.
	if r.RequestID != "" && (r.Status >= 400 || r.Error != "") {
		notes.add("request ", r.RequestID, "")
		if r.TraceID != "" {
			notes.add("trace ", r.TraceID, "")
		}
	}
	for i := range more {
		if v := more[i].value(n, r); v != "" {
			notes.add(more[i].label, v, `"`)
		}
	}
	n.b = append(notes.close(), '\n')
}

// notes builds the parenthesized list of what is unusual about a request. An empty list is omitted.
type notes struct {
	b   []byte
	any bool
}

func (n *notes) open() []byte {
	if n.any {
		return append(n.b, ", "...)
	}
	n.any = true
	return append(n.b, " ("...)
}

func (n *notes) add(before, value, after string) {
	n.b = append(appendJSONEscaped(append(n.open(), before...), value), after...)
}

func (n *notes) close() []byte {
	if n.any {
		return append(n.b, ')')
	}
	return n.b
}

// appendWord appends s with JSON escaping, or a hyphen if s is empty.
func appendWord(b []byte, s string) []byte {
	if s == "" {
		return append(b, '-')
	}
	return appendJSONEscaped(b, s)
}

// appendSize appends a size such as 512 B, 14.2 KiB or 3.0 GiB.
func appendSize(b []byte, size int64) []byte {
	unit, power := int64(1), 0
	for size/unit >= 1024 {
		unit *= 1024
		power++
	}
	if power == 0 {
		return append(strconv.AppendInt(b, size, 10), " B"...)
	}
	b = appendTenths(b, size/unit, size/(unit/1024)%1024*10/1024)
	return append(b, ' ', " KMGTPE"[power], 'i', 'B')
}

func appendTenths(b []byte, whole, tenths int64) []byte {
	return append(strconv.AppendInt(b, whole, 10), '.', byte('0'+tenths))
}

// appendDuration appends a duration such as 0.4ms, 38ms, 1.9s, 14s, 3m12s or 6h2m, or a hyphen if d
// is negative.
func appendDuration(b []byte, d time.Duration) []byte {
	switch {
	case d < 0:
		return append(b, '-')
	case d < 10*time.Millisecond:
		b = appendTenths(b, int64(d/time.Millisecond), int64(d%time.Millisecond/(time.Millisecond/10)))
		return append(b, "ms"...)
	case d < time.Second:
		return append(strconv.AppendInt(b, d.Milliseconds(), 10), "ms"...)
	case d < 10*time.Second:
		return append(appendTenths(b, int64(d/time.Second), int64(d%time.Second/(time.Second/10))), 's')
	case d < time.Minute:
		return append(strconv.AppendInt(b, int64(d/time.Second), 10), 's')
	case d < time.Hour:
		return appendTwoUnits(b, d, time.Minute, 'm', time.Second, 's')
	case d < 24*time.Hour:
		return appendTwoUnits(b, d, time.Hour, 'h', time.Minute, 'm')
	}
	return appendTwoUnits(b, d, 24*time.Hour, 'd', time.Hour, 'h')
}

func appendTwoUnits(b []byte, d, big time.Duration, bigName byte, small time.Duration, smallName byte) []byte {
	b = append(strconv.AppendInt(b, int64(d/big), 10), bigName)
	if rest := int64(d % big / small); rest > 0 {
		b = append(strconv.AppendInt(b, rest, 10), smallName)
	}
	return b
}
