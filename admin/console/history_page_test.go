package console

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

const hostile = `<img src=x onerror=alert(1)>"'`

// startWithHistory serves the console of a cluster with a history.
func startWithHistory(t *testing.T, asked *[]api.HistoryQuery) testConsole {
	then := time.Now().UTC().Add(-10 * time.Minute).Truncate(time.Second)
	moment := func(at string) (api.Moment, error) {
		if at == "never" {
			return api.Moment{}, api.InvalidRequestError{Field: "at", Err: errors.New("no such moment")}
		}
		return api.Moment{At: then.Format(time.RFC3339), Index: 1234, Time: then}, nil
	}
	event := api.Happening{At: "812", Index: 812, Time: then, Began: then, Events: 1, Op: "STOP", Kind: api.KindWithdrawal, Workers: []string{"app-2", hostile}, What: "stopped",
		Contexts: []string{"/api"}, Detail: hostile, Who: "ops (command line)", By: "operator"}
	return startConsole(t, func(c *Config) {
		c.Moment = moment
		c.StatusAt = func(at string) (api.Status, error) {
			m, err := moment(at)
			return api.Status{At: &m, Workers: api.WorkerSums{Total: 4, Usable: 3}}, err
		}
		c.History = func(q api.HistoryQuery) (api.History, error) {
			if asked != nil {
				*asked = append(*asked, q)
			}
			m, err := moment(q.Until)
			return api.History{Until: m, Events: []api.Happening{event}, Earlier: "700", Next: "813", Notes: []string{hostile},
				Leaders: []api.Span{{Name: hostile, From: then}}, Lost: []api.Span{{Name: "app-3", From: then, To: &then}}}, err
		}
		c.Changes = func(from, to string, loads bool, _ fsm.Disclosure) (api.Changes, error) {
			a, err := moment(from)
			return api.Changes{From: a, To: api.Moment{Time: then.Add(time.Minute)}, Loads: 7, Changes: []api.Difference{
				{Change: "changed", Detail: "voters 3 -> 5"}, {Change: "changed", Route: "app-2", Context: "/api", Detail: "enabled -> stopped", Cause: &event},
				{Change: "removed", Route: hostile}}}, err
		}
	})
}

func assertContains(t *testing.T, body string, want ...string) {
	t.Helper()
	if strings.Contains(body, "<img") {
		t.Error("a name became HTML")
	}
	for _, w := range want {
		if !strings.Contains(body, w) {
			t.Errorf("%q is missing in\n%s", w, body)
		}
	}
}

func TestHistoryPageListsEvents(t *testing.T) {
	var asked []api.HistoryQuery
	url := startWithHistory(t, &asked).URL
	code, body := get(t, url+"/time?about=/api&by=operator&loads=true")
	if code != 200 {
		t.Fatalf("%d\n%s", code, body)
	}
	assertContains(t, body, "Now:", `href="/time?about=%2Fapi&amp;at=812"`, "ops (command line)", "<bdi>/api</bdi>\n<strong class=\"some\">stopped</strong> on <a href=\"/workers/app-2\">", "<title>/api stopped on app-2, ", `class="mark some"`, "1 hour",
		`href="/workers/app-2"`, "Events for <bdi>/api</bdi>")
	if want := (api.HistoryQuery{About: "/api", By: "operator", Loads: true, Limit: historyPageSize}); len(asked) != 2 || asked[0] != want {
		t.Errorf("asked %+v", asked)
	}
	if line := asked[1]; line.Until != "" || line.Since == "" || line.About != "/api" {
		t.Errorf("the line asks %+v", line)
	}

	// A relative time is resolved, so that all links refer to the same point in time.
	code, body = get(t, url+"/time?at=10m")
	if code != 200 || strings.Contains(body, "at=10m") {
		t.Errorf("%d\n%s", code, body)
	}
	assertContains(t, body, "Viewing the state as of", "index 1,234", "3 of 4 workers available", "Next event", "Compare with the current state")
	if code, body := get(t, url+"/time?at=never"); code != 400 || !strings.Contains(body, "no such moment") {
		t.Errorf("%d\n%s", code, body)
	}
}

func TestComparePageListsChanges(t *testing.T) {
	code, body := get(t, startWithHistory(t, nil).URL+"/compare?from=14:00&to=14:10")
	if code != 200 {
		t.Fatalf("%d\n%s", code, body)
	}
	assertContains(t, body, "Changes over 1m", "voters 3 -&gt; 5", `<a href="/workers/app-2"><bdi>app-2</bdi></a>`, "enabled -&gt; stopped", "ops (command line)", "The load factor of 7 workers changed",
		"Events in this period")
}

// The timeline stays in place while the selected time is within it, and moves otherwise.
func TestEndOfTimeline(t *testing.T) {
	now := time.Now().UTC()
	for _, x := range []struct {
		name  string
		at    time.Duration // how long ago the selected time is; 0 means now
		end   time.Duration // how long ago the URL's timeline end is; 0 if the URL has none
		isNow bool
		after time.Duration // minimum time from the selected time to the timeline's end
	}{
		{"now", 0, 0, true, 0},
		{"lately", 10 * time.Minute, 0, true, 10 * time.Minute},
		{"long ago", 10 * time.Hour, 0, false, 29 * time.Minute},
		{"on a line of the past", 10 * time.Hour, 9*time.Hour + 10*time.Minute, false, 50 * time.Minute},
		{"outside its line", 10 * time.Hour, 5 * time.Hour, false, 29 * time.Minute},
	} {
		q := &request{}
		if x.at != 0 {
			q.Then = &api.Moment{Time: now.Add(-x.at)}
		}
		asked := ""
		if x.end != 0 {
			asked = fmt.Sprint(now.Add(-x.end).Unix())
		}
		end, until := q.endOfTimeline(time.Hour, asked)
		after := end.Sub(now.Add(-x.at))
		if (until == "") != x.isNow || after < x.after-2*time.Second || after > x.after+2*time.Minute {
			t.Errorf("%s: the line ends %s after the moment, until %q", x.name, after, until)
		}
	}
}

func TestOverlappingBarsGetTheirOwnRows(t *testing.T) {
	span := func(name string, from, to int64) api.Span {
		return api.Span{Name: name, From: time.Unix(from, 0), To: new(time.Unix(to, 0))}
	}
	rows := stackSpans([]api.Span{span("w1", 1, 5), span("w2", 2, 9), {Name: "lb2", From: time.Unix(3, 0)}, span("w3", 6, 7)})
	if len(rows) != 3 || len(rows[0]) != 2 || rows[0][1].Name != "w3" || rows[2][0].Name != "lb2" {
		t.Errorf("%+v", rows)
	}
	if rows := stackSpans(make([]api.Span, 1000)); len(rows) != maxRows {
		t.Errorf("%d rows", len(rows))
	}
}

func TestHistoricalPagesDoNotGuessReachability(t *testing.T) {
	worker := api.Worker{Route: "w1", Status: "up", Usable: true, Unobserved: true, Contexts: []api.Context{{Path: "/shop", Status: enabled, Effective: enabled}}}
	url := startConsole(t, func(c *Config) {
		c.WorkersAt = func(string) (api.Workers, error) { return api.Workers{Workers: []api.Worker{worker}}, nil }
		c.StatusAt = func(string) (api.Status, error) { return sampleStatus(), nil }
	}).URL
	assertPageContains(t, url+"/?at=5", "<h1>Unknown</h1>")
	assertPageContains(t, url+"/workers?at=5", ">unknown<")
}
