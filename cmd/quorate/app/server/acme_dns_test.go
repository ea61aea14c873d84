package server

import (
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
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
