package fsm

import (
	"bytes"
	"slices"
	"testing"
)

func floatingIPSettings(addresses ...string) Command {
	settings := DefaultSettings()
	settings.FloatingIPs = addresses
	return Command{Op: OpSettings, Settings: &settings}
}

func TestFloatingIPHolders(t *testing.T) {
	s, _ := mustApply(t, New(), Entry{Schema: 1, Commands: []Command{{Op: OpSchema, Version: 4}}})
	apply := func(c Command) Result {
		t.Helper()
		before := s
		e := Entry{Schema: 4, Time: 7, Commands: []Command{c}}
		next, results := mustApply(t, s, e)
		s = next
		restored, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, s)))
		if err != nil || s.Hash() != s.HashFromNothing() || !slices.Equal(restored.FloatingIPs(), s.FloatingIPs()) {
			t.Fatalf("after %v: inconsistent hash or snapshot: %v", c.Op, err)
		}
		names := Names(func(kind, old string) string {
			if old == "" {
				return ""
			}
			return kind + "-" + old
		})
		if renamed, _ := mustApply(t, before.Renamed(names), e.Renamed(names)); renamed.Hash() != s.Renamed(names).Hash() {
			t.Fatalf("after %v: the pseudonymized entry has another effect: %v", c.Op, renamed.FloatingIPs())
		}
		return results[0]
	}
	apply(floatingIPSettings("192.0.2.10", "2001:db8::10"))
	unassigned := s.FloatingIPs()[1]
	if r := apply(unassigned.AssignCommand("lb1")); len(r.Events) != 1 || r.Events[0] != (Event{Op: "ASSIGN", Detail: "2001:db8::10 (none) -> lb1"}) {
		t.Errorf("first assignment: %+v", r)
	}
	if r := apply(unassigned.AssignCommand("lb1")); r.Code != OK || r.Changed {
		t.Errorf("repeated assignment: %+v", r)
	}
	move := unassigned.AssignCommand("lb2")
	if r := apply(move); r.Code != Mem {
		t.Errorf("assignment based on an outdated record: %+v", r)
	}
	move.Origin = FromOperator
	apply(move)
	if got, want := s.FloatingIPs(), []FloatingIP{{Address: "192.0.2.10"}, {"2001:db8::10", "lb2", 2, 7}}; !slices.Equal(got, want) {
		t.Errorf("records %v, want %v", got, want)
	}
	apply(floatingIPSettings("192.0.2.10"))
	if r := apply(move); r.Code != Mem || s.floatingHolders() != nil {
		t.Errorf("assignment of a removed address: %+v, records %v", r, s.floatingHolders())
	}
	if r := apply(floatingIPSettings("192.0.2.10", "192.0.2.10")); r.Code != Mem {
		t.Errorf("duplicate address: %+v", r)
	}
}

func TestFloatingIPsRequireSchema4(t *testing.T) {
	s, _ := mustApply(t, New(), Entry{Schema: 1, Commands: []Command{{Op: OpSchema, Version: 3}}})
	for _, c := range []Command{floatingIPSettings("192.0.2.10"), FloatingIP{Address: "192.0.2.10"}.AssignCommand("lb1")} {
		if _, r := Preview(s, c); s.NotYet(&c) == "" || r.Code != Mem {
			t.Errorf("%v is accepted in schema version 3", c.Op)
		}
	}
}
