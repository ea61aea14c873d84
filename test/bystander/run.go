package bystander

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// A Protocol carries requests to quorate or to a worker.
type Protocol string

// The protocols. Clients cannot use AJP.
const (
	HTTP1 Protocol = "http1"
	AJP   Protocol = "ajp"
	HTTP2 Protocol = "h2"
	GRPC  Protocol = "grpc"
)

// Workers holds the names of the workers.
var Workers = [2]string{"w1", "w2"}

// stallTimeout ends the wait for a request that a disturbance blocks. It is below the 20 seconds
// after which Tomcat gives up a blocked stream, which would hide the stall.
const stallTimeout = 15 * time.Second

// Config describes a run.
type Config struct {
	Protocol  Protocol  // to the workers
	Addresses [2]string // of the Workers
	// Short sends only the corpus requests that matter most for Protocol, and each of the other
	// disturbances with only one client protocol.
	Short bool
}

// Run starts quorate in front of the workers, runs all rounds, and fails the test for each violation.
func Run(t *testing.T, cfg Config) {
	selected, err := regexp.Compile(os.Getenv("QUORATE_DISTURBANCES"))
	if err != nil {
		t.Fatalf("QUORATE_DISTURBANCES: %v", err)
	}
	list := slices.DeleteFunc(disturbances(t, cfg), func(d disturbance) bool { return !selected.MatchString(d.name) })
	if len(list) == 0 {
		t.Fatalf("QUORATE_DISTURBANCES: %q matches no disturbance", selected)
	}
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, HTTP2: true, Set: cfg.settings()})
	c.StartAll()
	s := newSite(t, c.Replicas[0].Traffic, cfg.Protocol)
	s.awaitService()

	counts := map[violationKind]int{}
	requests, pauses, previous := 0, 0, "the start"
	for _, d := range list {
		r := s.runRound(d)
		requests += r.requests
		switch {
		case len(r.violations) > 0:
			t.Errorf("%s\n(in %s, after %s)", r, t.Name(), previous)
		case cfg.Protocol == GRPC && countSharingPauses(c) > pauses:
			t.Logf("%s: quorate stopped sharing connections after %s", t.Name(), d.name)
		default:
			previous = d.name
			continue
		}
		for _, v := range r.violations {
			counts[v.kind]++
		}
		// A damaged worker connection would put the blame on later disturbances, and a pause in
		// sharing would hide their effects.
		c.KillReplica(0)
		c.StartAll()
		s.awaitService()
		pauses, previous = countSharingPauses(c), "a restart"
	}
	t.Logf("figure: %s: %d disturbances, %d bystander requests; %d failed, %d moved, %d stalled, %d leaked",
		t.Name(), len(list), requests, counts[failed], counts[moved], counts[stalled], counts[leaked])
}

// countSharingPauses returns how often quorate has stopped sharing connections among gRPC calls.
func countSharingPauses(c *e2ekit.Cluster) int {
	log, err := os.ReadFile(c.Replicas[0].Log)
	c.Must(err)
	return bytes.Count(log, []byte("gRPC calls use separate connections"))
}

// settings returns the settings that differ from the defaults.
func (cfg Config) settings() (set []string) {
	scheme := "http"
	switch cfg.Protocol {
	case AJP:
		scheme = "ajp"
	case HTTP2:
		set = []string{"shared.applications[0].context=/", "shared.applications[0].protocol=h2"}
	}
	for i, name := range Workers {
		key := fmt.Sprintf("shared.workers[%d].", i)
		set = append(set, key+"name="+name, key+"url="+scheme+"://"+cfg.Addresses[i], key+"contexts=/")
	}
	return set
}
