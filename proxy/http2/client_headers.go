package http2

import (
	"bytes"
	"strconv"

	"github.com/quorate/quorate/proxy/http1"
)

// AppendRequest appends the header block for a valid HTTP/1.1 header section, without the fields that
// concern an HTTP/1.1 connection. It includes Content-Length only if withLength is true.
func AppendRequest(to, section []byte, scheme string, withLength bool) []byte {
	first, fields, _ := bytes.Cut(section, []byte("\n"))
	method, target, _ := bytes.Cut(first, []byte(" "))
	target, _, _ = bytes.Cut(target, []byte(" "))
	to = appendPseudo(appendPseudo(appendPseudo(to, 2, method), 6, []byte(scheme)), 4, target)
	for line := range bytes.Lines(fields) {
		if name, value := cutField(line); len(name) == len("Host") && http1.NameOf(name) == http1.Host {
			to = appendPseudo(to, 1, value)
			break
		}
	}
	for line := range bytes.Lines(fields) {
		name, value := cutField(line)
		id := http1.NameOf(name)
		if len(name) == 0 || isConnectionField(id) || id == http1.Expect {
			continue
		}
		if withLength || id != http1.ContentLength {
			to = AppendField(to, name, value)
		}
	}
	return to
}

// appendPseudo appends a literal field whose name has the given index in the static table.
func appendPseudo(to []byte, index byte, value []byte) []byte {
	return append(appendInt(append(to, index), 0, 7, len(value)), value...)
}

// cutField returns the name and value of a header line, or nothing for the empty line.
func cutField(line []byte) (name, value []byte) {
	name, value, ok := bytes.Cut(line, []byte(":"))
	if !ok {
		return nil, nil
	}
	for len(value) > 0 && value[0] <= ' ' {
		value = value[1:]
	}
	for len(value) > 0 && value[len(value)-1] <= ' ' {
		value = value[:len(value)-1]
	}
	return name, value
}

func isConnectionField(id http1.Name) bool {
	switch id {
	case http1.Host, http1.Connection, http1.KeepAlive, http1.ProxyConnection, http1.TransferEncoding, http1.Upgrade, http1.HTTP2Settings:
		return true
	}
	return false
}

// handleResponseBlock is handleHeaderBlock for the client side.
func (c *Conn) handleResponseBlock(f *frame, block []byte) *connError {
	if !c.wasOpened(f.stream) {
		return errStreamID
	}
	s, end := c.streams[f.stream], f.hasFlag(flagEndStream)
	if s == nil || s.aborted || s.receivedEnd {
		return nil // without a dynamic table, later blocks do not depend on this one
	}
	h := getHeaderBlock(c.cfg.HeaderBytes)
	defer putHeaderBlock(h)
	status, valid := 0, true
	for c.decoder.startBlock(block, &h.scratch); c.decoder.next(); {
		name, value := c.decoder.name, c.decoder.value
		switch id := http1.NameOf(name); {
		case !valid:
		case name == ":status":
			valid = status == 0 && !h.regular && len(value) == 3
			status, _ = strconv.Atoi(value)
			valid = valid && status >= 100 && status != 101
		case isConnectionField(id):
		case name == "content-length", name == "cookie":
			// addField applies the rules for requests to these. The HTTP/1.1 parser judges repeated lengths.
			h.regular = true
			h.fields = appendPlainLine(h.fields, name, value)
			valid = http1.ValidFieldValue(value) && !h.overLimit()
		default:
			valid = h.addField(&c.decoder.decodedField) == nil && !h.pseudo && !h.overLimit()
		}
	}
	// Only trailers lack a status. They must end the stream, and an informational response must not.
	hasWrongStatus := s.hasResponse != (status == 0)
	hasWrongEnd := (s.hasResponse && !end) || (status/100 == 1 && end)
	switch {
	case c.decoder.bad:
		return errFields
	case !valid || hasWrongStatus || hasWrongEnd || len(s.Request) > c.cfg.HeaderBytes:
		return c.failStream(f.stream, s, ProtocolError)
	case s.hasResponse:
		s.Trailers = h.appendTrailers(s.Trailers[:0], true)
	default:
		b := http1.AppendUint(append(s.Request, "HTTP/1.1 "...), uint64(status))
		b = append(append(append(append(b, ' '), http1.StatusText(status)...), "\r\n"...), h.fields...)
		s.Request, s.hasResponse = append(b, "\r\n"...), status >= 200
	}
	s.receivedEnd = end
	c.closeIfDone(s)
	s.readable.notify()
	return nil
}
