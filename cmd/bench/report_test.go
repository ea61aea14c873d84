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
	return &Outcome{Scenario: "get1k", Kind: kindThroughput, Series: pinned, Title: "GET 1 KB <64>", Cells: []*Cell{
		cell(floor, 0.1, 0.2, 0.4), cell("haproxy", 0.3, 0.6, 1.2), cell("nginx", 0.2, 0.4, 0.8), cell("httpd", 1, 2),
		cell("quorate", 0.24, 0.44, 0.8)}}
}

// Ratios are computed within a round, because a slow host slows all proxies down.
func TestRatioToBestPeerIsComputedWithinRound(t *testing.T) {
	o := sampleOutcome()
	if got := o.ratio("quorate", bestPeer, cpu).formatRatio(); got != "1.10 ± 0.10" {
		t.Errorf("ratio to nginx: %s", got)
	}
	o.cellOf("nginx").Err = "round 2: wrong body"
	if got := o.bestPeer(cpu); got != "haproxy" {
		t.Errorf("the best peer after nginx failed is %q", got)
	}
}

// The 95% confidence interval of the median of n values lies between the ranks that the binomial
// distribution gives.
func TestMarginUsesOrderStatistics(t *testing.T) {
	for n, lowestRank := range map[int]int{1: 1, 7: 1, 9: 2, 15: 4, 35: 12, 100: 40} {
		var values []float64
		for i := range n {
			values = append(values, float64(n-i))
		}
		if got, want := estimateOf(values).margin, float64(n+1-2*lowestRank)/2; got != want {
			t.Errorf("%d values: margin %v, want %v", n, got, want)
		}
	}
}

func TestOneBadRoundDoesNotExcuseTheOthers(t *testing.T) {
	v := verdict{got: estimateOf([]float64{1.5, 1.5, 3}),
		limit: 1}
	if !v.missed() {
		t.Error("the limit is met, although every round exceeds it")
	}
}

func TestGoalIsMetOnlyWithItsWholeInterval(t *testing.T) {
	for want, rounds := range map[string][]float64{"met": {1.1, 1.2, 1.3}, "undecided": {1.1, 1.2, 1.31}, "MISSED": {1.31, 1.5, 1.8}} {
		if got := (verdict{limit: 1.3, got: estimateOf(rounds)}).status(); got != want {
			t.Errorf("%v: %s, want %s", rounds, got, want)
		}
	}
}

func TestMissedGoalSetsExitCode(t *testing.T) {
	o := sampleOutcome()
	r := &Report{Outcomes: []*Outcome{o}}
	o.Scenario = "post10k" // the ratio is 1.10 ± 0.10, and this limit 1.05
	if got := r.exitCode(); got != 0 {
		t.Errorf("exit code %d for a result within the margin of error", got)
	}
	o.Scenario = "browser"
	if got := r.exitCode(); got != 3 {
		t.Errorf("exit code %d for a missed goal", got)
	}
	o.cellOf("nginx").Rounds = o.cellOf("haproxy").Rounds
	if got := r.exitCode(); got != 0 {
		t.Errorf("exit code %d although the goal is met", got)
	}
	o.cellOf("quorate").Err = "wrong body"
	if got := r.exitCode(); got != 1 {
		t.Errorf("exit code %d for a failed measurement", got)
	}
}

func TestChartIsWellFormedSVG(t *testing.T) {
	o := sampleOutcome()
	r := &Report{Started: time.Unix(0, 0).UTC(), Outcomes: []*Outcome{o}}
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
	for _, want := range []string{"GET 1 KB &lt;64&gt;", ">2.20<", ">1.00 = 20 µs<", ">httpd<"} {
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
	idle := &Outcome{Scenario: "idle-poll", Title: "Long poll", Kind: kindIdle, Series: pinned, Cells: []*Cell{
		{Peer: "haproxy", Rounds: []Result{{Requests: 8000, Seconds: 2, Before: 1 << 20, RSS: 1<<20 + 8000*4096, Disconnect: time.Millisecond}}},
		{Peer: "nginx", Err: "closed"},
		{Peer: "quorate", Rounds: []Result{{Requests: 8000, Seconds: 2, CPU: 0.01, RSS: 8000 * 6144, Disconnect: 7 * time.Millisecond}}}}}
	r := &Report{Outcomes: []*Outcome{o, idle}, Versions: map[string]string{"haproxy": "2.6.12"}}
	page, err := replaceFigures([]byte("before\n"+beginFigures+"old\n"+endFigures+"\nafter\n"), r.markdown(resultsPage))
	if err != nil {
		t.Fatal(err)
	}
	text := string(page)
	for _, want := range []string{"before\n<!-- bench -->\n", "<!-- /bench -->\nafter\n", "HAProxy 2.6",
		"| Scenario | Floor | HAProxy 2.6 | nginx | httpd | quorate | quorate ÷ best peer |",
		"| GET 1 KB <64> | 20.0 | 60.0 (3.00) | 40.0 (2.00) | 150.0 (10.00) | 44.0 (2.20) | 1.10 ± 0.10 |",
		"with 8,000 connections", "| Long poll | 4.0 | **failed** | 6.0 | 1.50 | 1.50 |", "| Long poll | 0.00 / 1 | **failed** | 0.50 / 7 |"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	for _, unwanted := range []string{"goal", "missed", "Latency", "pinning"} {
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

// Saved results give the same pages, and a scenario that is measured again replaces only its own
// results.
func TestSavedResultsCanBeReportedAndUpdated(t *testing.T) {
	name := t.TempDir() + "/results.json"
	saved := &Report{Outcomes: []*Outcome{sampleOutcome(), {Scenario: "h2", Series: pinned}}}
	if err := saved.writeJSON(name); err != nil {
		t.Fatal(err)
	}
	var r Report
	if err := r.readJSON(name); err != nil {
		t.Fatal(err)
	}
	for _, page := range docsPages {
		if got, want := r.markdown(page), saved.markdown(page); !bytes.Equal(got, want) {
			t.Errorf("%s after loading:\n%s\nwant:\n%s", page, got, want)
		}
	}
	r.record(&Outcome{Scenario: "h2", Series: pinned, Title: "repeated"})
	r.record(&Outcome{Scenario: "h2", Series: unpinned, Title: "added"})
	if got := namesOf(r.Outcomes, func(o *Outcome) string { return o.Title }); got != "GET 1 KB <64>,repeated,added" {
		t.Error(got)
	}
}
