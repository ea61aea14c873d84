//go:build unix

package handover

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
)

// TestMain also acts as a successor, which greets one client on each socket.
func TestMain(m *testing.M) {
	p, err := Inherit(context.Background())
	if p == nil && err == nil {
		os.Exit(m.Run())
	}
	if failure := os.Getenv("FAILURE"); failure != "" {
		p.Leave(errors.New(failure))
		os.Exit(1)
	}
	p.Send(Message{Prepared: true})
	for _, s := range p.Sockets {
		conn, _ := s.Listener.Accept()
		io.WriteString(conn, s.Address+os.Getenv(linkVariable))
		conn.Close()
	}
	p.Leave(nil)
}

func listen(t *testing.T, addresses ...string) (sockets Sockets) {
	for _, address := range addresses {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		sockets = append(sockets, Socket{Address: address, Listener: l})
	}
	return sockets
}

func TestSuccessorGetsTheSockets(t *testing.T) {
	sockets := listen(t, "first", "second")
	next, err := Spawn(os.Args[:1], sockets, new(OldProcesses), nil, false)
	if err != nil {
		t.Fatal(err)
	}
	defer next.Abandon(nil)
	sockets.Close()
	if m, err := next.Receive(t.Context()); !m.Prepared {
		t.Fatal(m, err)
	}
	for _, s := range sockets {
		conn, err := net.Dial("tcp", s.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(conn); string(got) != s.Address {
			t.Errorf("got %q and %v, want %q", got, err, s.Address)
		}
		conn.Close()
	}
	if _, err := next.Receive(t.Context()); err != ErrEnded {
		t.Errorf("got %v", err)
	}
}

func TestFailedSuccessorNamesTheCause(t *testing.T) {
	for want, command := range map[string][]string{
		"the file is invalid":       os.Args[:1],
		"has ended (exit status 3)": {"sh", "-c", "exit 3"},
	} {
		next, err := Spawn(command, nil, new(OldProcesses), []string{"FAILURE=the file is invalid"}, false)
		if err != nil {
			t.Fatal(err)
		}
		_, err = next.Receive(t.Context())
		if err = next.Abandon(err); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestSocketIsFoundByItsConfiguredOrActualAddress(t *testing.T) {
	sockets := listen(t, "127.0.0.1:0", "localhost:1")
	second := sockets[1].Listener
	if s, ok := sockets.Take(second.Addr().String()); !ok || s.Listener != second {
		t.Errorf("got %+v", s)
	}
	if _, ok := sockets.Take("127.0.0.1:0"); !ok || len(sockets) > 0 {
		t.Errorf("%+v remain", sockets)
	}
	if s, ok := sockets.Take("127.0.0.1:0"); ok {
		t.Errorf("got %+v again", s)
	}
}

func TestClosedSocketIsNotHandedOver(t *testing.T) {
	sockets := listen(t, "closed", "open")
	sockets[0].Listener.Close()
	if got := sockets.StillOpen(); len(got) != 1 || got[0].Address != "open" {
		t.Errorf("got %+v", got)
	}
}

func TestSendNeverWaitsForAPausedProcess(t *testing.T) {
	own, paused := net.Pipe()
	link := newLink(own, nil)
	for range 3 * maxQueuedMessages {
		link.Send(Message{Stop: true})
	}
	paused.Close()
	link.Close()
	<-link.Ended()
}
