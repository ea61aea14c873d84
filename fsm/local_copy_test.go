package fsm

import (
	"slices"
	"testing"
)

func TestLocalCopyAdoptsAWorkerAndLeavesTheStateUnchanged(t *testing.T) {
	stored := runOutageScript(t, raisedState(t, SchemaVersion), "UP w1 a.example /shop; EXPIRE w1")
	worker := runOutageScript(t, stored, "UP w2 a.example,b.example /shop; LOAD w2").Node("w2").clone()
	worker.Number = firstLocalNumber
	hash := stored.Hash()

	local, _ := stored.LocalCopy([]*Node{worker})
	if len(local.Outages()) > 0 || !local.HasHost("b.example") {
		t.Errorf("the copy has the outages %q and the host names %v", describeOutages(local), local.Hosts())
	}
	local, _ = Preview(local, Command{Op: OpConfig, Route: "w3", Config: &NodeConfig{Type: "http", Host: "w3", Port: 80}})
	if got := local.Node("w3").Number; got != firstLocalNumber+1 {
		t.Errorf("the next worker has the number %d", got)
	}
	if stored.HashFromNothing() != hash {
		t.Error("the stored state has changed")
	}

	static := runOutageScript(t, stored, "STATIC w2 a.example /shop")
	if local, _ = static.LocalCopy([]*Node{worker}); !local.Node("w2").Config.Fixed {
		t.Error("the worker has replaced a static one")
	}
}

func TestLocalCopyReplacesWorkersWithinTheLimit(t *testing.T) {
	stored := runOutageScript(t, raisedState(t, SchemaVersion), "UP w1 localhost /shop")
	settings := *stored.Settings()
	settings.MaxWorkers = 1
	stored = mustAccept(t, stored, Command{Op: OpSettings, Settings: &settings})
	for name, c := range map[string]struct {
		change func(*Node)
		want   []string
	}{
		"unchanged":            {func(*Node) {}, []string{"w1 at w1"}},
		"removed":              {func(n *Node) { n.Removed = 1 }, nil},
		"another address":      {func(n *Node) { n.Config.Host = "h" }, []string{"w1 at h"}},
		"another balancer":     {func(n *Node) { n.Config.Balancer = "green" }, []string{"w1 at w1"}},
		"another route":        {func(n *Node) { n.Route, n.Number = "w2", firstLocalNumber }, []string{"w2 at w1"}},
		"an additional worker": {func(n *Node) { n.Route, n.Number, n.Config.Host = "w2", firstLocalNumber, "h" }, []string{"w1 at w1"}},
	} {
		worker := stored.Node("w1").clone()
		c.change(worker)
		local, result := stored.LocalCopy([]*Node{worker})
		var got []string
		for _, n := range local.Nodes() {
			if n.Removed == 0 {
				got = append(got, string(n.Route)+" at "+n.Config.Host)
			}
		}
		if !slices.Equal(got, c.want) || (got != nil && local.Balancer(worker.Config.Balancer) == nil) {
			t.Errorf("%s: got %q, want %q with its balancer\n%s", name, got, c.want, printState(local))
		}
		if name == "unchanged" && len(result.Events) > 0 {
			t.Errorf("an unchanged worker causes the events %v", result.Events)
		}
	}
}

func TestAdoptedWorkerGetsTheHoldsOfTheStoredState(t *testing.T) {
	free := deployment(t, SchemaVersion, "blue1")
	held := mustAccept(t, free, onShop(OpHold, ""), Command{Op: OpHold, Origin: FromOperator, Route: "blue1"})
	for want, c := range map[HoldMode]struct{ stored, earlier *State }{HoldAll: {held, free}, HoldNone: {free, held}} {
		local, _ := c.stored.LocalCopy(c.earlier.Nodes())
		n := local.Node("blue1")
		if worker, context := n.Hold.Mode, n.Context("", "/shop").Hold.Mode; worker != want || context != want {
			t.Errorf("the worker has the mode %q and its context %q, want %q", worker, context, want)
		}
	}
}
