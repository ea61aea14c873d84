package cli

import (
	"bytes"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/golden"
)

func TestFloatingIPsText(t *testing.T) {
	var b bytes.Buffer
	printFloatingIPs(&b, []api.FloatingIP{
		{Address: "192.0.2.10", State: api.FloatingIPActive, Holder: "lb1", Replicas: []api.FloatingIPReplica{
			{Name: "lb1", Interface: "eth0", Holds: true, Eligible: true}, {Name: "lb2", Eligible: true}, {Name: "lb3"}}},
		{Address: "2001:db8::10", State: api.FloatingIPConflict, Replicas: []api.FloatingIPReplica{
			{Name: "lb1", Problem: "the link of eth1 is down"}, {Name: "lb2", Eligible: true, Conflict: "02:00:00:00:00:07"}}},
	}, true)
	golden.Text(t, "floating-ips", b.String())
}

func TestMoveSucceedsOnlyIfTheAddressArrives(t *testing.T) {
	move := clitest.On(api.MoveFloatingIP, clitest.IfSent("lb2", api.FloatingIPMove{Address: "192.0.2.1", From: "lb1", To: "lb2"}))
	heldBy := func(name string) clitest.Stub {
		return clitest.On(api.GetStatus, api.Status{FloatingIPs: []api.FloatingIP{{Address: "192.0.2.1", Holder: name, Recorded: name}}})
	}
	runStubbed(t, []stubbedCommand{
		{"floating-ips move 192.0.2.1 lb2", clitest.Stubs{move, heldBy("lb2")}, 0, "192.0.2.1 moved to lb2 after ...\n"},
		{"floating-ips move 192.0.2.1 lb2", clitest.Stubs{move, heldBy("lb1")}, 1, "quorate: ... to lb2 was canceled\n  Run ...\n"},
	})
}
