package faultnet

import (
	"io"
	"net"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
)

// Traffic to a replica passes through its gate, which distinguishes the cluster port from the
// gossip port.
func TestGateDistinguishesPorts(t *testing.T) {
	n := NewNetwork()
	defer n.Close()
	c, err := localcluster.New(localcluster.Config{Dir: t.TempDir(), Replicas: 3, Network: n})
	if err != nil {
		t.Fatal(err)
	}
	r := c.Replicas[1]
	for port, want := range map[string]Way{r.Cluster: {To: "lb2", Raft: true}, r.Gossip: {To: "lb2", Gossip: true}} {
		l, err := net.Listen("tcp", port)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		n.Set(func(w Way) Trouble { return Trouble{Reset: map[bool]int{true: 2}[w == want]} })
		out, err := net.Dial("tcp", r.AdvertisedAddress(port))
		if err != nil {
			t.Fatal(err)
		}
		defer out.Close()
		in, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close()
		if got, err := transmit(t, out, in, "hello"); got != "hel" || err == nil || err == io.EOF {
			t.Errorf("%v: got %q, %v, want 3 bytes and a reset", want, got, err)
		}
	}
}
