package clusterstatus

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
)

// A worker that was unreachable is suspect in the historical table, unless it has re-registered
// since.
func TestUnreachableWorkerIsSuspectInHistoricalTable(t *testing.T) {
	worker := func(route string) fsm.Command {
		return fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route),
			Config: &fsm.NodeConfig{Balancer: "mycluster", Type: "http", Host: route + ".example", Port: 8080, MaxAttempts: 1}}
	}
	state, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Time: 5000, Commands: []fsm.Command{worker("w1"), worker("w2"), worker("w3")}})
	if err != nil {
		t.Fatal(err)
	}
	table := proxy.TableOf(state)
	got := MarkUnreachable(table, "lb1", map[string]admin.Event{"w1": {Time: time.UnixMilli(6000), Detail: "connection refused"}, "w2": {Time: time.UnixMilli(4000)}})
	if got != "lb1 could not reach w1 at that time" || !table.Node("w1").Suspect() || table.Node("w2").Suspect() || table.Node("w3").Suspect() {
		t.Errorf("%s, w1 %t, w2 %t, w3 %t", got, table.Node("w1").Suspect(), table.Node("w2").Suspect(), table.Node("w3").Suspect())
	}
	if got := MarkUnreachable(proxy.TableOf(state), "lb1", nil); got != "lb1 could reach all workers at that time" {
		t.Error(got)
	}
}
