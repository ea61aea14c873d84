package raftnode

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestAwakeTimeRestartsAfterPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPauseDetector()
		var jump atomic.Int64
		p.now = func() time.Time { return time.Now().Add(time.Duration(jump.Load())) }
		time.Sleep(time.Minute)
		if got := p.awakeFor(); got != math.MaxInt64 {
			t.Errorf("before it runs: %v", got)
		}
		ctx, end := context.WithCancel(t.Context())
		var all sync.WaitGroup
		all.Go(func() { p.run(ctx) })
		time.Sleep(time.Second)
		synctest.Wait()
		jump.Add(int64(longPause / 2))
		if got := p.awakeFor(); got != math.MaxInt64 {
			t.Errorf("after a short pause: %v", got)
		}
		jump.Add(int64(longPause))
		if got := p.awakeFor(); got != 0 {
			t.Errorf("just after a long pause: %v", got)
		}
		time.Sleep(time.Second)
		synctest.Wait()
		jump.Add(int64(longPause / 2))
		if got := p.awakeFor(); got != time.Second+longPause/2 {
			t.Errorf("after a short pause later on: %v", got)
		}
		if p.long != 1 {
			t.Errorf("%d long pauses, want 1", p.long)
		}
		end()
		all.Wait()
	})
}
