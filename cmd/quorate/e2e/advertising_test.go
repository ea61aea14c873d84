//go:build e2e

package e2e

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp/advertise"
	"github.com/quorate/quorate/test/e2ekit"
)

// A worker with no configured proxy discovers the replicas through their advertisements and
// registers with all of them in one status period. A worker with a different security key discovers
// none.
func TestWorkerDiscoversReplicasByAdvertisement(t *testing.T) {
	t.Parallel()
	// Use a random multicast group, so that concurrent test runs on this host do not interfere.
	group := netip.AddrPortFrom(netip.AddrFrom4([4]byte{239, 255, byte(rand.IntN(256)), byte(rand.IntN(256))}), 23364)
	key := filepath.Join(t.TempDir(), "key")
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"mcmp.advertise.enabled=true", "mcmp.advertise.group=" + group.Addr().String(),
		"mcmp.advertise.interval=1s", "mcmp.advertise.security_key_file=" + key}})
	c.WriteFile(key, "s3cret\n")
	c.StartAll()

	ctx, cancel := context.WithTimeout(t.Context(), e2ekit.Timeout)
	defer cancel()
	right, wrong, without := advertise.NewFinder([]byte("s3cret"), true), advertise.NewFinder([]byte("other"), true), advertise.NewFinder(nil, false)
	var found []string
	heard := 0
	err := advertise.Listen(ctx, group, "lo", func(datagram []byte) bool {
		heard++
		for _, f := range []*advertise.Finder{wrong, without} {
			if address, err := f.Hear(datagram); address != "" || err == nil {
				t.Errorf("a worker with another key, or none, takes %q", address)
			}
		}
		address, err := right.Hear(datagram)
		if err != nil {
			t.Errorf("%q: %v", datagram, err)
		}
		if address != "" {
			found = append(found, address)
		}
		return len(found) == len(c.Replicas)
	})
	if err != nil && !errors.Is(err, context.DeadlineExceeded) {
		t.Fatal(err)
	}
	for _, r := range c.Replicas {
		if !slices.Contains(found, r.MCMP) {
			t.Errorf("%s announces %v, not its listener %s", r.Name, found, r.MCMP)
		}
	}
	if t.Failed() || len(found) == 0 {
		t.Fatalf("%d datagrams, %q found, %v", heard, found, err)
	}
	w := e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: "w1", Balancers: found, Contexts: []string{"/shop"}})
	if err := w.Cycle(ctx); err != nil {
		t.Fatal(err)
	}
	c.AwaitWorkersUp("w1")
}
