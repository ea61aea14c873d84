package incident

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/raftnode/archive"
)

func build(t testing.TB, dir, from, to string) *Report {
	t.Helper()
	entries, err := archive.OpenReader(dir)
	if err != nil {
		t.Fatal(err)
	}
	r, err := Build(entries, observation.NewReader(dir), historytest.At(from), historytest.At(to), appid.ID{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func describeEpisodes(r *Report) string {
	var lines []string
	for _, a := range r.Applications {
		for _, e := range a.Episodes {
			lines = append(lines, fmt.Sprintf("%s %s %s outage=%t ongoing=%t failed=%d", a.Name, e.From.Format(time.TimeOnly), e.Duration(), e.IsOutage, e.Ongoing, e.Failed))
		}
	}
	return strings.Join(lines, "\n")
}

func TestReportFindsTheEpisodesOfItsPeriod(t *testing.T) {
	dir := historytest.Incident(t)
	for _, c := range []struct{ from, to, want string }{
		{"21:00:00", "21:10:00", `/blog 21:06:01 1m30s outage=true ongoing=false failed=200
/blog 21:08:00 1m0s outage=false ongoing=false failed=40
/shop 21:03:10 1m12s outage=true ongoing=false failed=220`},
		{"21:00:00", "21:02:30", ""}, // one replica's loss of one worker affects no application
		{"21:03:30", "21:03:50", "/shop 21:03:10 40s outage=true ongoing=true failed=160"},
		{"21:05:00", "21:05:50", ""},
	} {
		if got := describeEpisodes(build(t, dir, c.from, c.to)); got != c.want {
			t.Errorf("%s to %s:\n%s\nwant:\n%s", c.from, c.to, got, c.want)
		}
	}
}

func TestReportListsWhatPrecededAnEpisode(t *testing.T) {
	r := build(t, historytest.Incident(t), "21:02:00", "21:10:00")
	describe := func(list []Precedent) (text string) {
		for _, p := range list {
			text += fmt.Sprintf("%s %s %v; ", p.Op, p.Route, p.SeenBy)
		}
		return text
	}
	blog, shop := r.Applications[0].Episodes[0], r.Applications[1].Episodes[0]
	for _, c := range []struct{ got, want string }{
		{describe(blog.BeforeStart), "HOLD blog-1 []; "}, // nothing about the workers of /shop
		{describe(blog.BeforeEnd), "RELEASE blog-1 []; "},
		{describe(shop.BeforeStart[len(shop.BeforeStart)-3:]), "BACK app-1 [lb2]; LOST app-1 [lb1 lb2]; LOST app-2 [lb1 lb2]; "},
		{describe(shop.BeforeEnd), "BACK app-1 [lb1 lb2]; BACK app-2 [lb1 lb2]; "},
	} {
		if c.got != c.want {
			t.Errorf("%s, want %s", c.got, c.want)
		}
	}
}

func TestReportSaysWhatIsUnknownOrDisputed(t *testing.T) {
	dir := historytest.Incident(t)
	for _, c := range []struct{ from, to, want, unwanted string }{
		{"21:01:00", "21:02:00", "21:01:10 to 21:01:30 (20s): app-1 unreachable: connection refused (seen by lb2, but not by lb1)", "Unknown"},
		{"21:09:30", "21:15:00", "Unknown, because no replica was observing: 21:10:00 to 21:15:00 (5m).", "/shop"},
		{"22:00:00", "22:10:00", "it is unknown whether any application was affected", "No application"},
	} {
		text := reportText(t, build(t, dir, c.from, c.to))
		if !strings.Contains(text, c.want) || strings.Contains(text, c.unwanted) {
			t.Errorf("want %q and no %q in:\n%s", c.want, c.unwanted, text)
		}
	}
}

func TestPageShowsMarkupAsText(t *testing.T) {
	r := build(t, historytest.Incident(t), "21:00:00", "21:10:00")
	r.Applications[0].Name, r.Conditions[0].What, r.Observers[0].Replica = historytest.Markup, historytest.Markup, historytest.Markup
	r.Traffic[0].Name = historytest.Markup
	var page strings.Builder
	if err := r.WriteHTML(&page, time.UTC); err != nil {
		t.Fatal(err)
	}
	for _, unwanted := range []string{"<script", "<b>", "ZgotmplZ", " src=", " href="} {
		if strings.Contains(page.String(), unwanted) {
			t.Errorf("the page has %s", unwanted)
		}
	}
	if n := strings.Count(page.String(), "&lt;script&gt;"); n < 6 {
		t.Errorf("the markup appears %d times as text", n)
	}
}

func reportText(t *testing.T, r *Report) string {
	t.Helper()
	var text strings.Builder
	if err := r.WriteText(&text, time.UTC); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func TestReportOmitsNoCaveatOrOldHold(t *testing.T) {
	p := historytest.New(t)
	p.Add(1, "12:00:00", historytest.Config("app-1", "", "http://10.0.1.21:8080"), historytest.Enable("app-1", "/shop"), historytest.Load("app-1", 90))
	p.Add(2, "12:00:01", fsm.Command{Origin: fsm.FromOperator, Source: "cli:ops", Op: fsm.OpHold, Route: "app-1", By: "ops", Reason: historytest.Markup})
	p.Add(3, "21:05:00", fsm.Command{Origin: fsm.FromOperator, Source: "cli:ops", Op: fsm.OpRelease, Route: "app-1", By: "ops"})
	dir := p.Close()
	lost, back := api.Event{Op: observation.Lost, Route: "app-1"}, api.Event{Op: observation.Back, Route: "app-1"}
	historytest.Observe(t, dir, "lb1", "21:00:00").See("21:01:00", 2, lost).See("21:02:00", 2, back).
		Count("21:03:00", observation.Traffic{Requests: 50, ClientErrors: 40}).Stop("21:10:00", 3)
	historytest.Observe(t, dir, "lb2", "21:00:00").See("21:01:10", 2, lost).See("21:01:15", 2, back).
		See("21:07:00", 3, lost).Stop("21:08:00", 3)

	r := build(t, dir, "21:00:00", "21:10:00")
	r.Warnings = []string{"some log entries are missing"}
	text := reportText(t, r)
	for _, want := range []string{
		fmt.Sprintf("12:00:01  app-1 held: %q; by ops\n", historytest.Markup),
		"(1m): app-1 unreachable (seen by lb1, lb2; by lb2 only for 5s)",
		"21:07:00 to 21:08:00 or later (at least 1m): app-1 unreachable (seen by lb2, but not by lb1)",
		"No observations or request counts from lb2: 21:08:00 to 21:10:00 (2m).",
		"\n40 requests got an error without reaching an application",
		"Warning: some log entries are missing",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in:\n%s", want, text)
		}
	}
	var page strings.Builder
	if err := r.WriteHTML(&page, time.UTC); err != nil || !strings.Contains(page.String(), "app-1 held: &#34;&lt;script") {
		t.Errorf("the page lacks the hold: %v", err)
	}
	if holds := build(t, dir, "21:06:00", "21:10:00").Holds; len(holds) > 0 {
		t.Errorf("after the release: %v", holds)
	}
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func TestReplicaDisagreesOnlyIfItCouldHaveSeenTheCondition(t *testing.T) {
	dir := newHistory(t)
	historytest.Observe(t, dir, "lb1", "21:00:00").See("21:00:10", 1, api.Event{Op: observation.Lost, Peer: "lb2"}).Stop("21:00:30", 1)
	historytest.Observe(t, dir, "lb1", "21:00:50").See("21:00:55", 1, api.Event{Op: observation.Leader}).Stop("21:01:00", 1)
	historytest.Observe(t, dir, "lb2", "21:00:00").Stop("21:01:00", 1)
	historytest.Observe(t, dir, "lb3", "21:00:20").Stop("21:01:00", 1)
	wantText(t, build(t, dir, "21:00:00", "21:01:00"), "Observations "+
		"21:00:10 to 21:00:30 or later (at least 20s): replica lb2 unreachable (seen by lb1) "+
		"since 21:00:55 (at least 5s): no leader (seen by lb1, but not by lb2, lb3) Changes")
}

func TestEachElectionIsOneChange(t *testing.T) {
	none := api.Event{Op: observation.Leader, Term: 4, Position: -1}
	elected := none
	elected.Peer = "lb1"
	b := builder{events: []api.Event{none, elected, none, elected}}
	changes, _ := b.changes()
	wantEqual(t, "changes", changes, []api.Event{elected})
}

func TestChangesOfOperatorsDisplaceTheOthers(t *testing.T) {
	drains := slices.Repeat([]api.Event{{Op: fsm.EventDrain, Source: "cli:ops"}}, maxChanges)
	others := []api.Event{{Op: fsm.EventForm}, {Op: fsm.EventSchema}, {Op: fsm.EventConfig, Source: "10.0.0.1"}, {Op: observation.Start, Position: -1}}
	b := builder{events: slices.Concat(others, drains)}
	changes, omitted := b.changes()
	wantEqual(t, "changes", changes, drains)
	wantEqual(t, "omitted", omitted, len(others))
}

func TestHoldsOfAffectedApplicationsDisplaceThoseOfAbsentWorkers(t *testing.T) {
	p := historytest.New(t)
	for i := range maxHolds {
		worker := fsm.JVMRoute(fmt.Sprint("absent", i))
		p.Add(uint64(i+1), "12:00:00", historytest.Config(string(worker), "", fmt.Sprintf("http://10.0.1.%d:80", i+1)),
			fsm.Command{Op: fsm.OpHold, Route: worker}, fsm.Command{Op: fsm.OpRemove, Route: worker, Whole: true})
	}
	p.Add(maxHolds+1, "20:00:00", historytest.Config("w1", "", "http://10.0.0.1:80"), historytest.Enable("w1", "/shop"), fsm.Command{Op: fsm.OpHold, Route: "w1"})
	dir := p.Close()
	historytest.Observe(t, dir, "lb1", "21:00:00").See("21:00:01", 1, api.Event{Op: observation.Unavailable, Context: "/shop"})
	wantText(t, build(t, dir, "21:00:00", "21:01:00"), "20:00:00 w1 held and 1 more")
}

func TestReportWarnsOfMissingEntriesOnlyInItsPeriod(t *testing.T) {
	p := historytest.New(t)
	p.Add(1, "20:00:00", historytest.Config("w1", "", "http://10.0.0.1:80"))
	p.Lose(2, "20:01:00", historytest.Load("w1", 50))
	p.Add(3, "20:02:00", historytest.Load("w1", 60))
	p.Add(4, "21:00:00", historytest.Load("w1", 70))
	dir := p.Close()
	wantText(t, build(t, dir, "20:00:00", "21:00:00"), "Warning: some log entries of this period are missing; see `quorate replay info`")
	wantEqual(t, "later warnings", build(t, dir, "20:30:00", "21:00:00").Warnings, nil)
	from, to := historytest.At("10:00:00"), historytest.At("11:00:00")
	wantEqual(t, "before the history", build(t, dir, "10:00:00", "11:00:00"), &Report{
		From: from, To: to, Observers: []observation.Span{}, Unobserved: []Interval{{from, to}},
		Traffic: []Traffic{}, Applications: []Application{}, Holds: []Hold{}, Conditions: []Condition{}, Changes: []api.Event{},
	})
}
