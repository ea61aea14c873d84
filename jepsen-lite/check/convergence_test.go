package check

import (
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/raftnode/archive"
)

func TestDivergentStatesAndGapsAreViolations(t *testing.T) {
	for _, x := range []checkerCase{
		{name: "all are equal"},
		{"they differ", "the states diverge at entry 7", nil, func(r *Run) { r.Differ = []archive.Difference{{Index: 7}} }},
		{"a gap", "lb1 is missing entries 4 to 6", nil, func(r *Run) { r.Copies[0].Verdict.Gaps = []archive.Gap{{From: 4, To: 6}} }},
		{"an old end", "lb2 is missing entries 9 to 10", nil, func(r *Run) { r.Copies[1].Entries = r.Copies[1].Entries[:8] }},
		{name: "entries of the system after a replica has stopped", corrupt: func(r *Run) {
			last := r.Copies[2].Entries[len(r.Copies[2].Entries)-1]
			r.Copies[2].Entries = append(r.Copies[2].Entries, Entry{Index: last.Index + 1, Time: last.Time, Commands: []Command{{Origin: fsm.FromSystem}}})
		}},
		{"damage", "lb3: byte 4: checksum differs", nil, func(r *Run) { r.Copies[2].Damage = []string{"byte 4: checksum differs"} }},
		{"a replay makes another state", "lb3: a.seg: entry 4 at byte 9: state hash differs", nil, func(r *Run) {
			r.Copies[2].Verdict.Findings = []archive.Finding{{Segment: "a.seg", Entry: 4, Byte: 9, Reason: "state hash differs"}}
		}},
	} {
		x.run(t, checkConvergence)
	}
	expectOnEmptyRun(t, checkConvergence, Inconclusive)
}

func TestFinalStateMustMatchLastMessage(t *testing.T) {
	for _, x := range []checkerCase{
		{name: "as said last", build: func(s *runBuilder) {
			s.addMessage("w1", "DISABLE /shop", "lb1")
			s.addMessage("w2", "REMOVE /shop", "lb2")
		}},
		{"another status", "at the end, lb2 shows /shop on w1 as ENABLED, but the last message was: w1 STOP /shop through lb1 at 12:00:10.000", func(s *runBuilder) {
			s.addMessage("w1", "STOP /shop", "lb1")
		}, func(r *Run) { r.Copies[1].Workers["w1"] = "127.0.0.1:8001 load 100, /shop ENABLED" }},
		{"not there", "at the end, lb3 shows /shop on w3 as unregistered", nil, func(r *Run) { delete(r.Copies[2].Workers, "w3") }},
		{name: "nobody knows whether it happened", build: func(s *runBuilder) {
			s.add(history.Operation{Kind: history.Message, Who: "w1", What: "STOP /shop", Once: true, Outcome: history.Unknown})
		}},
		{"a worker is not there, and the log says so", "at the end, lb1 shows /shop on w1 as unregistered", func(s *runBuilder) {
			s.addEntry(parseCommand("w1", "REMOVE *"))
		}, func(r *Run) { r.Copies = r.Copies[:1] }},
	} {
		x.run(t, checkDurability)
	}
	expectOnEmptyRun(t, checkDurability, Inconclusive)
}

func TestSecondClusterAndReusedIDAreViolations(t *testing.T) {
	start := func(who, id, what string) func(s *runBuilder) {
		return func(s *runBuilder) {
			s.add(history.Operation{Kind: history.Identity, Who: "lb1", ID: "id1", Saw: "c1", What: history.EmptyDisk})
			s.add(history.Operation{Kind: history.Identity, Who: who, ID: id, Saw: "c1", What: what})
		}
	}
	for _, x := range []checkerCase{
		{name: "the same id after a restart", build: start("lb1", "id1", "")},
		{name: "a new id for a new disk", build: start("lb1", "id2", history.EmptyDisk)},
		{name: "the same id on an old disk", build: start("lb1", "id1", history.OldDisk)},
		{name: "a new id on a damaged disk", build: start("lb1", "id2", history.OldDisk)},
		{"the old id on an empty disk", "lb1 started with an empty disk at 12:00:11.000, but with the previous ID of lb1: id1", start("lb1", "id1", history.EmptyDisk), nil},
		{"the id of another one", "lb2 has had the ID of lb1 since 12:00:11.000: id1", start("lb2", "id1", ""), nil},
		{"a new id without need", "lb1 started with its data at 12:00:11.000, but with a new ID: id2 (was id1)", start("lb1", "id2", ""), nil},
		{"in another cluster", "the replicas belonged to more than one cluster: [c1 of lb1 at 12:00:10.000 c2 of lb2 at 12:00:11.000]", func(s *runBuilder) {
			start("lb2", "id2", "")(s)
			last(s.history).Saw = "c2"
		}, nil},
		{"two clusters in the archives", "there is more than one cluster: [c1 of lb1 c2 of lb3]", nil, func(r *Run) {
			r.Copies[2].Entries[0].Commands[0].Cluster = "c2"
		}},
	} {
		x.run(t, checkCluster)
	}
	expectOnEmptyRun(t, checkCluster, Inconclusive)
}
