package stateview

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
)

func TestFloatingIPIsActiveOnItsRecordedHolder(t *testing.T) {
	settings := fsm.DefaultSettings()
	settings.FloatingIPs = []string{"192.0.2.10", "192.0.2.11"}
	s := statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Settings: &settings})
	s = statetest.MustApply(t, s, s.FloatingIPs()[0].AssignCommand("lb1"))
	since := time.UnixMilli(s.FloatingIPs()[0].Since).UTC()
	none := []api.FloatingIPReplica{}
	wantEqual(t, "addresses", FloatingIPsOf(s), []api.FloatingIP{
		{Address: "192.0.2.10", State: api.FloatingIPActive, Holder: "lb1", Recorded: "lb1", Since: &since, Replicas: none},
		{Address: "192.0.2.11", State: api.FloatingIPUnassigned, Replicas: none},
	})
}
