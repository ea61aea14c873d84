//go:build linux

package main

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"syscall"
	"time"
)

// The paths that the benchmark's workers serve, most of them under contextReal.
const (
	contextReal = "/app"
	pathKB      = contextReal + "/1k"
	path100KB   = contextReal + "/100k"
	pathSink    = contextReal + "/sink"   // accepts an upload of postBody bytes
	pathCall    = contextReal + "/call"   // a unary gRPC call
	pathEcho    = contextReal + "/echo"   // WebSocket echo
	pathLogin   = contextReal + "/login"  // starts a session on this worker
	pathHead    = contextReal + "/head"   // echoes the request headers
	pathShopKB  = "/shop/1k"              // rewritten to pathKB by the rules of each virtual host
	pathEvents  = contextReal + "/events" // an event stream
	pathPoll    = contextReal + "/poll"   // a long poll
	pathStreams = "/streams"              // sent directly to a worker; returns the number of open streams
	pathNotify  = "/notify"               // sent directly to a worker; sends the next event or response on all streams

	postBody     = 10 * 1024
	sinkResponse = "10240 bytes, all right\n"
)

// worker is one backend.
type worker struct {
	Name, Address string
	HTTPAddress   string // differs from Address for an AJP worker, which the floor reaches over HTTP
}

// originMain is the main function of the child process that runs all workers. Four workers listen
// on 127.0.0.1. Any additional workers get no traffic and each have their own IP address. The
// process prints the workers' addresses as one line of JSON, and exits when standard input is
// closed. The arguments are the number of additional workers and the AJP packet size, which is 0
// for HTTP.
func originMain(args []string) int {
	count, more, packet := 4, 0, 0
	if len(args) == 2 {
		more, _ = strconv.Atoi(args[0])
		packet, _ = strconv.Atoi(args[1])
	}
	var workers []worker
	streams := new(streamSet)
	for i := range count + more {
		host := "127.0.0.1"
		if i >= count {
			host = fmt.Sprintf("127.10.%d.%d", i/250, 1+i%250)
		}
		w := worker{Name: fmt.Sprintf("w%d", i+1)}
		var err error
		w.HTTPAddress, err = startWorker(host, newWorkerServer(w.Name, 0, streams))
		w.Address = w.HTTPAddress
		if err == nil && packet > 0 {
			w.Address, err = startWorker(host, newWorkerServer(w.Name, packet, streams))
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "listen:", err)
			return 1
		}
		workers = append(workers, w)
	}
	if err := json.NewEncoder(os.Stdout).Encode(workers); err != nil {
		return 1
	}
	io.Copy(io.Discard, os.Stdin)
	return 0
}

// startWorker serves s on a free port of host, and returns the address.
func startWorker(host string, s *workerServer) (string, error) {
	l, err := net.Listen("tcp", host+":0")
	if err != nil {
		return "", err
	}
	go serveWorker(l, s)
	return l.Addr().String(), nil
}

// workerServer serves one worker's precomputed responses.
type workerServer struct {
	name            string
	packet          int // AJP packet size in bytes, or 0 for HTTP
	kb, kb100, sink []byte
	page            []byte
	none            []byte            // the empty response to OPTIONS, HEAD and health checks
	resources       map[string][]byte // browserResources, by request target
	upload          []byte
	streams         *streamSet
}

func newWorkerServer(name string, packet int, streams *streamSet) *workerServer {
	s := &workerServer{name: name, packet: packet, upload: pattern(postBody), streams: streams}
	s.kb = s.buildResponse("text/html;charset=UTF-8", wantBody(pathKB))
	s.kb100 = s.buildResponse("application/octet-stream", wantBody(path100KB))
	s.page = s.buildResponse("text/html;charset=UTF-8", wantBody(pathPage))
	s.sink = s.buildResponse("text/plain", wantBody(pathSink))
	s.none = s.buildResponse("text/plain", nil)
	s.resources = make(map[string][]byte)
	for _, r := range browserResources {
		s.resources[contextReal+r.path] = r.response(name)
	}
	return s
}

// buildResponse returns a complete serialized response. The variadic arguments are additional
// headers, as alternating names and values.
func (s *workerServer) buildResponse(kind string, body []byte, more ...string) []byte {
	lines := append([]string{"X-Worker", s.name, "Content-Type", kind}, more...)
	lines = append(lines, "Content-Length", strconv.Itoa(len(body)), "Date", "Thu, 01 Jan 2026 00:00:00 GMT")
	if s.packet > 0 {
		return ajpResponse(s.packet, body, lines...)
	}
	b := []byte("HTTP/1.1 200 OK\r\n")
	for i := 0; i < len(lines); i += 2 {
		b = fmt.Appendf(b, "%s: %s\r\n", lines[i], lines[i+1])
	}
	return append(append(b, "\r\n"...), body...)
}

func serveWorker(l net.Listener, s *workerServer) {
	for {
		c, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "accept:", err)
			time.Sleep(10 * time.Millisecond)
			continue
		}
		go func() {
			defer c.Close()
			serve := s.serveHTTP
			if s.packet > 0 {
				serve = s.serveAJP
			}
			err := serve(c)
			gone := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
			if err != nil && !gone {
				fmt.Fprintf(os.Stderr, "%s: %v\n", s.name, err)
			}
		}()
	}
}

// serveHTTP serves the requests on one connection.
func (s *workerServer) serveHTTP(c net.Conn) error {
	b := make([]byte, 16<<10)
	have := 0
	for {
		end := bytes.Index(b[:have], []byte("\r\n\r\n"))
		if end < 0 {
			if have == len(b) {
				return errors.New("request headers exceed 16 KiB")
			}
			n, err := c.Read(b[have:])
			if n == 0 {
				return err
			}
			have += n
			continue
		}
		head, rest := b[:end+4], b[end+4:have]
		if bytes.HasPrefix(head, []byte("PRI * HTTP/2.0")) {
			return serveGRPC(c, b[:have])
		}
		method, target, ok := requestLine(head)
		if !ok {
			return fmt.Errorf("malformed request %q", truncate(head))
		}
		if bytes.Contains(bytes.ToLower(head), []byte("\r\ntransfer-encoding:")) {
			return fmt.Errorf("unexpected chunked request: %q", head)
		}
		out := s.none
		var err error
		switch {
		case target == pathEcho:
			return s.echoWebSocket(c, head, rest)
		case target == pathEvents:
			return s.streams.hold(c, eventStreamStart, eventChunk)
		case target == pathPoll:
			return s.streams.hold(c, "", longPollResponse)
		case target == pathSink && method == "POST":
			if rest, err = s.readUpload(c, head, rest); err != nil {
				return err
			}
			out = s.sink
		case method == "GET":
			out = s.responseToGet(target, head)
		}
		if _, err := c.Write(out); err != nil {
			return err
		}
		if bytes.Contains(head, []byte("\r\nConnection: close\r\n")) {
			return nil
		}
		have = copy(b, rest)
	}
}

// responseToGet returns the response to a GET request with the given header section.
func (s *workerServer) responseToGet(target string, head []byte) []byte {
	switch target {
	case pathKB:
		return s.kb
	case path100KB:
		return s.kb100
	case pathPage:
		return s.page
	case pathHead:
		return s.buildResponse("text/plain", head)
	case pathLogin:
		return s.buildResponse("text/plain", []byte(s.name), "Set-Cookie", "JSESSIONID=0123456789ABCDEF0123456789ABCDEF."+s.name+"; Path=/; HttpOnly")
	case pathStreams:
		return s.buildResponse("text/plain", []byte(strconv.Itoa(s.streams.count())))
	case pathNotify:
		s.streams.notify()
	}
	if response, ok := s.resources[target]; ok {
		return response
	}
	return s.none
}

func requestLine(head []byte) (method, target string, ok bool) {
	line := head[:bytes.IndexByte(head, '\r')]
	m, rest, _ := bytes.Cut(line, []byte(" "))
	t, version, ok := bytes.Cut(rest, []byte(" "))
	if !ok || !bytes.HasPrefix(version, []byte("HTTP/1.")) {
		return "", "", false
	}
	return string(m), string(t), true
}

// readUpload reads the body of a POST and verifies every byte. It returns the data that followed
// the body.
func (s *workerServer) readUpload(c net.Conn, head, rest []byte) ([]byte, error) {
	i := bytes.Index(bytes.ToLower(head), []byte("\r\ncontent-length: "))
	if i < 0 {
		return nil, errors.New("POST without Content-Length")
	}
	value, _, _ := bytes.Cut(head[i+18:], []byte("\r\n"))
	if string(value) != strconv.Itoa(postBody) {
		return nil, fmt.Errorf("POST with unexpected Content-Length %q", value)
	}
	var more [4 << 10]byte
	got := 0
	for piece := rest; ; {
		n := min(len(piece), postBody-got)
		if !bytes.Equal(piece[:n], s.upload[got:got+n]) {
			return nil, fmt.Errorf("POST with a wrong body at byte %d: %q", got, truncate(piece))
		}
		got += n
		if got == postBody {
			return piece[n:], nil
		}
		n, err := c.Read(more[:])
		if err != nil {
			return nil, fmt.Errorf("POST body truncated after %d bytes: %w", got, err)
		}
		piece = more[:n]
	}
}

// echoWebSocket completes the WebSocket handshake and echoes every message.
func (s *workerServer) echoWebSocket(c net.Conn, head, rest []byte) error {
	i := bytes.Index(bytes.ToLower(head), []byte("\r\nsec-websocket-key: "))
	if i < 0 {
		return errors.New("upgrade request without Sec-WebSocket-Key")
	}
	key, _, _ := bytes.Cut(head[i+21:], []byte("\r\n"))
	if _, err := io.WriteString(c, upgradeResponse(string(key))); err != nil {
		return err
	}
	defer s.streams.add(c, "")()
	b := make([]byte, 1<<10)
	have := copy(b, rest)
	for {
		payload, size := unmaskFrame(b[:have])
		if size == 0 {
			n, err := c.Read(b[have:])
			if n == 0 {
				return err
			}
			have += n
			continue
		}
		if _, err := c.Write(websocketFrame(payload, nil)); err != nil {
			return err
		}
		have = copy(b, b[size:have])
	}
}

func upgradeResponse(key string) string {
	return "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: " + acceptKey(key) + "\r\n\r\n"
}

// unmaskFrame decodes the first WebSocket frame in b in place. size is 0 if the frame is
// incomplete.
func unmaskFrame(b []byte) (payload []byte, size int) {
	if len(b) < 6 {
		return nil, 0
	}
	length, at := int(b[1]&0x7f), 2
	if length == 126 {
		length, at = int(binary.BigEndian.Uint16(b[2:])), 4
	}
	if len(b) < at+4+length {
		return nil, 0
	}
	mask, payload := b[at:at+4], b[at+4:at+4+length]
	for i := range payload {
		payload[i] ^= mask[i%4]
	}
	return payload, at + 4 + length
}
