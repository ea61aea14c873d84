package deploy

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestDrainOfAnApplicationNoticesANewPartition(t *testing.T) {
	g, _ := clitest.Stubs{clitest.On(api.GetApplicationDrain, api.Drain{Hold: new(api.Hold), Idle: 120, Partitioned: []string{"lb2"}})}.Connect()
	d := drainer{Path: "/shop", g: g}
	_, err := d.waitUntilDrained(t.Context(), time.Now().Add(-time.Hour), nil, new(api.Drain))
	clitest.WantText(t, err, "drain /shop on all workers: not drained after 30m: lb2 may be partitioned and still send requests")
}
