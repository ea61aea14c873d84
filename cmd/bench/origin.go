//go:build linux

package main

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// The paths that the benchmark's workers serve, most of them under contextReal.
const (
	contextReal = "/app"
	pathKB      = contextReal + "/1k"
	path100KB   = contextReal + "/100k"
	pathSlow    = contextReal + "/slow"   // like pathKB, after the workers' delay
	pathOpened  = "/opened"               // sent directly to a worker; returns the number of connections that have carried pathKB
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
	HTTPAddress   string // differs from Address for an AJP or HTTPS worker
}

// originConfig describes the workers of a scenario.
type originConfig struct {
	More   int        // number of additional workers
	Packet int        // AJP packet size in bytes, or 0 for HTTP
	PEM    string     // if set, the workers use HTTPS with the certificate and key in this file
	Delay  delayRange // applies to pathSlow and browserResources
	Upload bool       // prepare for requests to pathUpload
}

// delayRange is a uniform distribution of response times.
type delayRange struct{ Min, Max time.Duration }

func (d delayRange) wait() {
	if d.Max > 0 {
		time.Sleep(d.Min + rand.N(d.Max-d.Min+1))
	}
}

// originMain is the main function of the child process that runs all workers. Four workers listen
// on 127.0.0.1. Any additional workers get no traffic and each have their own IP address. The
// process prints the workers' addresses as one line of JSON, and exits when standard input is
// closed. The argument is an originConfig in JSON.
func originMain(args []string) int {
	const count = 4
	var cfg originConfig
	if len(args) != 1 || json.Unmarshal([]byte(args[0]), &cfg) != nil {
		fmt.Fprintf(os.Stderr, "invalid arguments %q\n", args)
		return 2
	}
	var secure *tls.Config
	if cfg.PEM != "" {
		pair, err := tls.LoadX509KeyPair(cfg.PEM, cfg.PEM)
		if err != nil {
			fmt.Fprintln(os.Stderr, "certificate:", err)
			return 1
		}
		secure = &tls.Config{Certificates: []tls.Certificate{pair}, CurvePreferences: []tls.CurveID{tls.X25519}}
	}
	if cfg.Upload {
		largeUpload() // the first upload must not wait for this
	}
	opened := new(atomic.Int64)
	var workers []worker
	streams := new(streamSet)
	for i := range count + cfg.More {
		host := "127.0.0.1"
		if i >= count {
			host = fmt.Sprintf("127.10.%d.%d", i/250, 1+i%250)
		}
		w := worker{Name: fmt.Sprintf("w%d", i+1)}
		var err error
		server := newWorkerServer(w.Name, 0, streams)
		server.delay, server.opened = cfg.Delay, opened
		if i < count {
			server.addContent()
		}
		w.HTTPAddress, err = startWorker(host, server, nil)
		w.Address = w.HTTPAddress
		if err == nil && cfg.Packet > 0 {
			w.Address, err = startWorker(host, newWorkerServer(w.Name, cfg.Packet, streams), nil)
		}
		if err == nil && secure != nil {
			w.Address, err = startWorker(host, server, secure)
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

// startWorker serves s on a free port of host, with TLS unless secure is nil, and returns the
// address.
func startWorker(host string, s *workerServer, secure *tls.Config) (string, error) {
	l, err := net.Listen("tcp", host+":0")
	if err != nil {
		return "", err
	}
	if secure != nil {
		l = tls.NewListener(l, secure)
	}
	go serveWorker(l, s)
	return l.Addr().String(), nil
}

// workerServer serves one worker's precomputed responses.
type workerServer struct {
	name            string
	packet          int // AJP packet size in bytes, or 0 for HTTP
	kb, kb100, sink []byte
	none            []byte            // the empty response to OPTIONS, HEAD and health checks
	resources       map[string][]byte // browserResources and the content of addContent, by request target
	upload          []byte
	streams         *streamSet
	delay           delayRange
	opened          *atomic.Int64 // see pathOpened
	cacheMisses     atomic.Int64
}

func newWorkerServer(name string, packet int, streams *streamSet) *workerServer {
	s := &workerServer{name: name, packet: packet, upload: pattern(postBody), streams: streams, opened: new(atomic.Int64)}
	s.kb = s.buildResponse("text/html;charset=UTF-8", wantBody(pathKB))
	s.kb100 = s.buildResponse("application/octet-stream", wantBody(path100KB))
	s.sink = s.buildResponse("text/plain", wantBody(pathSink))
	s.none = s.buildResponse("text/plain", nil)
	s.resources = make(map[string][]byte)
	for _, r := range browserResources {
		s.resources[contextReal+r.path] = r.response(name)
	}
	return s
}

// addContent adds the responses for distinctPages, visitResources and pathCached, which are too large for every worker of a table.
func (s *workerServer) addContent() {
	s.addCachedPages()
	for i, page := range distinctPages() {
		s.resources[pageTarget(i)] = s.buildResponse("text/html;charset=UTF-8", page)
	}
	for _, r := range visitResources() {
		s.resources[contextReal+r.path] = r.response(s.name)
	}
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
	have, counted := 0, false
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
		if target == pathKB && !counted {
			counted = true
			s.opened.Add(1)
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
			if rest, err = readUpload(c, head, rest, s.upload); err != nil {
				return err
			}
			out = s.sink
		case target == pathUpload && method == "POST":
			if rest, err = readUpload(c, head, rest, largeUpload()); err != nil {
				return err
			}
			out = s.buildResponse("text/plain", wantBody(pathUpload))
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
	case pathSlow:
		s.delay.wait()
		return s.kb
	case pathOpened:
		return s.buildResponse("text/plain", strconv.AppendInt(nil, s.opened.Load(), 10))
	case path100KB:
		return s.kb100
	case pathHead:
		return s.buildResponse("text/plain", head)
	case pathLogin:
		return s.buildResponse("text/plain", []byte(s.name), "Set-Cookie", "JSESSIONID=0123456789ABCDEF0123456789ABCDEF."+s.name+"; Path=/; HttpOnly")
	case pathStreams:
		return s.buildResponse("text/plain", []byte(strconv.Itoa(s.streams.count())))
	case pathNotify:
		s.streams.notify()
	}
	if strings.HasPrefix(target, pathCached) {
		s.noteCacheMiss()
	}
	if response, ok := s.resources[target]; ok {
		s.delay.wait()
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
func readUpload(c net.Conn, head, rest, want []byte) ([]byte, error) {
	i := bytes.Index(bytes.ToLower(head), []byte("\r\ncontent-length: "))
	if i < 0 {
		return nil, errors.New("POST without Content-Length")
	}
	value, _, _ := bytes.Cut(head[i+18:], []byte("\r\n"))
	if string(value) != strconv.Itoa(len(want)) {
		return nil, fmt.Errorf("POST with unexpected Content-Length %q", value)
	}
	var more [4 << 10]byte
	got := 0
	for piece := rest; ; {
		n := min(len(piece), len(want)-got)
		if !bytes.Equal(piece[:n], want[got:got+n]) {
			return nil, fmt.Errorf("POST with a wrong body at byte %d: %q", got, truncate(piece))
		}
		got += n
		if got == len(want) {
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
