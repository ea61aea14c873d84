package console

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestOverviewShowsZones(t *testing.T) {
	s := sampleStatus()
	s.Replicas[0].Zone, s.Replicas[2].ZoneUnknown = "dc1", true
	s.Zones = &api.Zones{Summary: "Losing dc1 loses the quorum.", SingleZone: []api.ZoneApplication{{Context: "/shop", Host: "a.example", Zone: "dc1"}},
		List: []api.Zone{{Name: "dc1", Workers: 3, Available: 2, Replicas: &api.ZoneReplicas{Total: 2, Reachable: 1, Voters: 1, ReachableVoters: 1, QuorumWithout: api.QuorumLost}}}}
	url := startConsole(t, func(c *Config) { c.Status = func() api.Status { return s } }).URL
	assertPageContains(t, url+"/", "Losing dc1 loses the quorum.", "Available only in dc1: a.example/shop.", `href="/workers?zone=dc1"`,
		"1 of 2 reachable", ">2 of 3<", ">lost<", "zone&nbsp;<bdi>dc1</bdi>", "zone&nbsp;<bdi>unknown</bdi>")
}

func TestWorkersAreGroupedAndFilteredByZone(t *testing.T) {
	list := []api.Worker{{Route: "app-1", Host: "h", Zone: "dc1"}, {Route: "app-2", Host: "h", Zone: "dc2"}, {Route: "app-3", Host: "h", Zone: "dc2"}}
	url := startConsole(t, func(c *Config) { c.Workers = func() api.Workers { return api.Workers{Workers: list} } }).URL
	assertPageContains(t, url+"/workers?by=zone", `<a href="/workers?zone=dc2"><bdi>dc2</bdi></a> <span class="quiet">2 workers`)
	for _, query := range []string{"zone=dc1", "q=dc1"} {
		if _, body := get(t, url+"/workers?"+query); !strings.Contains(body, "app-1") || strings.Contains(body, "app-2") {
			t.Errorf("%s:\n%s", query, body)
		}
	}
}

func TestPagesWithoutZonesDoNotMentionThem(t *testing.T) {
	url := startConsole(t, nil).URL
	for _, page := range []string{"/", "/workers"} {
		if _, body := get(t, url+page); strings.Contains(strings.ToLower(body), ">zone") {
			t.Errorf("%s:\n%s", page, body)
		}
	}
}
