//go:build linux

package main

import (
	"fmt"
	"net"
	"sync"
)

// event is the content of every server-sent event, and the response to a long poll.
const event = "data: 0123456789abcdef\n\n"

var (
	eventChunk = fmt.Sprintf("%x\r\n%s\r\n", len(event), event)
	// X-Accel-Buffering is how an application tells nginx to forward events immediately.
	eventStreamStart = "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nCache-Control: no-cache\r\n" +
		"X-Accel-Buffering: no\r\nTransfer-Encoding: chunked\r\n\r\n" + eventChunk
	longPollResponse = fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s", len(event), event)
)

// streamSet holds the open WebSockets, event streams and long polls of all workers.
type streamSet struct {
	mu       sync.Mutex
	messages map[net.Conn]string // what notify sends on each connection
}

// add adds c to the set, and returns a function that removes it.
func (s *streamSet) add(c net.Conn, message string) (remove func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.messages == nil {
		s.messages = make(map[net.Conn]string)
	}
	s.messages[c] = message
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.messages, c)
	}
}

// hold sends the start of a response, and keeps c in the set until the proxy closes it.
func (s *streamSet) hold(c net.Conn, start, message string) error {
	if _, err := c.Write([]byte(start)); err != nil {
		return err
	}
	defer s.add(c, message)()
	_, err := c.Read(make([]byte, 1))
	return err
}

func (s *streamSet) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.messages)
}

// notify sends an event on every event stream, and responds to every long poll.
func (s *streamSet) notify() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c, message := range s.messages {
		c.Write([]byte(message)) // the client reports a message that does not arrive
	}
}
