//go:build soak

package sim

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// A voter that has been dead for 5 minutes is replaced by a standby replica, and is a non-voter
// when it returns.
func TestSoakDeadVoterIsReplaced(t *testing.T) {
	runScenario(t, func(ctx context.Context, sr *simRunner) error {
		spare, err := sr.newReplica(len(sr.replicas))
		if err != nil {
			return err
		}
		defer spare.Kill()
		voting := func(r *Replica, want bool) func() error {
			return func() error {
				if s := r.Node().Status(); s.ClusterID == "" || s.Voter != want || s.Voters != replicas {
					return fmt.Errorf("%s votes: %t, want %t; there are %d voters", r.Name, s.Voter, want, s.Voters)
				}
				return nil
			}
		}
		dead, err := sr.randomFollower()
		if err := errors.Join(err, spare.Start(), sr.poll(ctx, stepTimeout, voting(spare, false))); err != nil {
			return err
		}
		dead.Kill()
		began := time.Now()
		if err := sr.poll(ctx, 10*time.Minute, voting(spare, true)); err != nil {
			return err
		}
		// The five minutes count from the voter's last response to a poll, which precedes its death.
		const maxAgeOfResponse = 3 * time.Second
		if took := time.Since(began); took < 5*time.Minute-maxAgeOfResponse || took > 6*time.Minute {
			t.Errorf("it was replaced after %s, want 5 to 6 minutes", took)
		}
		if err := dead.Start(); err != nil {
			return err
		}
		if err := sr.poll(ctx, time.Minute, voting(dead, false)); err != nil {
			return err
		}
		if dead.Node().IsRemoved() {
			return fmt.Errorf("%s was removed, want it only demoted", dead.Name)
		}
		return nil
	})
}
