package server

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/raftnode"
)

const floatingAddress = "2001:db8::10"

func TestClusterAddressCannotFloat(t *testing.T) {
	members := []raftnode.Member{{Name: "lb1"}, {Name: "lb2", Address: "192.0.2.2:7300"}, {Name: "lb3", Address: "[2001:db8::3]:7300"}}
	if err := rejectClusterAddresses([]string{floatingAddress, "192.0.2.10"}, members); err != nil {
		t.Error(err)
	}
	for address, name := range map[string]string{"192.0.2.2": "lb2", "2001:db8::3": "lb3"} {
		want := "shared.floating_ips[1]: " + address + " is the cluster address of replica " + name
		if err := rejectClusterAddresses([]string{floatingAddress, address}, members); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
