//go:build check

package sitenet

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestCheckSitesNetworkDelaysAndCuts(t *testing.T) {
	if !IsInNamespaces() {
		RunInNamespaces(t)
		return
	}
	n := New(t, RoundTrip, DC1, DC2, DC3)
	a, neighbor, b, c := n.AddHost(DC1), n.AddHost(DC1), n.AddHost(DC2), n.AddHost(DC3)
	for _, h := range []*Host{a, neighbor, b, c} {
		h.Run(func() {
			listener, err := net.Listen("tcp", h.Address+":80")
			n.must(err)
			t.Cleanup(func() { listener.Close() })
		})
	}
	// A busy host can only prolong a handshake, so each upper limit needs to hold only once.
	expectRoundTrip := func(from, to *Host, want time.Duration) {
		t.Helper()
		e2ekit.WaitFor(t, e2ekit.Timeout, "a handshake from "+from.Address+" to "+to.Address, func() error {
			took, err := connect(from, to)
			if err == nil && took < want {
				t.Fatalf("%s to %s took %s, want %s", from.Address, to.Address, took, want)
			}
			if err == nil && took > want+RoundTrip/4 {
				return errors.New("it took " + took.String())
			}
			return err
		})
	}
	expectSilence := func(from, to *Host) {
		t.Helper()
		if _, err := connect(from, to); !os.IsTimeout(err) {
			t.Errorf("%s to %s: %v, want a timeout", from.Address, to.Address, err)
		}
	}
	expectRoundTrip(a, neighbor, 0)
	expectRoundTrip(a, b, RoundTrip)
	expectRoundTrip(c, a, RoundTrip)

	n.Isolate(DC1)
	expectSilence(a, b)
	expectSilence(c, a)
	expectRoundTrip(a, neighbor, 0)
	expectRoundTrip(b, c, RoundTrip)

	n.Heal()
	expectRoundTrip(a, b, RoundTrip)
	expectRoundTrip(c, a, RoundTrip)
}

// connect returns the duration of a TCP handshake.
func connect(from, to *Host) (took time.Duration, err error) {
	from.Run(func() {
		began := time.Now()
		var conn net.Conn
		conn, err = net.DialTimeout("tcp", to.Address+":80", time.Second)
		took = time.Since(began)
		if err == nil {
			conn.Close()
		}
	})
	return took, err
}
