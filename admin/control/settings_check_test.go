package control

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

func TestOnlyTheFirstUseOfDNSNeedsAProvider(t *testing.T) {
	var (
		plain    = fsm.ACMESettings{Hosts: []string{"a.example"}}
		wildcard = fsm.ACMESettings{Hosts: []string{"*.a.example"}}
		noHosts  = fsm.ACMESettings{Challenges: []string{"dns-01"}}
		internal = fsm.ACMESettings{Hosts: plain.Hosts, Challenges: noHosts.Challenges}
	)
	for name, c := range map[string]struct {
		now, next fsm.ACMESettings
		provider  *config.ACMEDNS
		isRefused bool
	}{
		"a first wildcard":     {now: plain, next: wildcard, isRefused: true},
		"a first host":         {now: noHosts, next: internal, isRefused: true},
		"with a provider":      {now: plain, next: wildcard, provider: new(config.ACMEDNS)},
		"another change":       {now: wildcard, next: wildcard},
		"no host":              {next: noHosts},
		"the other challenges": {next: plain},
	} {
		err := checkDNSProvider(c.now, c.next, &config.Config{ACME: config.ACME{DNS: c.provider}})
		if (err != nil) != c.isRefused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestClusterAddressCannotFloat(t *testing.T) {
	members := []raftnode.Member{{Name: "lb1"}, {Name: "lb2", Address: "192.0.2.2:7300"}, {Name: "lb3", Address: "[2001:db8::3]:7300"}}
	if err := rejectClusterAddresses([]string{"2001:db8::10", "192.0.2.10"}, members); err != nil {
		t.Error(err)
	}
	for address, name := range map[string]string{"192.0.2.2": "lb2", "2001:db8::3": "lb3"} {
		want := "shared.floating_ips[1]: " + address + " is the cluster address of replica " + name
		if err := rejectClusterAddresses([]string{"192.0.2.10", address}, members); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
