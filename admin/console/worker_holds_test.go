package console

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestReleaseCoversOnlyTheSiteOfItsRow(t *testing.T) {
	for _, c := range []struct {
		name       string
		allWorkers bool
		holds      []api.Intent
		want       string
	}{
		{"two sites", true, []api.Intent{{Context: "/app", Alias: "b.example"}, {Context: "/app", Alias: "www.a.example"}}, " www.a.example"},
		{"under another name", true, []api.Intent{{Context: "/app", Alias: "c.example", OtherNames: []string{"a.example"}}}, " c.example"},
		{"all sites", true, []api.Intent{{Context: "/app"}}, " "},
		{"all sites and this one", true, []api.Intent{{Context: "/app"}, {Context: "/app", Alias: "a.example"}}, " a.example"},
		{"all sites of the worker", false, []api.Intent{{Route: "w1", Context: "/app"}}, "w1 "},
		{"not listed yet", false, []api.Intent{{Route: "w2", Context: "/app"}, {Route: "w1", Context: "/other"}}, "w1 a.example"},
	} {
		app := api.Context{Path: "/app", Host: "a.example", Aliases: []string{"a.example", "www.a.example"}, Hold: &api.Hold{AllWorkers: c.allWorkers}}
		if got := releaseOf(c.holds, &api.Worker{Route: "w1"}, &app); got.Route+" "+got.Alias != c.want {
			t.Errorf("%s: got %+v, want %q", c.name, got, c.want)
		}
	}
}
