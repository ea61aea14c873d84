package fsm

import "testing"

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
