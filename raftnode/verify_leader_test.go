package raftnode

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

func TestConfirmationIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		verify := func(ctx context.Context) error { asked++; return syncutil.Sleep(ctx, 10*time.Millisecond) }
		c := newVerifier(verify)
		ctx, end := context.WithCancel(t.Context())
		var all sync.WaitGroup
		all.Go(func() { c.run(ctx) })
		time.Sleep(time.Second)

		var answers sync.WaitGroup
		wait := func() {
			answers.Add(1)
			c.enqueue(func(err error) {
				if err != nil {
					t.Error(err)
				}
				answers.Done()
			})
		}
		wait()
		synctest.Wait() // the verification has started, so later callers need the next one
		for range 100 {
			wait()
		}
		answers.Wait()
		if asked != 2 {
			t.Errorf("%d questions for 101 that wait, not 2", asked)
		}

		end()
		all.Wait()
		late := make(chan error, 1)
		if c.enqueue(func(err error) { late <- err }) {
			c.run(ctx)
			if err := <-late; !errors.Is(err, errNotLeader) {
				t.Errorf("after the term: %v", err)
			}
		}
	})
}

// The followers have shorter timeouts than the leader, as during an upgrade from 0.5.0, and replace it
// within its lease. Responses that they sent before that must not confirm a read.
func TestDelayedResponsesDoNotConfirmAReplacedLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var isDelaying atomic.Bool
		delivery := make(chan struct{})
		c := newSiteCluster(t, func(c *Config) {
			if c.Name != "lb1" {
				return
			}
			c.Multiplier = 10
			c.RaftRPCs = func(_ RPCKind, _ string, send func() error) error {
				err := send()
				if isDelaying.Load() {
					<-delivery
				}
				return err
			}
		})
		trio := c.startTrio()
		old, others := trio[0], trio[1:]
		if _, err := old.Transfer(t.Context(), old.name); err != nil {
			t.Fatal(err)
		}
		register(t, old, "w1")

		isDelaying.Store(true)
		old.raft.VerifyLeader() // sends a heartbeat to each follower
		time.Sleep(100 * time.Millisecond)
		heal := c.cut(old, others...)
		defer heal()
		next, _ := c.awaitLeader(others)
		mustPropose(t, next, statusCommand("w1", 7))

		time.AfterFunc(100*time.Millisecond, func() { close(delivery) })
		if state, err := old.Read(t.Context()); err == nil {
			t.Errorf("the replaced leader confirmed the load factor %d after 7 was acknowledged", state.Node("w1").Load)
		}
	})
}

// If the term ends during a verification, nothing has been written, so the caller can retry on the
// next leader.
func TestFailedVerificationCanBeRetried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newSiteCluster(t, nil)
		leader, others := c.awaitLeader(c.startTrio())
		heal := c.cut(leader, others...)
		defer heal()
		err := leader.leading.Load().verifyLeader(t.Context())
		if !errors.Is(err, errNotLeader) || outcomeOf(decodeReason(encodeReason(err))) != outcomeNotAccepted {
			t.Errorf("got %v, want an error that allows a retry", err)
		}
	})
}

func TestLeadershipIsVerifiedOnlyWithinItsTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, func(c *Config) { c.BootstrapExpect, c.Join = 1, nil })
		r := c.start("lb1")
		c.awaitReady(r)
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		l := &leadership{r: r.Replica, ctx: t.Context(), term: r.raft.CurrentTerm()}
		if err := l.verifyLeader(canceled); err != errNotLeader {
			t.Errorf("after a cancellation: %v", err)
		}
		l.term--
		if err := l.verifyLeader(t.Context()); err != errNotLeader {
			t.Errorf("in an earlier term: %v", err)
		}
	})
}
