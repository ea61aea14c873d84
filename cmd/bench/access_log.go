//go:build linux

package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
)

// logSummary describes an access log.
type logSummary struct {
	lines, bytes int
}

// What a log must show of the request that checkBehavior sent for pathKB, or of its connection: the client, and
// the method, the path and the status, or else the worker.
var (
	requestFields    = []string{"127.0.0.1", "GET", pathKB, "200"}
	connectionFields = []string{"127.0.0.1", "w1"}
)

// summarizeLog reads an access log. It returns an error unless one line has all the fields.
func summarizeLog(name string, fields []string) (s logSummary, err error) {
	f, err := os.Open(name)
	if err != nil {
		return s, err
	}
	defer f.Close()
	complete := false
	lines := bufio.NewScanner(f)
	lines.Buffer(make([]byte, 1<<20), 1<<20)
	for lines.Scan() {
		s.lines++
		s.bytes += len(lines.Bytes()) + 1
		complete = complete || containsAll(lines.Bytes(), fields...)
	}
	if err := lines.Err(); err != nil {
		return s, err
	}
	if !complete {
		return s, fmt.Errorf("no line has all of %q", fields)
	}
	return s, nil
}

func containsAll(line []byte, parts ...string) bool {
	for _, part := range parts {
		if !bytes.Contains(line, []byte(part)) {
			return false
		}
	}
	return true
}

// logSink receives an access log over TCP and writes it to a file. HAProxy can buffer its log only
// in a ring, which it sends to such a server.
type logSink struct {
	listener net.Listener
	done     chan error
}

func startLogSink(name string) (*logSink, error) {
	f, err := os.Create(name)
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		f.Close()
		return nil, err
	}
	s := &logSink{l, make(chan error, 1)}
	go func() { s.done <- errors.Join(s.copyTo(f), f.Close()) }()
	return s, nil
}

// copyTo copies one connection after another, until the listener is closed.
func (s *logSink) copyTo(w io.Writer) error {
	for {
		conn, err := s.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("log server: %w", err)
		}
		// A sender that exits can reset the connection. Counting the lines detects a loss.
		_, _ = io.Copy(w, conn)
		conn.Close()
	}
}

// stop returns when the file is complete. The sender must have exited. s can be nil.
func (s *logSink) stop() error {
	if s == nil {
		return nil
	}
	s.listener.Close()
	return <-s.done
}
