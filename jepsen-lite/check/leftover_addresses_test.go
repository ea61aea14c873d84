package check

import (
	"testing"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

func TestOnlyAnExpiringAddressOfAReplicaWithoutDataMayOverlap(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		disk, reached string
		lasts         time.Duration
		want          Result
	}{
		{history.EmptyDisk, "lb1", 2500 * time.Millisecond, Held},
		{history.OldDisk, "lb1", 3005 * time.Millisecond, Held},
		{history.EmptyDisk, "lb1", 3500 * time.Millisecond, Violated},
		{history.EmptyDisk, "lb2", 2500 * time.Millisecond, Violated},
		{"", "lb1", 2500 * time.Millisecond, Violated},
	} {
		f := &analysis{Run: &Run{}}
		f.Operations = []history.Operation{
			{Kind: history.Identity, Who: "lb2", What: c.disk, Began: start, Ended: start},
			{Kind: history.Holders, What: "192.0.2.10", Saw: "lb1 lb2", Via: c.reached, Began: start, Ended: start.Add(c.lasts)},
		}
		if v := checkFloatingIPs(f); v.Result != c.want {
			t.Errorf("%+v: %s %s", c, v.Result, v.Findings)
		}
	}
}
