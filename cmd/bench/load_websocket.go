//go:build linux

package main

import (
	"bytes"
	"crypto/sha1"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

const websocketKey = "cXVvcmF0ZS1iZW5jaC0wMQ=="

// acceptKey returns the Sec-WebSocket-Accept value for a Sec-WebSocket-Key (RFC 6455 §4.2.2).
func acceptKey(key string) string {
	sum := sha1.Sum([]byte(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
	return base64.StdEncoding.EncodeToString(sum[:])
}

// websocketFrame encodes a binary WebSocket message of less than 64 KiB. Clients must supply a mask
// (RFC 6455 §5.3), and servers pass nil.
func websocketFrame(payload, mask []byte) []byte {
	b := []byte{0x82, 0}
	if len(payload) < 126 {
		b[1] = byte(len(payload))
	} else {
		b[1] = 126
		b = binary.BigEndian.AppendUint16(b, uint16(len(payload)))
	}
	if mask == nil {
		return append(b, payload...)
	}
	b[1] |= 0x80
	b = append(b, mask...)
	for i, c := range payload {
		b = append(b, c^mask[i%4])
	}
	return b
}

// echoFrames returns the frame that a client sends, and the echo that it expects.
func echoFrames() (sent, echo []byte) {
	message := pattern(frameSize)
	return websocketFrame(message, []byte{0x3b, 0xa4, 0x71, 0xe5}), websocketFrame(message, nil)
}

// upgradeWebSocket performs the WebSocket handshake on c. From then on, c sends a WebSocket frame
// instead of an HTTP request, and expects an echo of the frame's message.
func (l *epollLoad) upgradeWebSocket(c *client) error {
	if err := l.connect(c); err != nil {
		return err
	}
	if err := awaitFD(c.fd, unix.POLLOUT); err != nil {
		return err
	}
	if n, err := unix.Write(c.fd, c.request); err != nil || n < len(c.request) {
		return fmt.Errorf("wrote %d bytes: %w", n, err)
	}
	var got []byte
	for !bytes.Contains(got, []byte("\r\n\r\n")) {
		if err := awaitFD(c.fd, unix.POLLIN); err != nil {
			return err
		}
		n, err := unix.Read(c.fd, l.buffer)
		if err != nil || n == 0 {
			return fmt.Errorf("read %q: %w", truncate(got), errors.Join(err, errors.New("closed")))
		}
		got = append(got, l.buffer[:n]...)
	}
	if !bytes.HasPrefix(got, []byte("HTTP/1.1 101 ")) || !bytes.HasSuffix(got, []byte("\r\n\r\n")) ||
		!bytes.Contains(got, []byte(": "+acceptKey(websocketKey)+"\r\n")) {
		return fmt.Errorf("unexpected response %q", truncate(got))
	}
	c.request, l.frame = echoFrames()
	return l.setInterest(c, unix.EPOLL_CTL_MOD, false)
}

// awaitFD waits until fd is ready for the given poll events.
func awaitFD(fd int, events int16) error {
	set := []unix.PollFd{{Fd: int32(fd), Events: events}}
	for end := time.Now().Add(closeWait); time.Now().Before(end); {
		n, err := unix.Poll(set, 1000)
		if err != nil && err != unix.EINTR {
			return fmt.Errorf("poll: %w", err)
		}
		if n > 0 {
			return nil
		}
	}
	return fmt.Errorf("no data for %s", closeWait)
}
