package stateview

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
)

func TestFloatingIPIsActiveOnItsRecordedHolder(t *testing.T) {
	settings := fsm.DefaultSettings()
	settings.FloatingIPs = []string{"192.0.2.10", "192.0.2.11"}
	s := statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Settings: &settings})
	s = statetest.MustApply(t, s, s.FloatingIPs()[0].AssignCommand("lb1"))
	since := time.UnixMilli(s.FloatingIPs()[0].Since).UTC()
	none := []admin.FloatingIPReplica{}
	wantEqual(t, "addresses", FloatingIPsOf(s), []admin.FloatingIP{
		{Address: "192.0.2.10", State: admin.FloatingIPActive, Holder: "lb1", Recorded: "lb1", Since: &since, Replicas: none},
		{Address: "192.0.2.11", State: admin.FloatingIPUnassigned, Replicas: none},
	})
}
