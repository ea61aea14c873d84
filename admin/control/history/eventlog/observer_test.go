package eventlog

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

// formatEvents formats the operation, subject and detail of each event.
func formatEvents(events []api.Event) string {
	var list []string
	for _, e := range events {
		list = append(list, strings.Join([]string{e.Op, e.Route + e.Peer, e.Detail}, " "))
	}
	return strings.Join(list, "; ")
}

func TestObserverReportsChanges(t *testing.T) {
	o := observer{name: "lb1"}
	clock := time.Date(2026, 11, 24, 21, 10, 0, 0, time.UTC)
	start := clock.Add(time.Minute)
	member := func(name string, voter, reachable bool) raftnode.Member {
		return raftnode.Member{ID: "id of " + name, Name: name, Self: name == "lb1", Voter: voter, Reachable: reachable, Error: "connection refused"}
	}
	lb1, lb2, lb3 := member("lb1", true, true), member("lb2", true, true), member("lb3", false, true)
	moved := func(m raftnode.Member, term uint64) raftnode.Member {
		m.Report.Moved = &raftnode.Moved{Leader: "lb3", Term: term, By: "cli:ops", Reason: "update"}
		return m
	}
	for i, c := range []struct {
		leader  string
		term    uint64
		members []raftnode.Member
		lost    string
		want    string
	}{
		{"lb2", 3, []raftnode.Member{lb1, moved(lb2, 2)}, "", "START  0s ago, version v1; LEADER lb2 is the leader, term 3; elected before lb1 started"},
		{"lb2", 3, []raftnode.Member{lb1, lb2}, "w1 w2", "LOST w1 timeout; LOST w2 timeout"},
		{"lb2", 3, []raftnode.Member{lb1, lb2, lb3}, "w1", "BACK w2 after 1m; MEMBER lb3 joined"},
		{"lb2", 3, []raftnode.Member{lb1, lb2, lb3}, "w1", ""},
		{"", 4, []raftnode.Member{lb1, member("lb2", true, false), member("lb3", true, true)}, "w1",
			"LEADER  none: election in progress or quorum lost; LOST lb2 connection refused; MEMBER lb3 votes"},
		{"lb3", 5, []raftnode.Member{lb1, member("lb2", false, false), member("lb3", true, true)}, "gone",
			"LEADER lb3 is the leader, term 5; LOST gone timeout; BACK w1 after 4m; MEMBER lb2 is no longer a voter"},
		{"lb3", 5, []raftnode.Member{moved(lb1, 5), member("lb2", false, true)}, "", `TRANSFER lb3 "update"; BACK lb2 after 2m`}, // removals are in the Raft log and yield no event
	} {
		clock = clock.Add(time.Minute)
		var lost []fsm.JVMRoute
		for r := range strings.FieldsSeq(c.lost) {
			lost = append(lost, fsm.JVMRoute(r))
		}
		got := o.observe(&View{Started: start, Version: "v1", At: clock, Index: 7, Leader: c.leader, Term: c.term, LeaderSince: start.Add(-time.Hour), Members: c.members, Unreachable: lost,
			Cause:        func(fsm.JVMRoute) string { return "timeout" },
			RegisteredAt: func(fsm.JVMRoute) time.Time { return time.Time{} },
			Registered:   func(r fsm.JVMRoute) bool { return r != "gone" }})
		if formatEvents(got) != c.want {
			t.Errorf("look %d: %s\nwant %s", i, formatEvents(got), c.want)
		}
		for _, e := range got {
			if e.Index != 7 || e.Replica != "lb1" || e.Position != -1 || !e.Time.Equal(clock) {
				t.Errorf("look %d: %+v", i, e)
			}
		}
	}
}

// An outage noticed just after startup may have begun earlier, and the event says so.
func TestObserverAfterRestart(t *testing.T) {
	o := observer{name: "lb1"}
	start := time.Date(2026, 11, 24, 21, 10, 0, 0, time.UTC)
	look := func(after time.Duration, lost ...fsm.JVMRoute) string {
		return formatEvents(o.observe(&View{Started: start, Version: "v1", At: start.Add(after), Index: 7, Unreachable: lost,
			Cause:        func(fsm.JVMRoute) string { return "timeout" },
			RegisteredAt: func(r fsm.JVMRoute) time.Time { return map[fsm.JVMRoute]time.Time{"new": start.Add(time.Second)}[r] },
			Registered:   func(fsm.JVMRoute) bool { return true }}))
	}
	look(0)
	if got := look(time.Second, "w1"); got != "LOST w1 timeout; possibly since before lb1 started" {
		t.Error(got)
	}
	if got := look(2*time.Second, "w1", "new"); got != "LOST new timeout" { // it registered after the start
		t.Error(got)
	}
	if got := look(time.Minute, "w2"); got != "LOST w2 timeout; BACK new after 58s; BACK w1 after at least 59s" {
		t.Error(got)
	}
}

// Readers resume at the right position after old observations are evicted.
func TestReadersResumeAfterEviction(t *testing.T) {
	var s observationLog
	next := 0
	for i := range 5 * minObservations {
		s.add([]api.Event{{Detail: fmt.Sprint(i), Time: time.UnixMilli(int64(i))}})
		if i%7 == 0 {
			news, end := s.startingAt(next)
			if len(news) != end-next || news[len(news)-1].Detail != fmt.Sprint(i) {
				t.Fatalf("%d: %d observations up to %s, want %d", i, len(news), news[len(news)-1].Detail, end-next)
			}
			next = end
		}
	}
	if all, end := s.startingAt(0); len(all) < minObservations || len(all) > 2*minObservations || end != 5*minObservations {
		t.Errorf("%d of %d are left", len(all), end)
	}
}

func TestMembersAtAnEarlierTime(t *testing.T) {
	start := time.Date(2026, 11, 24, 21, 0, 0, 0, time.UTC)
	at := func(minute int) time.Time { return start.Add(time.Duration(minute) * time.Minute) }
	// A replica that joined later is absent, and one that was promoted later is not a voter.
	members := []raftnode.Member{{Name: "lb1", Voter: true}, {Name: "lb4", Voter: true}, {Name: "lb5"}}
	seen := []api.Event{{Op: "MEMBER", Peer: "lb4", Detail: memberJoined, Time: at(1)}, {Op: "MEMBER", Peer: "lb4", Detail: memberVotes, Time: at(3)},
		{Op: "MEMBER", Peer: "lb5", Detail: memberJoined, Time: at(4)}}
	if then := membersAt(members, seen, at(2)); len(then) != 2 || then[1].Name != "lb4" || then[1].Voter || !members[1].Voter {
		t.Errorf("%+v", then)
	}
}

func TestUnhealthyApplicationIsClearedOnlyIfItRecovers(t *testing.T) {
	o := observer{name: "lb1", seen: true}
	failing := []raftnode.Unhealthy{
		{Route: "w1", Context: "/a", State: "failing", Reason: "500"},
		{Route: "w2", Context: "/a", State: "failing", Reason: "503"},
		{Route: "gone", Context: "/a", State: "ejected", Reason: "errors"},
	}
	for _, c := range []struct {
		clock     string
		unhealthy []raftnode.Unhealthy
		want      string
	}{
		{"21:00:00", failing, "FAILING w1 500; FAILING w2 503; EJECTED gone errors"},
		{"21:01:00", failing[:1], "CLEARED w2 no longer failing after 1m; GONE gone "},
		{"21:02:00", nil, "CLEARED w1 no longer failing after 2m"},
	} {
		v := viewAt(c.clock, nil)
		v.Unhealthy = c.unhealthy
		wantEqual(t, c.clock, formatEvents(o.record(v)), c.want)
	}
}

func TestLossOfAReplicaEndsWhenItIsRenamedOrRemoved(t *testing.T) {
	o := observer{name: "lb1", seen: true}
	for _, c := range []struct{ name, want string }{
		{"old", "LOST old refused; MEMBER old joined"},
		{"new", "GONE old "},
		{"new", "LOST new refused"},
		{"", "GONE new "},
	} {
		v := viewAt("21:00:00", nil)
		v.Registered = func(fsm.JVMRoute) bool { return false }
		if c.name != "" {
			v.Members = []raftnode.Member{{ID: "2", Name: c.name, Error: "refused"}}
		}
		wantEqual(t, "events", formatEvents(o.record(v)), c.want)
	}
}

func TestObservationsOfOneInstantAreNotEvictedInPart(t *testing.T) {
	var s observationLog
	s.add(make([]api.Event, 2*minObservations+1))
	kept, _ := s.startingAt(0)
	wantEqual(t, "observations", len(kept), 2*minObservations+1)
}
