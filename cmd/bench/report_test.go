//go:build linux

package main

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"math"
	"strings"
	"testing"
	"time"
)

func TestMedianOfOddEvenAndEmptyInput(t *testing.T) {
	for _, c := range []struct {
		values []float64
		want   float64
	}{
		{[]float64{3}, 3}, {[]float64{9, 1, 5}, 5}, {[]float64{4, 1, 2, 3}, 2.5}, {nil, math.NaN()},
	} {
		if got := median(c.values); got != c.want && !math.IsNaN(c.want) {
			t.Errorf("median of %v: %v", c.values, got)
		}
	}
}

func TestQuantilesAreInMicroseconds(t *testing.T) {
	var ns []int64
	for i := 1000; i >= 1; i-- {
		ns = append(ns, int64(i)*1000)
	}
	if got := quantiles(ns); got != (Latency{500, 990, 999}) {
		t.Errorf("%+v", got)
	}
	if got := quantiles(nil); got != (Latency{}) {
		t.Errorf("of nothing: %+v", got)
	}
}

// sampleOutcome returns a scenario's outcome on a host that became twice as slow in each round.
func sampleOutcome() *Outcome {
	cell := func(peer string, seconds ...float64) *Cell {
		c := &Cell{Peer: peer}
		for _, s := range seconds {
			c.Rounds = append(c.Rounds, Result{Requests: 10000, Seconds: 1, CPU: s, RSS: 1 << 20})
		}
		return c
	}
	return &Outcome{Scenario: "get1k", Title: "GET 1 KB <64>", Series: "pinned", Cells: []*Cell{
		cell("haproxy", 0.2, 0.4, 0.8), cell("httpd", 1, 2, 4), cell("quorate", 0.24, 0.44, 0.8)}}
}

// Ratios are computed within a round, because a slow host slows all proxies down.
func TestRatioIsComputedWithinRound(t *testing.T) {
	o := sampleOutcome()
	if got, ok := o.medianRatio("quorate", "haproxy", cpu); !ok || math.Abs(got-1.1) > 1e-9 {
		t.Errorf("%v, %t", got, ok)
	}
	o.Cells[0].Err = "round 2: wrong body"
	if got, ok := o.medianRatio("quorate", "haproxy", cpu); ok {
		t.Errorf("ratio to a cell that failed: %v", got)
	}
}

func TestMissedGoalSetsExitCode(t *testing.T) {
	o := sampleOutcome()
	o.evaluateGoals()
	if len(o.Verdicts) != 2 || o.Verdicts[0].Met || !o.Verdicts[1].Met { // the CPU goals are 0.85 times haproxy's and 0.25 times httpd's
		t.Errorf("%v", o.Verdicts)
	}
	r := &Report{Outcomes: []*Outcome{o}}
	if r.exitCode() != 3 {
		t.Errorf("a missed goal ends with %d", r.exitCode())
	}
	o.Cells[2].Err = "wrong"
	o.evaluateGoals()
	if len(o.Verdicts) != 2 || o.Verdicts[0].Met || o.Verdicts[1].Met || r.exitCode() != 1 {
		t.Errorf("a failed cell: %v, code %d", o.Verdicts, r.exitCode())
	}
}

func TestChartIsWellFormedSVG(t *testing.T) {
	o := sampleOutcome()
	o.evaluateGoals()
	r := &Report{Started: time.Unix(0, 0).UTC(), Rounds: 3, Outcomes: []*Outcome{o}}
	picture := r.renderSVG()
	for d := xml.NewDecoder(bytes.NewReader(picture)); ; {
		_, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatalf("%v in %s", err, picture)
		}
	}
	for _, want := range []string{"GET 1 KB &lt;64&gt;", ">1.10<", ">1.00 = 40 µs<", ">Apache httpd<"} {
		if !strings.Contains(string(picture), want) {
			t.Errorf("no %s in the picture", want)
		}
	}
	if bytes.Contains(picture, []byte("goal")) {
		t.Error("the picture shows internal goals")
	}
}

func TestMarkdownReplacesOldTables(t *testing.T) {
	o := sampleOutcome()
	o.evaluateGoals()
	r := &Report{Rounds: 3, Outcomes: []*Outcome{o}, Versions: map[string]string{"haproxy": "2.6"}}
	page, err := replaceFigures([]byte("before\n"+beginFigures+"old\n"+endFigures+"\nafter\n"), r.markdown())
	if err != nil {
		t.Fatal(err)
	}
	text := string(page)
	for _, want := range []string{"before\n<!-- bench -->\n", "<!-- /bench -->\nafter\n", "HAProxy 2.6",
		"| GET 1 KB <64> | 40.0 | 200.0 (5.00) | 44.0 (1.10) | 10000 | 1 |"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	for _, unwanted := range []string{"goal", "missed", "0.85", "Latency in", "idle connection"} {
		if strings.Contains(text, unwanted) {
			t.Errorf("the page shows a goal or an empty table: %q in\n%s", unwanted, text)
		}
	}
	if strings.Contains(text, "old") {
		t.Error("old figures were kept")
	}
	if _, err := replaceFigures([]byte("no marks"), nil); err == nil {
		t.Error("a page without marks was written")
	}
}

// A scenario that is measured again replaces its old results, and the other results are kept.
func TestMergeKeepsOtherScenarios(t *testing.T) {
	outcome := func(name string, peers ...string) *Outcome {
		o := &Outcome{Scenario: name, Series: "pinned"}
		for _, p := range peers {
			o.Cells = append(o.Cells, &Cell{Peer: p})
		}
		return o
	}
	name := t.TempDir() + "/old.json"
	if err := new(Report).mergeEarlier(name); err != nil {
		t.Errorf("the first run: %v", err)
	}
	old := &Report{Rounds: 9, Duration: time.Second, Versions: map[string]string{"caddy": "2.6", "quorate": "1"}, Outcomes: []*Outcome{outcome("get1k", "caddy"), outcome("h2", "caddy"), outcome("websocket")}}
	if err := old.writeJSON(name); err != nil {
		t.Fatal(err)
	}
	r := &Report{Rounds: 5, Duration: 2 * time.Second, Versions: map[string]string{"quorate": "2"}, Outcomes: []*Outcome{outcome("h2", "nginx")}}
	if err := r.mergeEarlier(name); err != nil {
		t.Fatal(err)
	}
	got := namesOf(r.Outcomes, func(o *Outcome) string { return o.Scenario })
	if got != "get1k,h2,websocket" || r.Outcomes[1].Cells[0].Peer != "nginx" || r.Versions["quorate"] != "2" || r.Versions["caddy"] != "2.6" {
		t.Errorf("%s, %v", got, r.Versions)
	}
	if r.Rounds != 5 || r.Duration != time.Second {
		t.Errorf("%d rounds of %s, want what all have at least", r.Rounds, r.Duration)
	}
}

func TestNarrowMissShowsExtraDigit(t *testing.T) {
	for got, want := range map[float64]string{0.854: "0.854", 0.92: "0.92"} {
		v := Verdict{Figure: "CPU", Over: "haproxy", Most: 0.85, Got: got}
		if text := v.formatResult(); text != want {
			t.Errorf("%s, want %s", text, want)
		}
	}
}
