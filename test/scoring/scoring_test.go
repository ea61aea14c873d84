package scoring

import (
	"slices"
	"testing"
	"time"
)

var columns = Columns{Candidate: "new", Releases: []string{"0.2.0", "0.1.0"}, Peer: "peer"}

func TestCandidateIsComparedWithTheBestRelease(t *testing.T) {
	for name, c := range map[string]struct {
		candidate, release Figures
		want               string
	}{
		"equal":                    {candidate: Figures{Failed: 9, WrongSite: 2}, release: Figures{Failed: 9, WrongSite: 2}},
		"one failure against none": {candidate: Figures{Failed: 1}, want: "1 failed requests, against 0"},
		"failures within noise":    {candidate: Figures{Failed: 70}, release: Figures{Failed: 50}},
		"failures beyond noise":    {candidate: Figures{Failed: 71}, release: Figures{Failed: 50}, want: "71 failed requests, against 50"},
		"slow instead of failed":   {candidate: Figures{Slow: 50}, release: Figures{Failed: 50}},
		"failed instead of slow":   {candidate: Figures{Failed: 50}, release: Figures{Slow: 50}, want: "50 failed requests, against 0"},
		"slow":                     {candidate: Figures{Slow: 3}, want: "3 failed or slow requests, against 0"},
		"a lost session":           {candidate: Figures{LostSessions: 1}, want: "1 lost sessions, against 0"},
		"sessions within noise":    {candidate: Figures{LostSessions: 12}, release: Figures{LostSessions: 8}},
		"wrong site has no margin": {candidate: Figures{WrongSite: 51}, release: Figures{WrongSite: 50}, want: "51 responses from the wrong site, against 50"},
		"a dropped WebSocket":      {candidate: Figures{WebSockets: 2}, release: Figures{WebSockets: 1}, want: "2 dropped WebSockets, against 1"},
		"recovery within 2 s":      {candidate: Figures{Recovery: 3 * time.Second}, release: Figures{Recovery: time.Second}},
		"recovery beyond 2 s":      {candidate: Figures{Recovery: 3100 * time.Millisecond}, release: Figures{Recovery: time.Second}, want: "recovery after 3.1 s, against 1.0 s"},
		"within a quarter":         {candidate: Figures{Recovery: 25 * time.Second}, release: Figures{Recovery: 20 * time.Second}},
		"beyond a quarter":         {candidate: Figures{Recovery: 26 * time.Second}, release: Figures{Recovery: 20 * time.Second}, want: "recovery after 26.0 s, against 20.0 s"},
		"no recovery":              {candidate: Figures{IsUnrecovered: true}, want: "no recovery, against one"},
		"wrong status":             {candidate: Figures{HasWrongStatus: true}, want: "a wrong status, against the right one"},
		"both have a wrong status": {candidate: Figures{HasWrongStatus: true}, release: Figures{HasWrongStatus: true}},
	} {
		c.candidate.Requests = 100
		// The newer release is as bad as the candidate, and the peer is perfect. Neither must matter.
		row := Row{Runs: []Run{{"new": c.candidate, "0.2.0": c.candidate, "0.1.0": c.release, "peer": {}}}}
		var want []string
		if c.want != "" {
			want = []string{c.want + " with 0.1.0"}
		}
		if got := row.Shortfalls(columns); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestReleaseWithoutTheFeatureIsNotCompared(t *testing.T) {
	row := Row{Runs: []Run{{"new": {Requests: 100, Failed: 5}, "0.2.0": {Failed: 5}}}}
	if got := row.Shortfalls(columns); len(got) > 0 {
		t.Errorf("got %q, want none", got)
	}
}

func TestRowWithoutRequestsFails(t *testing.T) {
	for _, row := range []Row{{}, {Runs: []Run{{"new": {}, "0.1.0": {}}}}} {
		if len(row.Shortfalls(columns)) == 0 {
			t.Errorf("%v has passed", row.Runs)
		}
	}
}

func TestMedianOfEachFigureDecides(t *testing.T) {
	bad := Figures{Requests: 9, Failed: 8, Avoidable: 4, FailureTime: time.Second, Slow: 7, LostSessions: 6, WrongSite: 5, WebSockets: 3, Recovery: time.Minute, IsUnrecovered: true, HasWrongStatus: true}
	for _, c := range []struct {
		runs []Figures
		want Figures
	}{
		{[]Figures{bad, {}, {}}, Figures{}},
		{[]Figures{bad, {}, bad}, bad},
		{[]Figures{{Failed: 9}, {Failed: 1, Slow: 4}, {Failed: 5, Slow: 6}}, Figures{Failed: 5, Slow: 4}},
	} {
		var row Row
		for _, f := range c.runs {
			row.Runs = append(row.Runs, Run{"new": f})
		}
		if got, _ := row.Figures("new"); got != c.want {
			t.Errorf("%v: got %+v, want %+v", c.runs, got, c.want)
		}
	}
}

func TestTradeCoversOnlyItsPrice(t *testing.T) {
	trade := Trade{Price: Figures{WrongSite: 100, Recovery: 20 * time.Second}}
	for candidate, wantShortfalls := range map[Figures]int{
		{WrongSite: 105, Recovery: 22 * time.Second}: 0,
		{WrongSite: 106}:             1,
		{Recovery: 23 * time.Second}: 1,
		{LostSessions: 1}:            1,
	} {
		candidate.Requests = 1000
		row := Row{Trade: trade, Runs: []Run{{"new": candidate, "0.1.0": {WrongSite: 5}}}}
		if got := row.Shortfalls(columns); len(got) != wantShortfalls {
			t.Errorf("%v: got %q, want %d shortfalls", candidate, got, wantShortfalls)
		}
	}
}

func TestTradeOfSlowRequestsPermitsNoFailures(t *testing.T) {
	for candidate, wantShortfalls := range map[Figures]int{{Slow: 70}: 0, {Slow: 71}: 1, {Failed: 1}: 1} {
		candidate.Requests = 1000
		row := Row{Trade: Trade{Price: Figures{Slow: 70}}, Runs: []Run{{"new": candidate, "0.1.0": {}}}}
		if got := row.Shortfalls(columns); len(got) != wantShortfalls {
			t.Errorf("%v: got %q, want %d shortfalls", candidate, got, wantShortfalls)
		}
	}
}

func TestFailureTimeIsRoundedUp(t *testing.T) {
	for took, want := range map[time.Duration]string{
		3 * time.Millisecond: "9 failed, fails within 0.1 s",
		14 * time.Second:     "9 failed, fails within 14.0 s",
	} {
		if got := (Figures{Failed: 9, FailureTime: took}).String(); got != want {
			t.Errorf("%s: got %q, want %q", took, got, want)
		}
	}
}

func TestGoalsApplyEvenIfAllReleasesMissThem(t *testing.T) {
	for _, c := range []struct {
		goals       Goals
		meets, miss Figures
	}{
		{Goals{Recovers: true}, Figures{Failed: 99}, Figures{IsUnrecovered: true}},
		{Goals{NoFailures: true}, Figures{LostSessions: 1}, Figures{Failed: 1}},
		{Goals{NoFailures: true}, Figures{WebSockets: 1}, Figures{Slow: 1}},
		{Goals{NoLostSessions: true}, Figures{Failed: 99}, Figures{LostSessions: 1}},
		{Goals{MatchesPeer: true}, Figures{Failed: 70, IsUnrecovered: true}, Figures{Failed: 71}},
		{Goals{NeverExceedsPeer: true}, Figures{Failed: 50, Slow: 99}, Figures{Failed: 51}},
		{Goals{NoAvoidableFailures: true}, Figures{Failed: 2, Slow: 99}, Figures{Failed: 1, Avoidable: 1}},
		{Goals{NoWrongSite: true}, Figures{Failed: 99}, Figures{Failed: 1, WrongSite: 1}},
		{Goals{MaxFailureTime: time.Second}, Figures{FailureTime: time.Second}, Figures{FailureTime: 1001 * time.Millisecond}},
	} {
		for figures, want := range map[Figures]int{c.meets: 0, c.miss: 1} {
			figures.Requests = 100
			row := Row{Goals: c.goals, Runs: []Run{{"new": figures, "0.1.0": figures, "peer": {Failed: 50}}}}
			if got := row.Shortfalls(columns); len(got) != want {
				t.Errorf("%+v with %v: got %q, want %d shortfalls", c.goals, figures, got, want)
			}
		}
	}
}

func exampleGroups() []Group {
	crash := Run{
		"new":   {Requests: 200, Failed: 12, Recovery: 1500 * time.Millisecond},
		"0.2.0": {Failed: 12, WebSockets: 3, Recovery: time.Second, IsUnrecovered: true},
		"0.1.0": {Slow: 2, LostSessions: 1},
		"peer":  {Failed: 4, WrongSite: 4},
	}
	roll := Run{"new": {Requests: 90}, "0.2.0": {HasWrongStatus: true}}
	return []Group{
		{Title: "Workers", Rows: []*Row{{Name: "crash", Title: "A crash", Runs: []Run{crash, crash, crash}}}},
		{Title: "Deployments", Rows: []*Row{{Name: "roll", Title: "A roll", Runs: []Run{roll}}}},
	}
}

func TestTextShowsVerdictsAndShortfalls(t *testing.T) {
	const want = `      Event           Requests  new               0.2.0                              0.1.0           peer
FAIL  crash (3 runs)  200       12 failed, 1.5 s  12 failed, 3 dropped, no recovery  2 slow, 1 lost  4 failed, 4 wrong site
ok    roll            90        0                 wrong status                       –               –

crash: 12 failed requests, against 0 with 0.1.0`
	if got := Text(columns, exampleGroups()); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestMarkdownHasATableForEachGroup(t *testing.T) {
	const header = "| Event | Requests | new | 0.2.0 | 0.1.0 | peer |\n|---|---|---|---|---|---|\n"
	const want = "### Workers\n\n" + header +
		"| A crash (`crash`) | 200 | 12 failed, 1.5 s | 12 failed, 3 dropped, no recovery | 2 slow, 1 lost | 4 failed, 4 wrong site |\n" +
		"\n### Deployments\n\n" + header +
		"| A roll (`roll`) | 90 | 0 | wrong status | – | – |\n"
	if got := Markdown(columns, exampleGroups()); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
