package faultnet

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/test/testenv"
)

// connect returns the two ends of a connection between a and b through n.
func connect(t *testing.T, n *Network) (a, b net.Conn) {
	t.Helper()
	own, b, err := connPair()
	if err == nil {
		a, err = n.Wrap(own, "a", "b")
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close(); b.Close() })
	return a, b
}

// transmit writes text to one end and returns what arrives at the other.
func transmit(t *testing.T, from, to net.Conn, text string) (string, error) {
	t.Helper()
	go io.WriteString(from, text)
	got := make([]byte, len(text))
	size, err := io.ReadFull(to, got)
	return string(got[:size]), err
}

func TestNetworkCut(t *testing.T) {
	n := NewNetwork()
	defer n.Close()
	a, b := connect(t, n)
	n.Set(func(w Way) Trouble { return Trouble{Cut: w.From == "a"} })
	if got, err := transmit(t, b, a, "hello"); got != "hello" || err != nil {
		t.Fatalf("the way that is not cut: %q, %v", got, err)
	}
	b.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if got, err := transmit(t, a, b, "hello"); (!errors.Is(err, io.ErrUnexpectedEOF) && !localcluster.IsTimeout(err)) || got != "" {
		t.Fatalf("the way that is cut: %q, %v", got, err)
	}
	if met := n.Met(); met[Way{From: "a", To: "b"}] == 0 || len(met) != 1 {
		t.Errorf("trouble was met by %v, want the way from a to b alone", met)
	}
	n.Set(nil)
	b.SetReadDeadline(time.Time{})
	got := make([]byte, 5)
	if _, err := io.ReadFull(b, got); string(got) != "hello" || err != nil {
		t.Fatalf("after the cut: %q, %v", got, err)
	}
}

func TestNetworkDeliversHeldDataWithTheNextRetransmission(t *testing.T) {
	const interval = 300 * time.Millisecond
	n := NewNetwork()
	defer n.Close()
	a, b := connect(t, n)
	n.Set(func(Way) Trouble { return Trouble{Cut: true, Retransmit: interval} })
	sent := time.Now()
	io.WriteString(a, "hello")
	err := localcluster.Wait(t.Context(), "the data to be held", func() error {
		if len(n.Met()) == 0 {
			return errors.New("no data has met the cut")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	n.Set(nil)
	got := make([]byte, 5)
	_, err = io.ReadFull(b, got)
	if took := time.Since(sent); string(got) != "hello" || took < interval {
		t.Errorf("got %q, %v after %s, want the data after %s at least", got, err, took, interval)
	}
}

func TestNetworkResetsAConnectionThatTimesOut(t *testing.T) {
	n := NewNetwork()
	defer n.Close()
	a, _ := connect(t, n)
	n.Set(func(Way) Trouble { return Trouble{Cut: true, Timeout: 10 * time.Millisecond} })
	a.SetReadDeadline(time.Now().Add(time.Minute))
	_, err := transmit(t, a, a, "hello")
	if err == nil || localcluster.IsTimeout(err) {
		t.Errorf("the sender's connection is open: %v", err)
	}
}

func TestNetworkDelay(t *testing.T) {
	n := NewNetwork()
	defer n.Close()
	a, b := connect(t, n)
	for name, trouble := range map[string]Trouble{"delay": {Delay: 100 * time.Millisecond}, "rate": {Rate: 50}} {
		n.Set(func(Way) Trouble { return trouble })
		for _, ends := range [][2]net.Conn{{a, b}, {b, a}} {
			began := time.Now()
			if got, err := transmit(t, ends[0], ends[1], "hello"); got != "hello" || err != nil {
				t.Fatalf("%s: %q, %v", name, got, err)
			}
			if took := time.Since(began); took < 100*time.Millisecond {
				t.Errorf("%s: 5 bytes took %s, want 100 ms at least", name, took)
			}
		}
	}
}

func TestNetworkReset(t *testing.T) {
	testenv.SkipWithoutReset(t)
	for _, from := range []string{"a", "b"} {
		n := NewNetwork()
		a, b := connect(t, n)
		n.Set(func(w Way) Trouble { return Trouble{Reset: map[bool]int{true: 3}[w.From == from]} })
		ends := map[string][]net.Conn{"a": {a, b}, "b": {b, a}}[from]
		got, err := transmit(t, ends[0], ends[1], "hello!")
		if got != "hel" || !oserr.Is(err, syscall.ECONNRESET) {
			t.Errorf("from %s: the reader got %q, %v, want 3 bytes and a reset", from, got, err)
		}
		ends[0].SetReadDeadline(time.Now().Add(time.Minute))
		if _, err := ends[0].Read(make([]byte, 1)); err == nil || localcluster.IsTimeout(err) {
			t.Errorf("from %s: the writer's connection is open: %v", from, err)
		}
		n.Close()
	}
}
