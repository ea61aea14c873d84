package console

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// The comparison includes changes that are not in the Raft log. A group of events is listed at the
// time of its first event, so workers register before they enable their applications.
func TestCompareShowsObservedChangesAndOrderedEvents(t *testing.T) {
	now := sampleStatus()
	now.Cluster.Leader, now.Replicas[0].Reachable = "lb3", false
	now.Workers.Trouble = []api.WorkerTrouble{{Route: "app-4", Status: "unreachable", Why: "connection refused"}}
	url := startConsole(t, func(c *Config) {
		c.Status = func() api.Status { return now }
		c.StatusAt = func(string) (api.Status, error) { return sampleStatus(), nil }
		c.Changes = func(string, string, bool, fsm.Disclosure) (api.Changes, error) {
			return api.Changes{From: api.Moment{At: "12"}}, nil
		}
		c.History = func(api.HistoryQuery) (api.History, error) {
			return api.History{Events: []api.Happening{
				{What: "registered", Workers: []string{"app-1", "app-2"}, Events: 2, Began: noon, Time: noon.Add(2 * time.Second)},
				{What: "enabled", Workers: []string{"app-1"}, Events: 1, Began: noon.Add(time.Second), Time: noon.Add(time.Second)},
			}}, nil
		}
	}).URL
	assertInOrder(t, fetchPageText(t, url+"/compare?from=12"), "leader: lb1 -> lb3", "replica lb1: reachable -> unreachable",
		"app-4", "now unreachable: connection refused", "12:00:01", "enabled", "12:00:00", "registered")
}
