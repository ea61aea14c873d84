package console

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestShortagesAreMatchedByPathHostAndBalancer(t *testing.T) {
	worker := func(route string, aliases ...string) api.Worker {
		return api.Worker{Route: route, Balancer: "blue", Status: "up", Usable: true,
			Contexts: []api.Context{{Path: "/shop", Aliases: aliases, Effective: enabled}}}
	}
	list := api.Workers{
		Workers: []api.Worker{worker("w1", "localhost", "A.example"), worker("w2", "b.example")},
		Shortages: []api.Shortage{
			{Context: "/shop", Hosts: []string{"x.example", "a.example"}, Available: 1, MinWorkers: 2},
			{Context: "/shop", Hosts: []string{"b.example"}, Balancer: "green", MinWorkers: 3},
			{Context: "/pay", MinWorkers: 4},
		},
	}
	var got []int
	for _, a := range applicationsOn(groupIntoFleets(list.Workers), &list, api.RecentTraffic{}, nil) {
		if got = append(got, 0); a.Shortage != nil {
			got[len(got)-1] = a.Shortage.MinWorkers
		}
	}
	// The two deployed applications come first, and then the two without workers.
	if want := []int{2, 0, 3, 4}; !slices.Equal(got, want) {
		t.Errorf("min_workers of the shortages: %v, want %v", got, want)
	}
}
