package raftnode

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

func TestMinClockSkew(t *testing.T) {
	from := time.UnixMilli(5000)
	to := from.Add(200 * time.Millisecond)
	for told, want := range map[int64]time.Duration{5000: 0, 5100: 0, 5200: 0, 4000: -time.Second, 7200: 2 * time.Second} {
		if got := minClockSkew(told, from, to); got != want {
			t.Errorf("told %d: %s, want %s", told, got, want)
		}
	}
}

// The message gives the address and the cause, without the RPC path.
func TestWhyUnreachable(t *testing.T) {
	r := &Replica{peers: peerTable{hints: func() []Hint { return []Hint{{ID: "a1", Address: "10.0.0.13:7300"}} }}}
	for want, err := range map[string]error{
		"10.0.0.13:7300: connection lost": fmt.Errorf("/v1/report of a1: %w", errors.New("connection lost")),
		"10.0.0.13:7300: timeout":         fmt.Errorf("/v1/report of a1: %w", context.DeadlineExceeded),
	} {
		if got := r.whyUnreachable("a1", err); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// A caller with a short deadline must not cause peers to be marked as failed. AskPresent would then
// skip them and return outdated in-flight request counts.
func TestAskWithLittleTime(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		leader, others := c.awaitLeader(c.startTrio())
		eventually(t, "an answer", func() bool { return !leader.peers.lastCallFailed(others[0].ID()) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Microsecond)
		defer cancel()
		leader.AskPresent(ctx)
		if leader.peers.lastCallFailed(others[0].ID()) {
			t.Error("a healthy replica counts as silent")
		}
	})
}

// Traffic omits a stopped peer, and a peer of an older version that responds with 404.
func TestTrafficOmitsUnavailablePeers(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, func(c *Config) {
			name := c.Name
			c.Traffic = func() any { return map[string]string{"of": name} }
		})
		old := func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/v1/traffic" {
					http.NotFound(w, r)
					return
				}
				next.ServeHTTP(w, r)
			})
		}
		lb1, lb2 := c.start("lb1"), c.start("lb2")
		lb3 := c.start("lb3", func(c *Config) { c.wrapHandler = old })
		c.awaitReady(lb1, lb2, lb3)
		eventually(t, "the one that knows the question answers", func() bool {
			answers := lb1.Traffic(t.Context())
			return len(answers) == 1 && string(answers[lb2.ID()]) == `{"of":"lb2"}`
		})
		eventually(t, "the older one asks both others", func() bool { return len(lb3.Traffic(t.Context())) == 2 })
		c.stop(lb2)
		eventually(t, "nobody answers", func() bool { return len(lb1.Traffic(t.Context())) == 0 })
	})
}

// A report lists every worker, so the periodic exchange does not also send it to peers that fetch it.
func TestReportIsNotSentToPeersThatFetchIt(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var fetchesSinceSending atomic.Int64
		c := newTestCluster(t, nil)
		observed := c.start("lb1", func(c *Config) {
			c.Report = func() Report {
				if stack := string(debug.Stack()); strings.Contains(stack, "exchangeReports") {
					fetchesSinceSending.Store(0)
				} else if strings.Contains(stack, "rpcHandler") {
					fetchesSinceSending.Add(1)
				}
				return Report{Ready: true}
			}
		})
		peer := c.start("lb2")
		c.awaitReady(observed, peer, c.start("lb3"))
		eventually(t, "three rounds without sending the report", func() bool { return fetchesSinceSending.Load() >= 6 })

		observed.exchangeWith(t.Context(), peer.ID(), Report{})
		if known, _ := peer.peers.snapshotOf(observed.ID()); !known.report.Ready {
			t.Errorf("the empty report has replaced the real one: %+v", known.report)
		}

		c.kill(peer)
		eventually(t, "sending the report to a peer that no longer fetches it", func() bool { return fetchesSinceSending.Load() == 0 })
	})
}
