package api

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/internal/problem"
)

func TestAdviceNamesTheHoldThatKeepsAnApplicationFromServing(t *testing.T) {
	p := Problem{Code: problem.NoUsableWorker, Cause: problem.CauseHeld, Context: "/shop", Host: "a.example"}
	u := Unavailable{Context: "/shop", Host: "a.example", Hosts: []string{"www.a.example"}, Workers: []string{"w1"}}
	for hold, want := range map[*Intent]string{
		{Route: "w1"}:                   "w1",
		{Route: "w2"}:                   "WORKER",
		{Route: "w1", Context: "/shop"}: "w1 --context /shop",
		{Route: "w1", Context: "/api"}:  "WORKER",
		{Route: "w1", Context: "/shop", Alias: "a.example"}:     "w1 --context a.example/shop",
		{Route: "w1", Context: "/shop", Alias: "www.a.example"}: "w1 --context www.a.example/shop",
		{Route: "w1", Context: "/shop", Alias: "b.example"}:     "WORKER",
	} {
		s := Status{Cluster: Cluster{Leader: "lb1"}, Workers: WorkerSums{Unavailable: []Unavailable{u}, Holds: []Intent{*hold}}}
		wantContains(t, s.Advice(p), "`quorate release "+want+"`")
	}
}

func TestProblemIsMatchedWithItsUnavailableApplication(t *testing.T) {
	sums := WorkerSums{Unavailable: []Unavailable{{Context: "/shop", Hosts: []string{"a.example"}}, {Context: "/api"}}}
	shop, backend := &sums.Unavailable[0], &sums.Unavailable[1]
	const code = problem.NoUsableWorker
	for p, want := range map[Problem]*Unavailable{
		{Code: code, Context: "/shop"}:                     shop,
		{Code: code, Context: "/shop", Alias: "a.example"}: shop,
		{Code: code, Context: "/shop", Alias: "b.example"}: nil,
		{Code: code, Context: "/shop", Host: "b.example"}:  nil,
		{Code: code, Context: "/shop", Replica: "lb2"}:     nil,
		{Code: code, Context: "/api", Alias: "b.example"}:  backend,
		{Code: problem.FewWorkers, Context: "/shop"}:       nil,
	} {
		wantEqual(t, fmt.Sprint(p), sums.unavailableFor(p), want)
	}
}

func TestAdviceUsesTheAffectedSiteName(t *testing.T) {
	s := Status{Cluster: Cluster{Leader: "lb1"}}
	advice := s.Advice(Problem{Code: problem.NoUsableWorker, Cause: problem.CauseDown, Context: "/shop", Host: "a.example", Alias: "www.a.example"})
	wantContains(t, advice, "`quorate why http://www.a.example/shop`")
	wantContains(t, advice, "`quorate hold --context www.a.example/shop`")
}

func TestStatusThatNeedsAMissingObservationIsShownAsUnknown(t *testing.T) {
	for status, want := range map[string]string{"up": "unknown", "standby": "unknown", "held": "held"} {
		w := Worker{Status: status}
		wantEqual(t, "observed", w.ShownStatus(), status)
		w.Unobserved = true
		wantEqual(t, "unobserved", w.ShownStatus(), want)
	}
}

func TestAdviceRemovesAReplacedReplicaByItsID(t *testing.T) {
	lost := Replica{Name: "lb3", ID: "4fecc4a2aaaa"}
	for replacement, want := range map[string]string{"lb3": "4fecc4a2", "lb4": "lb3"} {
		status := Status{Replicas: []Replica{{Name: replacement, ID: "8b0e4c1abbbb", Reachable: true}, lost}}
		status.Cluster.Leader = "lb1"
		advice := status.Advice(Problem{Code: problem.ReplicaUnreachable, Replica: "lb3"})
		wantContains(t, advice, "`quorate replicas remove "+want+"`")
	}
}

func TestOwnRemedyOfAProblemRequiresALeader(t *testing.T) {
	p := Problem{Code: problem.RolledBack, Context: "/cart", Remedy: "Run the remedy."}
	var status Status
	wantEqual(t, "the remedy without a leader", status.Advice(p) == p.Remedy, false)
	status.Cluster.Leader = "lb1"
	wantEqual(t, "the advice with a leader", status.Advice(p), p.Remedy)
}
