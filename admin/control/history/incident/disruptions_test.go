package incident

import (
	"encoding/json"
	"fmt"
	"html"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/outcome"
)

var (
	scanned  = counters.RefusalCause{Status: 403, Setting: "shared.rules", Rule: "shared.rules[0]", RuleID: "admin"}
	tooLarge = counters.RefusalCause{Status: 413, Setting: "shared.rules[].body_bytes", Rule: "shared.rules[0]", RuleID: "photos"}
)

// A testMinute is an application's traffic in a minute after 21:00. Its moves and refusals start at second 30.
type testMinute struct {
	observation.Traffic
	number   int
	observer *historytest.Observer
}

func (m *testMinute) clock(second int) string { return fmt.Sprintf("21:%02d:%02d", m.number, second) }

func (m *testMinute) count(kind outcome.Kind, n uint64) *testMinute {
	m.Requests += n
	m.Outcomes[kind] += n
	return m
}

func (m *testMinute) refuse(cause counters.RefusalCause, n uint64) *testMinute {
	m.ClientErrors += n
	m.Refusals = append(m.Refusals, counters.Refusal{RefusalCause: cause, Requests: n, First: historytest.At(m.clock(30)).UnixMilli()})
	return m.count(outcome.Refused, n)
}

func (m *testMinute) move(worker string, sessions, requests uint64) {
	m.Moves = append(m.Moves, counters.Move{Worker: worker, Sessions: sessions, Requests: requests, First: historytest.At(m.clock(30)).UnixMilli()})
}

// noisyHistory writes twelve minutes of /shop, with a scanner, login challenges, a crawler's errors on
// /wiki, and more applications than fit on a screen. The settings change at 21:03:05.
func noisyHistory(t *testing.T, change func(*fsm.Settings), incident func(shop *testMinute)) string {
	p := historytest.New(t)
	apply := func(index uint64, clock string, change func(*fsm.Settings)) {
		s := fsm.DefaultSettings()
		s.Applications = []fsm.Application{{Context: "/shop", HealthCheck: fsm.HealthCheck{Path: "/shop/health", Interval: 5000, Timeout: 2000, Rise: 2, Fall: 3}}}
		change(&s)
		p.Add(index, clock, fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Source: "cli:ops", Settings: &s})
	}
	apply(1, "12:00:00", func(*fsm.Settings) {})
	for i, path := range []fsm.Path{"/shop", "/shop", "/shop", "/wiki"} {
		name := fmt.Sprint("w", i+1)
		p.Add(uint64(i+2), "21:00:00", historytest.Config(name, "", fmt.Sprintf("http://10.0.0.%d:80", i+1)), historytest.Enable(name, path), historytest.Load(name, 90))
	}
	if change != nil {
		apply(6, "21:03:05", change)
	}
	dir := p.Close()
	o := historytest.Observe(t, dir, "lb1", "21:00:00")
	for number := range 12 {
		of := func(path string) *testMinute { return &testMinute{observation.Traffic{Context: path}, number, o} }
		shop := of("/shop").count(outcome.Served, 300).refuse(scanned, 60).refuse(counters.RefusalCause{Status: 401}, 20)
		incident(shop)
		wiki := of("/wiki").count(outcome.Served, 100).count(outcome.WorkerError, 30)
		traffic := []observation.Traffic{shop.Traffic, wiki.Traffic, of("").refuse(counters.RefusalCause{Status: 404}, 90).Traffic}
		for i := range 30 {
			traffic = append(traffic, of(fmt.Sprint("/a", i)).count(outcome.Served, 10).Traffic)
		}
		o.Count(shop.clock(0), traffic...)
	}
	return dir
}

func TestFirstScreenNamesApplicationSymptomAndCause(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*fsm.Settings)
		incident func(*testMinute)
		episodes int
		want     []string // after the crawler's errors, which are more numerous
		wantJSON string
	}{
		"shorter check timeout": {
			func(s *fsm.Settings) { s.Applications[0].HealthCheck.Timeout = 300 },
			func(m *testMinute) {
				if m.number == 3 {
					m.observer.See(m.clock(15), 6, api.Event{Op: observation.Failing, Route: "w2", Context: "/shop", Detail: "timeout"})
					m.move("w2", 19, 25)
				} else if m.number > 3 {
					m.move("w2", 0, 60)
				}
			}, 1,
			[]string{"/shop, 21:03:30 to 21:04:00 (30s): sessions moved", "19 sessions from w2 (25 requests", "Last change: 21:03:05", "health_check.timeout", "w2 /shop failed its health check"},
			`"moves":[{"worker":"w2","sessions":19,"requests":25,`,
		},
		"exhausted database pool": {
			nil,
			func(m *testMinute) {
				if m.number%2 == 1 && m.number < 8 {
					m.count(outcome.WorkerError, 12).Standouts = []observation.Standout{{Worker: "w2", Failed: 12}}
				}
			}, 4,
			[]string{"/shop, 21:01:00 to 21:02:00 (1m): many failed requests; 3 similar episodes", "Worker w2 stands out"},
			`"standouts":[{"worker":"w2","failed":12}]`,
		},
		"body limit before the scanner's rule": {
			func(s *fsm.Settings) { s.Rules = []fsm.Rule{{PathPrefix: "/shop/photos", BodyBytes: new(int64(1024))}} },
			func(m *testMinute) {
				if m.number >= 3 {
					m.refuse(tooLarge, 4).Refusals[0].Rule = "shared.rules[1]"
				}
			}, 1,
			[]string{"/shop, since 21:03:30 (at least 8m30s): requests refused", "36 requests with 413 by shared.rules[0].body_bytes", "Last change: 21:03:05", "rules[0] added"},
			`"refusals":[{"status":413,"setting":"shared.rules[].body_bytes","rule":"shared.rules[0]","rule_id":"photos","requests":36,`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := build(t, noisyHistory(t, c.change, c.incident), "21:00:00", "21:12:00")
			text := reportText(t, r)
			screen := strings.Join(strings.Split(text, "\n")[:24], "\n")
			top, _, _ := strings.Cut(html.UnescapeString(reportPage(t, r)), "<h2>")
			for _, want := range c.want {
				if !strings.Contains(screen, want) || !strings.Contains(top, want) {
					t.Errorf("want %q at the top of the page, and in:\n%s", want, screen)
				}
			}
			wantText(t, r, "2 applications were affected. /wiki, since 21:00:00", "with 403 by shared.rules[0]", "(none): Refused 1080 requests with 404")
			wantEqual(t, "registrations, under one episode and under Changes", strings.Count(text, "w1 registered"), 2)
			episodes := r.Applications[1].Episodes
			if got, err := json.Marshal(episodes); len(episodes) != c.episodes || !strings.Contains(string(got), c.wantJSON) {
				t.Errorf("episodes: %s, %v", got, err)
			}
		})
	}
}

func TestOnlyNewRefusalsAndOwnSessionsAreEpisodes(t *testing.T) {
	otherRule := scanned
	otherRule.RuleID = "other"
	for name, c := range map[string]struct {
		from, to int // the minutes
		incident func(*testMinute)
		want     string
	}{
		"four sessions":                {7, 7, func(m *testMinute) { m.move("w1", 4, 900) }, ""},
		"a session a minute":           {7, 11, func(m *testMinute) { m.move("w1", 1, 1) }, sessionsMoved},
		"stale cookies":                {7, 7, func(m *testMinute) { m.move("", 50, 50) }, ""},
		"another application's cookie": {7, 7, func(m *testMinute) { m.move("w4", 50, 50) }, ""},
		"ended before the period":      {2, 4, func(m *testMinute) { m.refuse(tooLarge, 9).move("w1", 9, 9) }, ""},
		"started before the period":    {2, 5, func(m *testMinute) { m.refuse(tooLarge, 9) }, requestsRefused},
		"malformed requests":           {7, 7, func(m *testMinute) { m.refuse(counters.RefusalCause{Status: 400}, 50) }, ""},
		"few without a change":         {7, 11, func(m *testMinute) { m.refuse(tooLarge, 4) }, ""},
		"in the scanner's position":    {7, 7, func(m *testMinute) { m.refuse(otherRule, 5) }, requestsRefused},
		"most requests":                {7, 7, func(m *testMinute) { m.refuse(tooLarge, 5000) }, requestsRefused},
		"a flood on a known rule":      {7, 7, func(m *testMinute) { m.refuse(scanned, 5000) }, "many 4xx responses"},
		"upgrade from 0.6.0":           {0, 6, func(m *testMinute) { m.Refusals = nil }, ""},
	} {
		dir := noisyHistory(t, nil, func(m *testMinute) {
			if c.from <= m.number && m.number <= c.to {
				c.incident(m)
			}
		})
		got := ""
		for _, a := range build(t, dir, "21:05:00", "21:12:00").Applications[1:] {
			for _, e := range a.Episodes {
				got += e.What
			}
		}
		wantEqual(t, name, got, c.want)
	}
}

func TestLargestFailureComesFirstHoweverOldItIs(t *testing.T) {
	dir := noisyHistory(t, nil, func(m *testMinute) {
		if m.number >= 5 {
			m.count(outcome.WorkerError, 9)
		}
	})
	wantText(t, build(t, dir, "21:05:00", "21:12:00"), "affected. /wiki, since 21:05:00", "210 of 910 requests failed /shop, since 21:05:00")
}

func TestPauseOfDisruptionsIsNoEpisode(t *testing.T) {
	dir := noisyHistory(t, nil, func(m *testMinute) {
		if m.number == 4 || m.number == 7 {
			m.refuse(tooLarge, 9).move("w1", 9, 9)
		}
	})
	wantText(t, build(t, dir, "21:05:00", "21:07:00"), "1 application was affected. /wiki")
}

func TestOverviewCountsWhatItOmits(t *testing.T) {
	r := &Report{}
	for i := range uint64(maxHeadlines + 2) {
		r.Applications = append(r.Applications, Application{Name: fmt.Sprint("/a", i), Episodes: []Episode{{Failed: i}}})
	}
	got := presenter{r, time.UTC}.Overview()
	if len(got.Headlines) != maxHeadlines || got.Omitted != 2 || !strings.HasPrefix(got.Headlines[0].Title, "/a5,") {
		t.Errorf("%+v", got)
	}
}

func reportPage(t *testing.T, r *Report) string {
	t.Helper()
	var page strings.Builder
	if err := r.WriteHTML(&page, time.UTC); err != nil {
		t.Fatal(err)
	}
	return page.String()
}

func TestNamesCannotControlTheTerminalOrThePage(t *testing.T) {
	const controls = "\x1b\a\r\u009b"
	const name = "/<b>odd" + controls + "\nforged"
	r := build(t, noisyHistory(t, nil, func(m *testMinute) {
		m.Context = name
		if m.number == 3 {
			m.refuse(counters.RefusalCause{Status: 403, Setting: name}, 9).move(name, 9, 9)
		}
	}), "21:00:00", "21:12:00")
	text := reportText(t, r)
	if strings.ContainsAny(text, controls) || strings.Contains(text, "\nforged") || strings.Count(text, "\n/<b>odd") != 3 {
		t.Errorf("want the plain name in the overview, the table and a heading: %q", text)
	}
	if page := reportPage(t, r); strings.Contains(page, "<b>") || !strings.Contains(page, "from /&lt;b&gt;odd") {
		t.Error(page)
	}
}
