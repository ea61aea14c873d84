package raftnode

import (
	"context"
	"errors"
	"slices"
	"testing"
)

func TestBatchDropsExpiredProposals(t *testing.T) {
	l := &leadership{queue: make(chan *proposal, 1000)}
	late, cancel := context.WithTimeout(context.Background(), 0)
	defer cancel()
	over, end := context.WithCancel(context.Background())
	end()
	put := func(ctx context.Context, size int) *proposal {
		p := &proposal{ctx: ctx, size: size, done: make(chan proposalResult, 1)}
		l.queue <- p
		return p
	}
	expired, left := put(late, 1), put(over, 1)
	for range 300 {
		put(context.Background(), 300)
	}
	first := <-l.queue
	if got := l.collectBatch(first); len(got) != maxCommands || slices.Contains(got, expired) {
		t.Errorf("took %d commands, the expired one: %v", len(got), slices.Contains(got, expired))
	}
	if a := <-expired.done; !errors.Is(a.err, ErrExpired) {
		t.Errorf("the expired one was told: %v", a.err)
	}
	if a := <-left.done; !errors.Is(a.err, errNotLeader) {
		t.Errorf("one of a term that is over was told: %v", a.err)
	}
	for range 10 {
		put(context.Background(), maxBytes/2)
	}
	if got := l.collectBatch(<-l.queue); len(got) != 44+1 || l.overflow == nil {
		t.Errorf("took %d commands, held %v", len(got), l.overflow)
	}
}
