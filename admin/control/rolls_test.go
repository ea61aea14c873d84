package control_test

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/apitest"
)

const rollKey = `"context": "/shop", "run": 7`

func TestRollIsStartedUpdatedAndEnded(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call("POST /api/v1/rolls/start", `{`+rollKey+`, "script": "ab", "workers": [{"route": "b", "port": 1, "stage": "pending"}, {"route": "a", "port": 1, "stage": "draining"}]}`).WantStatus(200)
	a.Call("POST /api/v1/rolls/start", `{"context": "/shop", "run": 8}`).WantError(409, "")
	a.Call("POST /api/v1/rolls/update", `{`+rollKey+`, "failure": "broken", "workers": [{"route": "a", "port": 1, "stage": "updated"}]}`).WantStatus(200)
	list := apitest.Decode[api.Rolls](a.Call("GET /api/v1/rolls", ""), 200)
	apitest.WantEqual(t, "the list", []string{list.Rolls[0].Script, list.Rolls[0].Progress()}, []string{"ab", "1 of 2 workers updated; stopped: broken"})
	a.Call("POST /api/v1/rolls/end", `{`+rollKey+`}`).WantStatus(200)
	apitest.WantBody(a.Call("GET /api/v1/rolls", ""), api.Rolls{Recorded: true, Rolls: []api.Roll{}})
}

func TestInvalidRollNamesItsField(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call("POST /api/v1/rolls/start", `{"context": "shop", "run": 7}`).WantRejected(400, "context")
	a.Call("POST /api/v1/rolls/end", `{"context": "/shop", "run": -1}`).WantRejected(400, "run")
	a.Call("POST /api/v1/rolls/update", `{`+rollKey+`, "workers": [{"route": "a", "port": 1, "stage": "done"}]}`).WantRejected(400, "workers")
}

func TestDrainRoleCanRecordARoll(t *testing.T) {
	a := newTestAPI(t, withTokens)
	a.CallAs("view", "POST /api/v1/rolls/start", `{`+rollKey+`}`).WantStatus(401)
	a.CallAs("drain", "POST /api/v1/rolls/start", `{`+rollKey+`}`).WantStatus(200)
}

func TestRollIsDescribedInAPhrase(t *testing.T) {
	r := api.Roll{Workers: []api.RollWorker{{Route: "a", Stage: api.RollUpdated}, {Route: "b", Stage: api.RollDraining}, {Route: "c", Stage: api.RollPending}},
		Doubt: "it is slow"}
	apitest.WantEqual(t, "in doubt", r.Progress(), "1 of 3 workers updated; b draining; it is slow")
	r.Failure = "it fails"
	apitest.WantEqual(t, "stopped", r.Progress(), "1 of 3 workers updated; b taken out of service; stopped: it fails")
}

func TestRolloutStoresItsDeadlineAndTheReuseOfWorkers(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call("POST /api/v1/rollouts/start", `{"context": "localhost/shop", "to": "blue", "deadline": -1}`).WantRejected(400, "deadline")
	a.Call("POST /api/v1/rollouts/start", `{"context": "localhost/shop", "to": "blue", "deadline": 60, "reuse_workers": true}`).WantStatus(200)
	if r := a.Cluster.Current().Rollout("/shop"); r.Deadline == 0 || !r.ReusesWorkers {
		t.Errorf("got %+v", r)
	}
}

func TestSkippedJudgementOfARollIsRecorded(t *testing.T) {
	for _, skips := range []bool{false, true} {
		a := newTestAPI(t, nil)
		started := a.Call("POST /api/v1/rolls/start", fmt.Sprintf(`{%s, "skip_judgement": %t}`, rollKey, skips))
		apitest.WantEqual(t, "the reason", started.WantStatus(200).Commands[0].Reason, "")
		apitest.WantEqual(t, "the record", a.Cluster.Current().Rolls()[0].SkipsJudgement, skips)
	}
}

func TestMoveIsCheckedOnlyBeforeItBegins(t *testing.T) {
	const start, move = "POST /api/v1/rolls/start", `{"context": "/shop", "run": %d, "replaces": %d, "balancer": %q, "to_balancer": %q}`
	first := fmt.Sprintf(move, 1, 0, "common", "Shop")
	f := apitest.NewClusterAt(t, fsm.MinSchema)
	a := openAPI(t, f, nil)
	a.Call(start, fmt.Sprintf(move, 1, 0, "shop", "shop")).WantRejected(400, "balancer")
	a.Call(start+"?dry_run=true", first).WantStatus(200)
	apitest.WantEqual(t, "the records after a dry run", len(f.Current().Rolls()), 0)
	a.Call(start, first).WantStatus(200)

	f.EditSettings(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{PathPrefix: "/a", Action: "route", Balancer: "shop"}, {PathPrefix: "/b", Action: "route", Balancer: "staging"}}
	})
	a.Call(start, fmt.Sprintf(move, 2, 1, "common", "shop")).WantStatus(200)
	apitest.WantContains(t, a.Call(start, fmt.Sprintf(move, 3, 2, "common", "staging")).WantRejected(409, "").Detail, "a rule selects that balancer")
	a.Call(start, fmt.Sprintf(move, 3, 2, "shop", "common")).WantStatus(200)
}
