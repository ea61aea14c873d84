// Package runner holds what the local runner and the simulation have in common: recording faults
// and recoveries, checking that replicas converge, and managing the workload's goroutines.
//
// It draws no random numbers. Each runner schedules its own faults, so that a change here cannot
// alter what a seed does.
package runner

import (
	"context"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// InjectFault calls the inject function with the given timeout and records the call as the named
// fault. The function must inject the fault, heal it and return its target, or return an error if
// the fault had no effect. InjectFault returns a description such as "stop lb1", for labeling the
// recoveries that follow.
func InjectFault(ctx context.Context, record *history.Writer, name string, timeout time.Duration, inject func(context.Context) (target string, err error)) string {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	o := history.Operation{Kind: history.Fault, What: name, Began: time.Now(), Outcome: history.OK}
	var err error
	if o.Who, err = inject(ctx); err != nil {
		o.Outcome, o.Note = history.Unknown, err.Error()
	}
	o.Ended = time.Now()
	record.Add(o)
	return name + " " + o.Who
}

// AwaitRecovery calls the wait function, records its duration as a Recovery operation with the
// given description, and reports whether it succeeded. It records nothing if ctx is done, because
// an interrupted run shows nothing about the cluster.
func AwaitRecovery(ctx context.Context, record *history.Writer, what string, wait func() error) bool {
	o := history.Operation{Kind: history.Recovery, What: what, Began: time.Now(), Outcome: history.OK}
	err := wait()
	if ctx.Err() != nil {
		return false
	}
	if err != nil {
		o.Outcome, o.Note = history.Refused, err.Error()
	}
	o.Ended = time.Now()
	record.Add(o)
	return err == nil
}
