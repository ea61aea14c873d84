package raftnode

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/internal/base/syncutil"
)

const testLease = 250 * time.Millisecond

func TestConfirmationIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		verify := func(ctx context.Context) error { asked++; return syncutil.Sleep(ctx, 10*time.Millisecond) }
		p := newPauseDetector(testLease)
		c := newVerifier(verify, p, testLease)
		ctx, end := context.WithCancel(t.Context())
		var all sync.WaitGroup
		all.Go(func() { p.run(ctx) })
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

// After a process pause, heartbeat responses from before the pause must not confirm leadership.
func TestConfirmationAfterPause(t *testing.T) {
	for _, test := range []struct {
		name  string
		pause time.Duration // how far the clock jumps
		takes time.Duration
	}{
		{"none", 0, 0},
		{"a late tick", testLease/2 - time.Millisecond, 0},
		{"a pause", testLease, testLease},
		{"a long one", time.Hour, testLease},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPauseDetector(testLease)
				var jump atomic.Int64 // clock offset that simulates a pause of this process
				p.now = func() time.Time { return time.Now().Add(time.Duration(jump.Load())) }
				ctx, end := context.WithCancel(t.Context())
				var all sync.WaitGroup
				all.Go(func() { p.run(ctx) })
				time.Sleep(time.Second)
				synctest.Wait()

				jump.Store(int64(test.pause))
				c := newVerifier(func(context.Context) error { return nil }, p, testLease)
				start := time.Now()
				if err := c.verifyWithoutPause(ctx); err != nil {
					t.Error(err)
				}
				took := time.Since(start)
				if min := test.takes; took < min || min == 0 && took > 0 {
					t.Errorf("confirmed after %v, not %v", took, test.takes)
				}
				end()
				all.Wait()
			})
		})
	}
}

// A verification is invalid if the process was paused while it ran.
func TestPauseDuringVerificationRepeatsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPauseDetector(testLease)
		var jump atomic.Int64
		p.now = func() time.Time { return time.Now().Add(time.Duration(jump.Load())) }
		ctx, end := context.WithCancel(t.Context())
		var all sync.WaitGroup
		all.Go(func() { p.run(ctx) })
		time.Sleep(time.Second)
		asked := 0
		c := newVerifier(func(context.Context) error {
			if asked++; asked == 1 {
				jump.Store(int64(time.Second))
			}
			return nil
		}, p, testLease)
		start := time.Now()
		if err := c.verifyWithoutPause(ctx); err != nil || asked != 2 || time.Since(start) < testLease {
			t.Errorf("believed after %d questions and %v: %v", asked, time.Since(start), err)
		}
		end()
		all.Wait()
	})
}

// If the term ends during a verification, nothing has been written, so the caller can retry on the
// next leader.
func TestTermEndsAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPauseDetector(testLease)
		p.pause = time.Now().Add(time.Second) // as if a pause was detected during the verification
		ctx, end := context.WithTimeout(t.Context(), testLease/2)
		defer end()
		c := newVerifier(func(context.Context) error { return nil }, p, testLease)
		if err := c.verifyWithoutPause(ctx); !errors.Is(err, errNotLeader) || outcomeOf(decodeReason(encodeReason(err))) != outcomeNotAccepted {
			t.Errorf("got %v", err)
		}
		c.verify = func(context.Context) error { return raft.ErrLeadershipLost }
		p.pause = time.Time{}
		if err := c.verifyWithoutPause(t.Context()); outcomeOf(err) != outcomeNotAccepted {
			t.Errorf("got %v", err)
		}
	})
}
