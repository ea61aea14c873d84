package admin

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

func newRollAPI(t *testing.T, change func(*Config)) *testAPI {
	return newTestAPI(t, func(c *Config) {
		c.Roll = func(r *fsm.Roll) api.Roll {
			return api.Roll{Script: r.Script, Failure: r.Failure + r.String()}
		}
		if change != nil {
			change(c)
		}
	})
}

const rollKey = `"context": "/shop", "run": 7`

func TestRollIsStartedUpdatedAndEnded(t *testing.T) {
	a := newRollAPI(t, nil)
	a.call("POST /api/v1/rolls/start", `{`+rollKey+`, "script": "ab", "workers": [{"route": "b", "port": 1, "stage": "pending"}, {"route": "a", "port": 1, "stage": "draining"}]}`).wantStatus(200)
	a.call("POST /api/v1/rolls/start", `{"context": "/shop", "run": 8}`).wantError(409, "")
	a.call("POST /api/v1/rolls/update", `{`+rollKey+`, "failure": "stopped: ", "workers": [{"route": "a", "port": 1, "stage": "updated"}]}`).wantStatus(200)
	list := decodeReply[api.Rolls](a.call("GET /api/v1/rolls", ""), 200)
	wantEqual(t, "the list", list, api.Rolls{Recorded: true, Rolls: []api.Roll{{Script: "ab", Failure: "stopped: 1 of 2 workers updated"}}})
	a.call("POST /api/v1/rolls/end", `{`+rollKey+`}`).wantStatus(200)
	wantBody(a.call("GET /api/v1/rolls", ""), api.Rolls{Recorded: true, Rolls: []api.Roll{}})
}

func TestInvalidRollNamesItsField(t *testing.T) {
	a := newRollAPI(t, nil)
	a.call("POST /api/v1/rolls/start", `{"context": "shop", "run": 7}`).wantRejected(400, "context")
	a.call("POST /api/v1/rolls/end", `{"context": "/shop", "run": -1}`).wantRejected(400, "run")
	a.call("POST /api/v1/rolls/update", `{`+rollKey+`, "workers": [{"route": "a", "port": 1, "stage": "done"}]}`).wantRejected(400, "workers")
}

func TestDrainRoleCanRecordARoll(t *testing.T) {
	a := newRollAPI(t, withTokens)
	a.callAs("view", "POST /api/v1/rolls/start", `{`+rollKey+`}`).wantStatus(401)
	a.callAs("drain", "POST /api/v1/rolls/start", `{`+rollKey+`}`).wantStatus(200)
}

func TestRollIsDescribedInAPhrase(t *testing.T) {
	r := api.Roll{Workers: []api.RollWorker{{Route: "a", Stage: api.RollUpdated}, {Route: "b", Stage: api.RollDraining}, {Route: "c", Stage: api.RollPending}},
		Doubt: "it is slow"}
	wantEqual(t, "in doubt", r.Progress(), "1 of 3 workers updated; b draining; it is slow")
	r.Failure = "it fails"
	wantEqual(t, "stopped", r.Progress(), "1 of 3 workers updated; b taken out of service; stopped: it fails")
}

func TestRolloutStoresItsDeadlineAndTheReuseOfWorkers(t *testing.T) {
	a := newTestAPI(t, nil)
	a.call("POST /api/v1/rollouts/start", `{"context": "localhost/shop", "to": "blue", "deadline": -1}`).wantRejected(400, "deadline")
	a.call("POST /api/v1/rollouts/start", `{"context": "localhost/shop", "to": "blue", "deadline": 60, "reuse_workers": true}`).wantStatus(200)
	if r := a.cluster.state().Rollout("/shop"); r.Deadline == 0 || !r.ReusesWorkers {
		t.Errorf("got %+v", r)
	}
}

func TestSkippedJudgementOfARollIsRecorded(t *testing.T) {
	for _, skips := range []bool{false, true} {
		a := newTestAPI(t, nil)
		started := a.call("POST /api/v1/rolls/start", fmt.Sprintf(`{%s, "skip_judgement": %t}`, rollKey, skips))
		wantEqual(t, "the reason", started.wantStatus(200).commands[0].Reason, "")
		wantEqual(t, "the record", a.cluster.state().Rolls()[0].SkipsJudgement, skips)
	}
}

func TestMoveIsCheckedOnlyBeforeItBegins(t *testing.T) {
	const start, move = "POST /api/v1/rolls/start", `{"context": "/shop", "run": %d, "replaces": %d, "balancer": %q, "to_balancer": %q}`
	obstacle := ""
	configure := func(c *Config) {
		c.Roll = func(*fsm.Roll) api.Roll { return api.Roll{} }
		c.CheckMove = func(*fsm.State, *fsm.Roll) string { return obstacle }
	}
	first := fmt.Sprintf(move, 1, 0, "common", "Shop")
	f := newClusterAt(t, fsm.MinSchema)
	a := f.openAPI(t, configure)
	a.call(start, fmt.Sprintf(move, 1, 0, "shop", "shop")).wantRejected(400, "balancer")
	a.call(start+"?dry_run=true", first).wantStatus(200)
	wantEqual(t, "the records after a dry run", len(f.state().Rolls()), 0)
	a.call(start, first).wantStatus(200)

	obstacle = "it has a site"
	a.call(start, fmt.Sprintf(move, 2, 1, "common", "shop")).wantStatus(200)
	wantContains(t, a.call(start, fmt.Sprintf(move, 3, 2, "common", "staging")).wantRejected(409, "").Detail, obstacle)
	a.call(start, fmt.Sprintf(move, 3, 2, "shop", "common")).wantStatus(200)
}
