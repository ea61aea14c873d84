package control_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/apitest"
)

func TestDeployTokenTakesAtMostHalfOfWhatOthersLeave(t *testing.T) {
	page := strings.Repeat("x", fsm.MaxPage)
	for what, c := range map[string]struct {
		command       func(balancer string, path fsm.Path) fsm.Command
		first, second int // how many the first and the second balancer get
	}{
		"bytes of maintenance pages": {func(balancer string, path fsm.Path) fsm.Command {
			return fsm.Command{Op: fsm.OpHold, Alias: balancer + ".example", Context: path, Page: page}
		}, 8, 4},
		"unfinished rollouts": {func(balancer string, path fsm.Path) fsm.Command {
			r := fsm.Rollout{Alias: balancer + ".example", Path: path, Balancer: balancer, Domain: "green", Plan: fsm.DefaultRolloutPlan()}
			return r.Command(fsm.RolloutStart, fsm.Figures{})
		}, 50, 25},
	} {
		t.Run(what, func(t *testing.T) {
			a := newDeployAPI(t)
			paths := 0
			propose := func(user control.Caller, balancer string) error {
				paths++
				return a.commit(user, c.command(balancer, fsm.Path(fmt.Sprint("/cart/", paths))))
			}
			fill := func(balancer string, share int) {
				team := control.Caller{Name: "ci", Role: api.RoleDeploy, Balancer: balancer}
				for range share {
					if err := propose(team, balancer); err != nil {
						t.Fatal(err)
					}
				}
				apitest.WantContains(t, fmt.Sprint(propose(team, balancer)), what+", but its share")
			}
			fill("prod", c.first)
			fill("stage", c.second)
			if err := propose(control.Caller{Name: "admin", Role: api.RoleAdmin}, "prod"); err != nil {
				t.Errorf("the operator: %v", err)
			}
			// A balancer that is above its share can still do what takes no more of it.
			a.CallAs("prod-ci", "POST /api/v1/workers/prod-blue/drain", `{}`).WantStatus(200)
		})
	}
}
