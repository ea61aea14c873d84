package api

import (
	"strings"
	"testing"
)

// This file tests the methods that describe or interpret the types of the API.

func TestHappeningReadsAsASentence(t *testing.T) {
	workers, shop, longest := []string{"a", "b"}, []string{"/shop"}, strings.Repeat("ä", 200)
	for want, h := range map[string]Happening{
		"a, b and 3 more stopped · ops":          {Workers: workers, MoreWorkers: 3},
		"/shop and 1 more stopped on a, b · ops": {Workers: workers, Contexts: shop, MoreContexts: 1},
		"/shop stopped on all workers · ops":     {Contexts: shop},
		"lb2 stopped: reboot · ops":              {Peer: "lb2", Detail: "reboot"},
		"stopped: " + longest + " · ops":         {Detail: longest},
		"stopped: " + longest + "… · ops":        {Detail: longest + "x"},
	} {
		h.What, h.Who = "stopped", "ops"
		wantEqual(t, "the sentence", h.String(), want)
	}
}

func TestContextHealthNamesItsObservers(t *testing.T) {
	for want, h := range map[string]ContextHealth{
		"fails its health check: 500":           {State: "failing", Reason: "500"},
		"is an outlier: errors (seen by lb1)":   {State: "outlier", Reason: "errors", Replicas: []string{"lb1"}},
		"is ejected: errors (seen by lb1, lb2)": {State: "ejected", Reason: "errors", Replicas: []string{"lb1", "lb2"}},
	} {
		wantEqual(t, "the phrase", h.String(), want)
	}
}

func TestReadinessGivesItsFirstReason(t *testing.T) {
	wantEqual(t, "when ready", new(Readiness).Why(), "")
	r := Readiness{Waiting: map[string]string{"lb3": "unreachable", "lb2": "starting", "lb1": "unreachable"}}
	wantEqual(t, "when waiting", r.Why(), "unreachable (seen by lb1, lb3)")
}

func TestContextListsAtMostFiveHosts(t *testing.T) {
	aliases := strings.Fields("a b c d e f")
	for want, c := range map[string]Context{
		"a,b,c,d,e":            {Aliases: aliases[:5]},
		"a,b,c,d,e and 1 more": {Aliases: aliases},
		"a,b,c,d,e and 4 more": {Aliases: aliases, More: 3},
	} {
		wantEqual(t, "the hosts", c.Hosts(), want)
	}
}

func TestWildcardTrafficAddressGetsTheHostOfTheReplica(t *testing.T) {
	r := Replica{Addresses: Addresses{Traffic: []string{"[::]:80", "0.0.0.0:443", "192.0.2.7:81"}}}
	wantEqual(t, "standalone", r.TrafficAddresses(), r.Addresses.Traffic)
	r.Addresses.Cluster = "10.0.0.1:7300"
	wantEqual(t, "in a cluster", r.TrafficAddresses(), []string{"10.0.0.1:80", "10.0.0.1:443", "192.0.2.7:81"})
}

func TestWorkerAddressHasOnePairOfBrackets(t *testing.T) {
	w := Worker{Type: "ajp", Host: "[2001:db8::1]", Port: 8009}
	wantEqual(t, "the address", w.Address(), "ajp://[2001:db8::1]:8009")
}
