package clusterstatus

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// The explanation of a held worker or context is complete, whatever punctuation the operator's reason contains.
func TestWhyOfHeldWorkersAndContexts(t *testing.T) {
	now := time.UnixMilli(1_000_000)
	for _, c := range []struct {
		hold fsm.Command
		want string
	}{
		{fsm.Command{Context: "/shop"}, `by ops 0s ago: no requests for /shop`},
		{fsm.Command{Route: "w1", Context: "/shop", Reason: "a; b"}, `by ops 0s ago ("a; b"): no requests for /shop`},
		{fsm.Command{Route: "w1", Reason: "a; 0 requests in flight"}, `by ops 0s ago ("a; 0 requests in flight"): no requests; 0 requests in flight`},
	} {
		c.hold.Op, c.hold.Origin, c.hold.By = fsm.OpHold, fsm.FromOperator, "ops"
		state, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Time: now.UnixMilli(), Commands: []fsm.Command{
			{Op: fsm.OpSchema, Version: fsm.SchemaVersion},
			historytest.Config("w1", "", "http://127.0.0.1:1"), historytest.Enable("w1", "/shop"), historytest.Load("w1", 50), c.hold}})
		if err != nil {
			t.Fatal(err)
		}
		p, err := proxy.New(proxy.Config{})
		if err != nil {
			t.Fatal(err)
		}
		members := []raftnode.Member{{Name: "lb1", Self: true}}
		why := history.Explain(proxy.TableOf(state), 1, now, api.WhyRequest{Path: "/shop/"}, p.Settings(), func(x *route.Candidate) {
			x.Status, x.Why = View{Now: now, Table: proxy.TableOf(state), Members: members}.mergeStatus(state.Node("w1"), map[string]bool{"lb1": true}, x.Status, x.Reason)
		})
		if got := why.Steps[len(why.Steps)-2]; got.Detail != "w1 held: "+c.want || got.Status != route.StatusHeld || got.Why != c.want {
			t.Errorf("%+v, want %s", got, c.want)
		}
	}
}
