package admin

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func newRollAPI(t *testing.T, change func(*Config)) *testAPI {
	return newTestAPI(t, func(c *Config) {
		c.Roll = func(r *fsm.Roll) Roll {
			return Roll{RollPlan: RollPlan{Script: r.Script}, Failure: r.Failure + r.String()}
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
	list := decodeReply[Rolls](a.call("GET /api/v1/rolls", ""), 200)
	wantEqual(t, "the list", list, Rolls{Recorded: true, Rolls: []Roll{{RollPlan: RollPlan{Script: "ab"}, Failure: "stopped: 1 of 2 workers updated"}}})
	a.call("POST /api/v1/rolls/end", `{`+rollKey+`}`).wantStatus(200)
	wantBody(a.call("GET /api/v1/rolls", ""), Rolls{Recorded: true, Rolls: []Roll{}})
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
	r := Roll{Workers: []RollWorker{{Route: "a", Stage: RollUpdated}, {Route: "b", Stage: RollDraining}, {Route: "c", Stage: RollPending}}}
	r.Doubt = "it is slow"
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

func TestRolloutBeforeTheFinalizationRefusesARunningLoser(t *testing.T) {
	s := fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpSchema, Version: 5}})
	for _, name := range []fsm.JVMRoute{"blue", "green"} {
		s = s.PreviewAll([]fsm.Command{{Op: fsm.OpConfig, Route: name, Config: &fsm.NodeConfig{Type: "http", Host: string(name), Port: 80, Domain: string(name)}},
			{Op: fsm.OpEnable, Route: name, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}}, {Op: fsm.OpStatus, Route: name, Load: 1}})
	}
	q := RolloutRequest{Context: "/shop", To: "green"}
	first, err := q.rollout(s)
	if err != nil {
		t.Fatal(err)
	}
	s, _ = fsm.Preview(s, first.Command(fsm.RolloutStart, fsm.Figures{}))
	s, _ = fsm.Preview(s, s.Rollout("/shop").Command(fsm.RolloutRollBack, fsm.Figures{}))
	if _, err := q.rollout(s); err == nil {
		t.Error("the losing version would be released")
	}
	q.ReuseWorkers = true
	if r, err := q.rollout(s); err != nil || r.ReusesWorkers {
		t.Errorf("with reuse_workers: %+v, %v", r, err)
	}
	q.Deadline = 60
	if _, err := q.rollout(s); err == nil {
		t.Error("schema version 5 accepts a deadline")
	}
}

func TestSkippedJudgementOfARollIsItsReasonBeforeSchemaSeven(t *testing.T) {
	for schema, reason := range map[uint16]string{6: "without judgement", 7: ""} {
		f := newClusterAt(t, schema)
		f.openAPI(t, func(c *Config) { c.Roll = func(*fsm.Roll) Roll { return Roll{} } }).
			call("POST /api/v1/rolls/start", `{`+rollKey+`, "skip_judgement": true}`).wantStatus(200)
		wantEqual(t, "the reason", f.log[len(f.log)-1].Reason, reason)
		wantEqual(t, "the record", f.state().Rolls()[0].SkipsJudgement, schema == 7)
	}
}

func TestRollIsRecordedAsFarAsTheSchemaAllows(t *testing.T) {
	start := func(schema uint16, skips bool) reply {
		a := newClusterAt(t, schema).openAPI(t, func(c *Config) { c.Roll = func(*fsm.Roll) Roll { return Roll{} } })
		return a.call("POST /api/v1/rolls/start", fmt.Sprintf(`{%s, "skip_judgement": %t}`, rollKey, skips))
	}
	wantContains(t, start(4, false).wantRejected(409, "").Detail, "quorate upgrade finalize")
	for skips, want := range map[bool]string{false: "", true: "without judgement"} {
		wantEqual(t, "the reason", start(6, skips).wantStatus(200).commands[0].Reason, want)
	}
}

func TestMoveIsCheckedOnlyBeforeItBegins(t *testing.T) {
	const start, move = "POST /api/v1/rolls/start", `{"context": "/shop", "run": %d, "replaces": %d, "balancer": %q, "to_balancer": %q}`
	obstacle := ""
	configure := func(c *Config) {
		c.Roll = func(*fsm.Roll) Roll { return Roll{} }
		c.CheckMove = func(*fsm.State, *fsm.Roll) string { return obstacle }
	}
	first := fmt.Sprintf(move, 1, 0, "common", "Shop")
	wantContains(t, newClusterAt(t, 7).openAPI(t, configure).call(start, first).wantRejected(409, "").Detail, "quorate upgrade finalize")

	f := newClusterAt(t, 8)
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
