//go:build linux

package main

import (
	"bytes"
	"net"
	"sync"
	"time"
)

// link describes the network between a distant client and the proxy.
type link struct {
	RoundTrip     time.Duration
	BitsPerSecond int64
}

// linkQueue is how much data can wait for the link, as the time that it takes to send. Beyond that,
// the sender blocks.
const linkQueue = 10 * time.Millisecond

// relay carries the next connection of l to target across the link, and returns when either side
// has closed. It delays bytes rather than packets, so HTTP/2 flow control sees the round trip, but
// TCP's congestion control does not.
func (k link) relay(l net.Listener, target string) error {
	client, err := l.Accept()
	if err != nil {
		return err
	}
	defer client.Close()
	server, err := net.DialTimeout("tcp", target, closeWait)
	if err != nil {
		return err
	}
	var group sync.WaitGroup
	group.Go(func() { k.carry(server, client) })
	k.carry(client, server)
	group.Wait()
	return nil
}

// carry copies one direction, and then closes its destination.
func (k link) carry(to, from net.Conn) {
	type segment struct {
		data    []byte
		arrival time.Time
	}
	inFlight := make(chan segment, 4096)
	go func() {
		defer close(inFlight)
		buffer := make([]byte, 64<<10)
		var sent time.Time // when the link has sent everything so far
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			if now := time.Now(); sent.Before(now) {
				sent = now
			}
			sent = sent.Add(time.Duration(n) * 8 * time.Second / time.Duration(k.BitsPerSecond))
			inFlight <- segment{bytes.Clone(buffer[:n]), sent.Add(k.RoundTrip / 2)}
			time.Sleep(time.Until(sent) - linkQueue)
		}
	}()
	for s := range inFlight {
		time.Sleep(time.Until(s.arrival))
		if _, err := to.Write(s.data); err != nil {
			from.Close() // ends the reader
		}
	}
	to.Close()
}
