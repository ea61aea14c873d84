package zones

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

var testMap = NewMap([]fsm.Zone{
	{Name: "dc1", Networks: []string{"10.0.0.0/8", "2001:db8:1::/48"}},
	{Name: "dc2", Networks: []string{"10.2.0.0/16", "2001:db8:1:2::/64", "net7"}},
	{Name: "pods"},
})

func TestZoneOfAWorker(t *testing.T) {
	for p, want := range map[fsm.Placement]string{
		{Host: "10.1.0.1"}:                      "dc1",
		{Host: "10.2.0.1"}:                      "dc2",
		{Host: "[2001:db8:1::1]"}:               "dc1",
		{Host: "[2001:db8:1:2::1]"}:             "dc2",
		{Host: "[::ffff:10.2.0.1]"}:             "dc2",
		{Host: "10.2.0.1", Source: "10.1.0.1"}:  "dc2",
		{Host: "192.0.2.1", Source: "10.1.0.1"}: "",
		{Host: "app7", Source: "10.2.0.1"}:      "dc2",
		{Host: "app7", Source: "cli:root"}:      "",
		{Zone: "pods", Host: "10.2.0.1"}:        "pods",
		{Zone: "removed", Host: "10.2.0.1"}:     "dc2",
		{}:                                      "",
	} {
		if got := testMap.OfWorker(p); got != want {
			t.Errorf("%+v is in %q, want %q", p, got, want)
		}
		if got := (Map{}).OfWorker(p); got != "" {
			t.Errorf("without zones, %+v is in %q", p, got)
		}
	}
}

func TestZoneOfAReplica(t *testing.T) {
	for _, x := range []struct{ named, address, want string }{
		{"", "10.2.0.1:7000", "dc2"},
		{"", "[2001:db8:1::1]:7000", "dc1"},
		{"", "lb1.example:7000", ""},
		{"pods", "10.2.0.1:7000", "pods"},
	} {
		if got := testMap.OfReplica(x.named, x.address); got != x.want {
			t.Errorf("%+v is in %q", x, got)
		}
	}
}
