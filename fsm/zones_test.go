package fsm

import (
	"bytes"
	"strings"
	"testing"
)

func zonesCommand(names ...string) Command {
	settings := DefaultSettings()
	for _, name := range names {
		settings.Zones = append(settings.Zones, Zone{Name: name, Networks: []string{"10.1.0.0/16"}})
	}
	return Command{Op: OpSettings, Origin: FromOperator, Settings: &settings}
}

func configInZone(route JVMRoute, zone string) Command {
	return Command{Op: OpConfig, Origin: FromWorker, Route: route, Source: "10.1.0.7",
		Config: &NodeConfig{Type: "http", Host: string(route), Port: 80, Zone: zone}}
}

func TestWorkerCannotNameAnUnknownZone(t *testing.T) {
	s := applySites(t, sitesState(t, 6), OK, configInZone("early", "dc9")) // there are no zones yet
	s = applySites(t, s, OK, zonesCommand("dc1", "dc2"), configInZone("w1", "dc1"))
	if _, result := Preview(s, configInZone("w2", "dc9")); result.Mess != `Zone "dc9" is not in shared.zones` {
		t.Errorf("an unknown zone: %+v", result)
	}
	s = applySites(t, s, OK, configInZone("early", "dc9"))
	s = applySites(t, s, OK, configInZone("w1", "dc2"))
	if got := s.PlacementOf("w1").Zone; got != "dc2" {
		t.Errorf("after a second CONFIG, the zone is %q", got)
	}
}

func TestZoneOfAWorkerAwaitsSchema6(t *testing.T) {
	c := configInZone("w1", "dc1")
	if why := sitesState(t, 5).NotYet(&c); why != notRaisedYet {
		t.Errorf("in schema version 5: %q", why)
	}
}

func TestInvalidZonesAreRejected(t *testing.T) {
	tooMany := make([]string, MaxZones+1)
	for i := range tooMany {
		tooMany[i] = strings.Repeat("z", i+1)
	}
	for _, c := range []Command{zonesCommand("dc1", "dc1"), zonesCommand(""), zonesCommand("a,b"), zonesCommand(tooMany...),
		configInZone("w1", strings.Repeat("z", MaxZoneName+1))} {
		if _, result := Preview(sitesState(t, 6), c); result.Code == OK {
			t.Errorf("accepted: %+v %+v", c.Settings, c.Config)
		}
	}
}

func TestPlacementOutlastsTheRecordOfARemovedWorker(t *testing.T) {
	remove := func(route JVMRoute) Command {
		return Command{Op: OpRemove, Origin: FromWorker, Route: route, Whole: true}
	}
	s := applySites(t, sitesState(t, 6), OK, zonesCommand("dc1"), configInZone("w1", "dc1"), configInZone("w2", "dc1"),
		configInZone("drained", "dc1"), Command{Op: OpDrain, Origin: FromOperator, Route: "drained"}, remove("drained"))
	s, _, _ = Apply(s, Entry{Schema: 6, Time: s.Time() + 2*tombstoneMillis, Commands: []Command{remove("w1")}})
	s, _, err := Apply(s, Entry{Schema: 6, Time: s.Time() + 2*s.Settings().RemoveDelay})
	if _, hasTombstone := s.Remembered("drained"); err != nil || s.Node("w1") != nil || hasTombstone {
		t.Fatalf("the records remain: %v", err)
	}
	var snapshot bytes.Buffer
	if err := s.WriteSnapshot(&snapshot); err != nil {
		t.Fatal(err)
	}
	restored, err := ReadSnapshot(&snapshot)
	if err != nil {
		t.Fatal(err)
	}
	for _, route := range []JVMRoute{"w1", "w2", "drained"} {
		if got, want := restored.PlacementOf(route), (Placement{"dc1", string(route), "10.1.0.7"}); got != want {
			t.Errorf("%s: %+v, want %+v", route, got, want)
		}
		renamed := s.Renamed(func(kind, old string) string {
			if kind == "w" || old == "" {
				return old
			}
			return kind
		})
		if got := renamed.PlacementOf(route); got != (Placement{"zone", "host", "host"}) {
			t.Errorf("%s with pseudonyms: %+v", route, got)
		}
	}
}
