package server_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

func TestReplicaSpillsOverOnceItKnowsTheDemand(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t, "replica.zone=dc1", "shared.zones[0].name=dc1", "shared.zones[1].name=dc2", "shared.zones[1].networks=127.0.0.0/8")
	s.AddWorker(t, servertest.Worker{Name: "near", Contexts: []string{"/"}, Zone: "dc1"})
	s.AddWorker(t, servertest.Worker{Name: "far", Contexts: []string{"/"}})
	testenv.Eventually(t, "three of four sessions stay in dc1", func() bool {
		near := 0
		for range 100 {
			if s.Get(t, "/").Header.Get("X-Worker") == "near" {
				near++
			}
		}
		why := s.Call(t, "GET /api/v1/why?path=/", "")
		why.Want(t, http.StatusOK)
		return near >= 72 && near <= 80 && strings.Contains(why.Body, "dc1, which has 50% of the available capacity")
	})
}

func TestReplicaLearnsTheDemandOfItsPeers(t *testing.T) {
	t.Parallel()
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(strings.Repeat("ab", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	start := func(settings ...string) *servertest.Server {
		return servertest.Start(t, append(settings, "shared.zones[0].name=dc1", "shared.zones[1].name=dc2", "cluster.secret_file="+secret,
			"cluster.address=127.0.0.1:0", "cluster.gossip_address=127.0.0.1:0", "cluster.advertise_address=127.0.0.1")...)
	}
	first := start("replica.zone=dc1")
	second := start("replica.zone=dc2", "replica.name=lb2", "cluster.join="+first.Status(t).Replica.Addresses.Gossip)
	first.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/"}, Zone: "dc1"})
	second.AddWorker(t, servertest.Worker{Name: "w2", Contexts: []string{"/"}, Zone: "dc2"})
	testenv.Eventually(t, "equal demand keeps all sessions in dc1", func() bool {
		for range 50 {
			first.Get(t, "/")
			second.Get(t, "/")
		}
		return strings.Contains(first.Call(t, "GET /api/v1/why?path=/", "").Body, "it sends 100% to dc1")
	})
}
