package api

import (
	"slices"
	"testing"
)

func TestSingleZoneNotesNameTheApplicationsOfEachZone(t *testing.T) {
	z := Zones{
		List:           []Zone{{Name: "west"}, {Name: "north"}, {Name: "east"}},
		SingleZone:     []ZoneApplication{{Host: "shop.example", Context: "/", Zone: "east"}, {Context: "/blog", Zone: "west"}},
		MoreSingleZone: 2,
	}
	want := []string{"Available only in west: /blog.", "Available only in east: shop.example/.", "Also available in only one zone: 2 further applications."}
	if got := z.SingleZoneNotes(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestUnknownZoneOfAReplicaDiffersFromNone(t *testing.T) {
	for want, r := range map[string]Replica{"a": {Zone: "a"}, "unknown": {ZoneUnknown: true}, "": {}} {
		wantEqual(t, "the zone", r.ShownZone(), want)
	}
}
