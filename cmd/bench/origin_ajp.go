//go:build linux

package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"slices"

	"github.com/quorate/quorate/proxy/ajp/ajptest"
)

// The overhead of AJP body packets, including the four-byte packet header, and the maximum packet
// size.
const (
	ajpBodyHead  = 6 // request body packet: header and length
	ajpChunkRest = 8 // SEND_BODY_CHUNK: header, type, length and terminating zero
	ajpMaxPacket = 64 << 10
)

// ajpResponse returns a serialized response: SEND_HEADERS, as many SEND_BODY_CHUNK packets as the
// packet size requires, and END_RESPONSE. The variadic arguments are alternating header names and
// values.
func ajpResponse(packet int, body []byte, lines ...string) []byte {
	out := []byte(ajptest.Head(200, lines...))
	for chunk := range slices.Chunk(body, packet-ajpChunkRest) {
		out = append(out, ajptest.Body(string(chunk))...)
	}
	return append(out, ajptest.End...)
}

// serveAJP serves the requests on one connection.
func (s *workerServer) serveAJP(c net.Conn) error {
	r := bufio.NewReaderSize(c, ajpMaxPacket)
	for {
		p, err := readAJP(r)
		if err != nil {
			return err
		}
		if len(p) == 1 && p[0] == 10 { // CPING
			if _, err := c.Write([]byte(ajptest.Pong)); err != nil {
				return err
			}
			continue
		}
		method, target, client, ok := parseAJP(p)
		if !ok {
			return fmt.Errorf("malformed request %q", truncate(p))
		}
		out := s.none
		switch {
		case target == pathSink && method == "POST":
			if err := s.readUploadAJP(c, r); err != nil {
				return err
			}
			out = s.sink
		case method == "GET":
			out = s.responseToGet(target, fmt.Appendf(nil, "%s %s\r\n%s: %s\r\n", method, target, ajpClient, client))
		}
		if _, err := c.Write(out); err != nil {
			return err
		}
	}
}

// ajpClient is the name under which the response to pathHead reports the client's address.
const ajpClient = "remote_addr"

// readAJP returns the payload of the next packet. It is valid until the next read from r.
func readAJP(r *bufio.Reader) ([]byte, error) {
	head, err := r.Peek(4)
	if err != nil {
		return nil, err
	}
	if head[0] != 0x12 || head[1] != 0x34 {
		return nil, fmt.Errorf("invalid AJP packet header % x", head)
	}
	p, err := r.Peek(4 + int(binary.BigEndian.Uint16(head[2:])))
	if err != nil {
		return nil, err
	}
	_, err = r.Discard(len(p))
	return p[4:], err
}

// parseAJP parses the first fields of a FORWARD_REQUEST.
func parseAJP(p []byte) (method, target, client string, ok bool) {
	if len(p) < 2 || p[0] != 2 {
		return "", "", "", false
	}
	switch p[1] {
	case 2:
		method = "GET"
	case 4:
		method = "POST"
	}
	p = p[2:]
	var texts [3]string // protocol, path, client
	for i := range texts {
		if len(p) < 2 {
			return "", "", "", false
		}
		n := int(binary.BigEndian.Uint16(p))
		if len(p) < 2+n+1 || p[2+n] != 0 {
			return "", "", "", false
		}
		texts[i], p = string(p[2:2+n]), p[2+n+1:]
	}
	return method, texts[1], texts[2], true
}

// readUploadAJP reads the body of a POST and verifies every byte. The proxy sends the first body
// packet unprompted; each further packet must be requested with GET_BODY_CHUNK.
func (s *workerServer) readUploadAJP(c net.Conn, r *bufio.Reader) error {
	for got := 0; got < postBody; {
		if got > 0 {
			if _, err := c.Write([]byte(ajptest.Ask(s.packet - ajpBodyHead))); err != nil {
				return err
			}
		}
		p, err := readAJP(r)
		if err != nil {
			return fmt.Errorf("POST body truncated after %d bytes: %w", got, err)
		}
		if len(p) < 3 || int(binary.BigEndian.Uint16(p)) != len(p)-2 {
			return fmt.Errorf("POST of %d bytes followed by extra data %q", got, truncate(p))
		}
		p = p[2:]
		if len(p) > postBody-got || !bytes.Equal(p, s.upload[got:got+len(p)]) {
			return fmt.Errorf("POST with a wrong body at byte %d: %q", got, truncate(p))
		}
		got += len(p)
	}
	return nil
}
