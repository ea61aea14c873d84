package clusterstatus

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/cmd/quorate/app/floatingip"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
)

const floatingAddress = "2001:db8::10"

func floatingState(t *testing.T, commands ...fsm.Command) *fsm.State {
	t.Helper()
	settings := fsm.DefaultSettings()
	settings.FloatingIPs = []string{floatingAddress}
	s, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: 1, Time: 1, Commands: append([]fsm.Command{
		{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, {Op: fsm.OpSettings, Settings: &settings}}, commands...)})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestFloatingIPStatus(t *testing.T) {
	type status = floatingip.AddressStatus
	worker := fsm.Command{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Type: "ajp", Host: "[2001:DB8:0::10]", Port: 8009}}
	for _, x := range []struct {
		lb1, lb2 status
		commands []fsm.Command
		want     string // the state and the problem codes
	}{
		{status{Holds: true}, status{Eligible: true}, nil, "active"},
		{status{Holds: true, Draining: true}, status{}, nil, "moving"},
		{status{HandedTo: "lb2"}, status{}, nil, "moving"},
		{status{Problem: "no link"}, status{}, nil, "unassigned floating_ip_unassigned floating_ip_unusable"},
		{status{Holds: true}, status{Problem: "no listener"}, nil, "active"}, // lb2 is a witness
		{status{Holds: true}, status{Holds: true}, nil, "conflict floating_ip_conflict"},
		{status{Conflict: "02:01"}, status{Conflict: "02:01"}, nil, "conflict floating_ip_unassigned floating_ip_conflict"},
		{status{Problem: "the address is already configured on eth0", IsConfiguredOnHost: true}, status{}, nil, "conflict floating_ip_unassigned floating_ip_unusable floating_ip_conflict"},
		{status{Holds: true}, status{Problem: "the address is already configured on lo", IsConfiguredOnHost: true}, nil, "conflict floating_ip_conflict"},
		{status{Holds: true}, status{}, []fsm.Command{worker}, "active floating_ip_worker"},
	} {
		state := floatingState(t, x.commands...)
		x.lb1.Address, x.lb2.Address = floatingAddress, floatingAddress
		s := api.Status{
			Replicas:    []api.Replica{{Name: "lb1", Addresses: api.Addresses{Traffic: []string{"[::]:80"}}}, {Name: "lb2"}},
			FloatingIPs: floatingip.Describe(state, []floatingip.Status{{Name: "lb1", Addresses: []status{x.lb1}}, {Name: "lb2", Addresses: []status{x.lb2}}}),
		}
		got := []string{s.FloatingIPs[0].State}
		for _, p := range floatingIPProblems(&analysis{Input: &Input{State: state}, status: &s}) {
			got = append(got, p.Code)
		}
		if !slices.Equal(got, strings.Fields(x.want)) {
			t.Errorf("%+v and %+v: %v, want %s", x.lb1, x.lb2, got, x.want)
		}
	}
}

func TestFloatingIPMoveInHistory(t *testing.T) {
	moved := floatingState(t, fsm.FloatingIP{Address: floatingAddress}.AssignCommand("lb2"))
	changes := history.Changes(floatingState(t), moved)
	if len(changes) != 1 || changes[0].Detail != "floating IP 2001:db8::10 (none) -> lb2" {
		t.Fatalf("changes %+v", changes)
	}
	if c := &changes[0]; !c.MadeBy(&api.Event{Op: "ASSIGN", Detail: "2001:db8::10 (none) -> lb2"}) || c.MadeBy(&api.Event{Op: "ASSIGN", Detail: "2001:db8::100 (none) -> lb2"}) {
		t.Error("the change is attributed to the wrong event")
	}
}

func TestEachReplicaThatCannotHoldAnAddressIsReported(t *testing.T) {
	in := inputOf(shop.state(t))
	in.Self.Addresses.Traffic = []string{":80"}
	a := analyze(in)
	a.status.FloatingIPs = []api.FloatingIP{{Address: floatingAddress, Holder: "lb3",
		Replicas: []api.FloatingIPReplica{{Name: "lb1", Problem: "no link"}, {Name: "lb2", Problem: "no link"}}}}
	const detail = "cannot hold the floating IP " + floatingAddress + ": no link"
	wantEqual(t, "problems", floatingIPProblems(a), []api.Problem{
		{Code: problem.FloatingIPUnusable, Replica: "lb1", Key: floatingAddress, Detail: detail},
		{Code: problem.FloatingIPUnusable, Replica: "lb2", Key: floatingAddress, Detail: detail},
	})
}

func TestRecordedHolderCountsOnlyIfItReportsTheAddress(t *testing.T) {
	state := floatingState(t, fsm.FloatingIP{Address: floatingAddress}.AssignCommand("lb2"))
	wantEqual(t, "holder", floatingip.Describe(state, nil)[0].Holder, "")
}

func TestOnlyARegisteredWorkerWithTheFloatingIPIsAProblem(t *testing.T) {
	s := shop.settings(func(s *fsm.Settings) { s.FloatingIPs = []string{"10.0.0.1"} }).then(fsm.Command{Op: fsm.OpRemove, Route: "w1", Whole: true})
	wantEqual(t, "problems", floatingIPProblems(analyze(inputOf(s.state(t)))), []api.Problem{
		{Code: problem.FloatingIPUnassigned, Key: "10.0.0.1", Detail: "no reachable replica holds the floating IP 10.0.0.1"},
		{Code: problem.FloatingIPWorker, Key: "w2", Detail: "worker w2 is registered with the floating IP 10.0.0.1"},
	})
}
