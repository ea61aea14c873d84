package control_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/apitest"
)

func floatingIPStatus() api.Status {
	return api.Status{
		Replicas: []api.Replica{{Name: "lb1"}, {Name: "lb2"}, {Name: "lb3"}, {Name: "lb4"}, {Name: "lb5"}, {Name: "lb6"}},
		FloatingIPs: []api.FloatingIP{
			{Address: "2001:db8::a", Holder: "lb1", Replicas: []api.FloatingIPReplica{{Name: "lb1", Holds: true, Eligible: true},
				{Name: "lb2", Eligible: true}, {Name: "lb3", Eligible: true}, {Name: "lb4", Problem: "the link of eth0 is down"}, {Name: "lb5"}}},
			{Address: "192.0.2.10", Holder: "lb2", Replicas: []api.FloatingIPReplica{{Name: "lb2", Holds: true, Eligible: true}}},
		},
	}
}

func TestPlanMove(t *testing.T) {
	for _, x := range []struct {
		address, to, want string
		unknown           bool
	}{
		{"2001:db8::a", "", "lb3", false},
		{"2001:DB8:0::A", "lb2", "lb2", false},
		{"2001:db8::a", "lb1", "lb1", false},
		{"2001:db8::a", "lb4", "lb4 cannot take 2001:db8::a: the link of eth0 is down", false},
		{"2001:db8::a", "lb5", "lb5 cannot take 2001:db8::a: it is not ready", false},
		{"2001:db8::a", "lb6", "lb6 cannot take 2001:db8::a: it is unreachable", false},
		{"2001:db8::a", "lb7", "no replica is named lb7", true},
		{"192.0.2.10", "", "no other replica can take 192.0.2.10", false},
		{"192.0.2.11", "lb2", "192.0.2.11 is not in shared.floating_ips", true},
	} {
		move, err := control.PlanMove(new(floatingIPStatus()), x.address, x.to)
		got, unknown := move.To, false
		if err != nil {
			got, unknown = err.Detail, err.Unknown
		}
		if got != x.want || unknown != x.unknown || (err == nil && strings.ToLower(move.Address) != move.Address) {
			t.Errorf("%s to %q: %+v, %+v, want %s", x.address, x.to, move, err, x.want)
		}
	}
}

func TestFloatingIPMovesOnlyToAnEligibleReplica(t *testing.T) {
	var proposed []fsm.Command
	a := newTestAPI(t, nil)
	a.Cluster.CurrentStatus = floatingIPStatus()
	a.Cluster.Apply = func(commands ...fsm.Command) ([]fsm.Result, error) {
		proposed = append(proposed, commands...)
		return make([]fsm.Result, 1), nil
	}
	a.Call("POST /api/v1/floating-ips/192.0.2.11/move", "").WantError(404, "")
	a.Call("POST /api/v1/floating-ips/2001:db8::a/move?to=lb4", "").WantError(409, "")
	r := a.Call("POST /api/v1/floating-ips/2001:db8::a/move", `{"reason": "reboot"}`)
	apitest.WantBody(r, api.FloatingIPMove{Address: "2001:db8::a", From: "lb1", To: "lb3", Index: 7})
	if len(proposed) != 1 || proposed[0].Op != fsm.OpAssign || proposed[0].Reason != "reboot" {
		t.Errorf("proposed %+v", proposed)
	}
}
