package raftnode

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// Concurrent commands on a follower reach the leader in a few batches.
func TestForwardedCommandsAreBatched(t *testing.T) {
	testenv.SkipIfShort(t)
	const commands = 300
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		var together atomic.Int64
		counting := func(serve http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
				if req.URL.Path == "/v1/proposals" {
					together.Add(1)
				}
				serve.ServeHTTP(w, req)
			})
		}
		var trio []*testReplica
		for _, name := range []string{"lb1", "lb2", "lb3"} {
			trio = append(trio, c.start(name, func(c *Config) { c.wrapHandler = counting }))
		}
		c.awaitReady(trio...)
		leader, others := c.awaitLeader(trio)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // a busy host can exceed the default timeout
		defer cancel()
		var group sync.WaitGroup
		for i := range commands {
			group.Go(func() {
				if res, _, err := others[0].Propose(ctx, configCommand(fmt.Sprint("app-", i))); err != nil || res.Code != fsm.OK {
					t.Errorf("command %d: %v, %v", i, res, err)
				}
			})
		}
		group.Wait()
		if n := len(leader.State().State.Nodes()); n != commands {
			t.Errorf("%d workers, want %d", n, commands)
		}
		if n := together.Load(); n == 0 || n > commands/2 {
			t.Errorf("%d requests for %d commands", n, commands)
		}
	})
}

// A worker that gets an error continues on another replica. Its failed message must not take effect
// after that, however the replica gave up.
func TestDelayedProposalDoesNotUndoANewerOne(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]error{"deadline": ErrExpired, "partition": ErrNoLeader, "stop": ErrStopped} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				inTransit := make(chan func(), 1)
				c := newSiteCluster(t, func(c *Config) { c.Multiplier, c.wrapHandler = 1, holdProposals(inTransit) })
				leader, others := c.awaitLeader(c.startTrio())
				register(t, leader, "app")
				time.Sleep(2 * maxLeaderWait) // a replica that has just started does not give up early

				switch want {
				case ErrNoLeader:
					time.AfterFunc(100*time.Millisecond, func() { c.cut(others[0], leader, others[1]) })
				case ErrStopped:
					time.AfterFunc(100*time.Millisecond, func() { c.stop(others[0]) })
				}
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				defer cancel()
				if _, _, err := others[0].Propose(ctx, statusCommand("app", 10)); !errors.Is(err, want) || !errors.Is(err, ErrUnknown) {
					t.Fatalf("got %v, want an unknown outcome and %v", err, want)
				}
				mustPropose(t, leader, statusCommand("app", 90))
				deliver := <-inTransit
				deliver()
				if load := loadOf(leader, "app"); load != 90 {
					t.Errorf("the load is %d, want 90", load)
				}
			})
		})
	}
}

// holdProposals leaves forwarded proposals without a response. The channel receives functions that deliver them.
func holdProposals(inTransit chan<- func()) func(http.Handler) http.Handler {
	return func(serve http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if req.URL.Path != "/v1/proposals" {
				serve.ServeHTTP(w, req)
				return
			}
			body, _ := io.ReadAll(req.Body)
			delayed := httptest.NewRequest(req.Method, req.URL.Path, bytes.NewReader(body))
			select {
			case inTransit <- func() { serve.ServeHTTP(httptest.NewRecorder(), delayed) }:
			default:
			}
			<-req.Context().Done()
		})
	}
}

// A follower that misjudges the leader's clock, for example because it was just set, still commits its proposals.
func TestProposalSurvivesAChangeOfTheLeadersClock(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newSiteCluster(t, nil)
		leader, others := c.awaitLeader(c.startTrio())
		for name, reading := range map[string]int64{
			"behind":  time.Now().Add(-time.Hour).UnixMilli(),
			"ahead":   time.Now().Add(time.Hour).UnixMilli(),
			"unknown": 0,
		} {
			others[0].peers.update(leader.ID(), func(c *peerState) { c.report.Clock = reading })
			if res, _, err := others[0].Propose(t.Context(), configCommand(name)); err != nil || res.Code != fsm.OK {
				t.Errorf("%s: %v, %v", name, res, err)
			}
		}
	})
}

func TestClockOfAPeer(t *testing.T) {
	var peers peerTable
	now := time.Now()
	peers.recordReport(Report{ID: "2", Clock: 5000}, now.Add(-time.Second), now)
	peers.recordReport(Report{ID: "3"}, now, now)
	for id, want := range map[string]int64{"2": 7000, "3": 0, "4": 0} {
		if got := peers.clockAt(id, now.Add(2*time.Second)); got != want {
			t.Errorf("replica %s: got %d, want %d", id, got, want)
		}
	}
}
