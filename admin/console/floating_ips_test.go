package console

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestFloatingIPsPage(t *testing.T) {
	_, body := get(t, startConsole(t, func(*Config) {}).URL+"/floating-ips")
	assertContains(t, body, "No floating IP addresses are configured")

	status := sampleStatus()
	status.FloatingIPs = []api.FloatingIP{
		{Address: "192.0.2.10", State: api.FloatingIPActive, Holder: "lb1", Recorded: "lb1", Since: &noon, Replicas: []api.FloatingIPReplica{
			{Name: "lb1", Holds: true, Eligible: true}, {Name: "lb2", Eligible: true}, {Name: "lb3", Problem: "the link of eth0 is down"}}},
		{Address: "2001:db8::10", State: api.FloatingIPUnassigned},
	}
	_, body = get(t, startConsole(t, func(c *Config) { c.Status = func() api.Status { return status } }).URL+"/floating-ips")
	assertContains(t, body, "Held by <bdi>lb1</bdi> since", "standby", "the link of eth0 is down", "quorate floating-ips move 192.0.2.10", "No reachable replica holds")
}
