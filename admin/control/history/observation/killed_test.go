package observation

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
)

// lb1 is the leader, is killed at 22 s, and starts again at 30 s. lb2 is late to notice the first election.
func TestOthersDescribeTheOutageOfAKilledReplica(t *testing.T) {
	dir := t.TempDir()
	leader := func(name string) api.Event { return api.Event{Op: Leader, Peer: name} }
	killed := newTestStore(t, dir, "lb1", Retention{})
	play(t, killed, 0, 22, script{0: {{Op: Start}, leader("lb1")}})
	killed.Close()
	play(t, newTestStore(t, dir, "lb1", Retention{}), 30, 60, script{30: {{Op: Start}, leader("lb2")}})
	play(t, newTestStore(t, dir, "lb2", Retention{}), 0, 60, script{
		0: {{Op: Start}}, 21: {leader("lb1")}, 24: {{Op: Lost, Peer: "lb1"}}, 25: {leader("lb2")}, 31: {{Op: Back, Peer: "lb1"}}})
	r := NewReader(dir)
	wantEqual(t, "observers before the kill", r.At(second(22)).Replicas(), []string{"lb1", "lb2"})
	wantEqual(t, "observers during the outage", r.At(second(26)).Replicas(), []string{"lb2"})
	wantEqual(t, "events", listOps(r.EventsOf("lb1", second(1), time.Time{})),
		"23 lb1 UNOBSERVED, 24 lb2 LOST, 25 lb2 LEADER, 30 lb1 START, 30 lb1 LEADER")
}

func TestElectionLeavesNoGapBetweenTheFilesOfAReplica(t *testing.T) {
	dir := t.TempDir()
	running := newTestStore(t, dir, "lb1", Retention{})
	end := int(fileSpan.Seconds())
	play(t, running, 0, end+20, nil)
	play(t, newTestStore(t, dir, "lb2", Retention{}), end-20, end+20, script{end - 1: {{Op: Leader, Peer: "lb2"}}})
	wantEqual(t, "observers", NewReader(dir).At(second(end-1)).Replicas(), []string{"lb1", "lb2"})
}
