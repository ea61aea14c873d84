package incident

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/raftnode/archive"
)

func enableSite(worker fsm.JVMRoute, aliases ...string) fsm.Command {
	return fsm.Command{Op: fsm.OpEnable, Route: worker, Aliases: aliases, Contexts: []fsm.Path{"/shop"}}
}

func buildSelected(t *testing.T, dir, selector string) (*Report, error) {
	t.Helper()
	entries, err := archive.OpenReader(dir)
	if err != nil {
		t.Fatal(err)
	}
	return Build(entries, observation.NewReader(dir), historytest.At("21:00:00"), historytest.At("21:02:00"), appid.Parse(selector))
}

func TestSelectorLimitsEveryPartOfTheReport(t *testing.T) {
	p := historytest.New(t)
	p.Add(1, "12:00:00", historytest.Config("w1", "", "http://10.0.0.1:80"), enableSite("w1", "a.example", "www.a.example"),
		historytest.Config("w2", "", "http://10.0.0.2:80"), enableSite("w2", "b.example"), historytest.Enable("w2", "/idle"))
	p.Add(2, "12:01:00", fsm.Command{Op: fsm.OpHold, Route: "w1", Context: "/shop"})
	p.Add(3, "12:02:00", fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, fsm.Command{Op: fsm.OpDrain, Context: "/idle"})
	p.Add(4, "21:00:00", fsm.Command{Op: fsm.OpDrain, Route: "w2", Context: "/shop"})
	dir := p.Close()
	historytest.Observe(t, dir, "lb1", "20:59:59").See("21:00:10", 4, api.Event{Op: observation.Lost, Route: "w2"}).Count("21:00:00",
		observation.Traffic{Host: "a.example", Context: "/shop", Requests: 1}, observation.Traffic{Host: "b.example", Context: "/shop", Requests: 2})
	for selector, want := range map[string][]string{
		"":                   {"Application", "a.example/shop", "b.example/shop", "w1 /shop held", "/idle drained on all workers", "w2 unreachable", "DRAIN"},
		"/shop":              {"Application", "a.example/shop", "  21:00:00", "b.example/shop", "  21:00:00", "w1 /shop held", "w2 unreachable", "DRAIN"},
		"www.a.example/shop": {"Application", "a.example/shop", "  21:00:00", "w1 /shop held"},
		"/idle":              {"/idle drained on all workers", "w2 unreachable"},
	} {
		r, err := buildSelected(t, dir, selector)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, row := range (presenter{r, time.UTC}).Table() {
			got = append(got, row[0])
		}
		for _, h := range r.Holds {
			got = append(got, h.String())
		}
		for _, c := range r.Conditions {
			got = append(got, c.What)
		}
		for _, e := range r.Changes {
			got = append(got, e.Op)
		}
		wantEqual(t, selector, got, want)
	}
	_, err := buildSelected(t, dir, "/wiki")
	wantEqual(t, "unknown application", fmt.Sprint(err), `this period has no application "/wiki"; known names: /idle, /shop`)
	_, err = buildSelected(t, newHistory(t), "/wiki")
	wantEqual(t, "no application", fmt.Sprint(err), `this period has no application "/wiki", and no other`)
}
