//go:build linux

package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// completeReport returns invented results for the scenarios and proxies of `make bench`.
func completeReport() *Report {
	r := &Report{Started: time.Unix(0, 0).UTC(), Machine: "a test host", Versions: map[string]string{"quorate": "1.2.3"}}
	round := Result{Requests: idleCount, Seconds: 1, CPU: 0.5, RSS: 64 << 20, Latency: Latency{100, 200, 300}, LongestWait: time.Second}
	for _, s := range allScenarios() {
		if s.optional {
			continue
		}
		o := &Outcome{Scenario: s.name, Title: s.title, Kind: s.kind(), Series: goalSeries(s.name)}
		for _, p := range allPeers() {
			if p.name != against && s.includesPeer(p) {
				o.Cells = append(o.Cells, &Cell{Peer: p.name, Rounds: []Result{round, round}})
			}
		}
		r.record(o)
	}
	return r
}

// copyPages returns a directory with copies of the manual's generated pages.
func copyPages(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, page := range docsPages {
		name := filepath.Join(dir, string(page))
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(readPage(t, "../../docs", page)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func readPage(t *testing.T, dir string, page docsPage) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, string(page)))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// splitPage separates a page's generated block from the text around the block.
func splitPage(text string) (block, prose string) {
	before, rest, _ := strings.Cut(text, beginFigures)
	block, after, _ := strings.Cut(rest, endFigures)
	return block, before + after
}

func TestOneRunUpdatesBothPagesOfTheManual(t *testing.T) {
	dir, r := copyPages(t), completeReport()
	saved := filepath.Join(t.TempDir(), "results.json")
	if err := r.writeJSON(saved); err != nil {
		t.Fatal(err)
	}
	b := &bench{out: io.Discard}
	if err := b.parseFlags([]string{"-from", saved, "-out", dir}, io.Discard); err != nil {
		t.Fatal(err)
	}
	// The invented results miss goals, which must not keep the pages from being written.
	if code, err := b.runAll(t.Context()); code != 3 || err != nil {
		t.Fatalf("exit code %d: %v", code, err)
	}

	var blocks string
	for page, want := range map[docsPage][]string{
		summaryPage: {"Everyday traffic", "Latency", "Uneven workers", "Distant clients", "Bursts of handshakes", "Throughput and memory on one core"},
		resultsPage: {"CPU time on one core", "CPU time without pinning", "Reuse of worker connections", "CPU time of an idle cluster",
			"Memory of idle connections", "CPU time of idle connections"},
	} {
		block, prose := splitPage(readPage(t, dir, page))
		blocks += block
		if _, old := splitPage(readPage(t, "../../docs", page)); prose != old {
			t.Errorf("%s: the text around the block has changed:\n%s", page, prose)
		}
		if !strings.HasPrefix(block, "1970-01-01, a test host. quorate 1.2.3.\n") {
			t.Errorf("%s does not describe the run:\n%s", page, block)
		}
		if hasChart := strings.Contains(block, "](performance.svg)"); hasChart != (page == summaryPage) {
			t.Errorf("%s: shows the chart: %v", page, hasChart)
		}
		var headings []string
		for line := range strings.SplitSeq(block, "\n") {
			if heading, ok := strings.CutPrefix(line, "### "); ok {
				headings = append(headings, heading)
			}
		}
		if !slices.Equal(headings, want) {
			t.Errorf("%s has the tables %q, want %q", page, headings, want)
		}
	}
	for _, o := range r.Outcomes {
		if !strings.Contains(blocks, "\n| "+o.Title+" |") {
			t.Errorf("neither page has a row for %s", o.Scenario)
		}
	}
	if chart := readPage(t, dir, "performance.svg"); chart != string(r.renderSVG()) {
		t.Errorf("the chart is not that of the run:\n%s", chart)
	}
}

func TestBothPagesWarnOfApproximateResults(t *testing.T) {
	r := completeReport()
	r.Short, r.Outcomes[0].Others = true, 0.5
	for _, page := range docsPages {
		for _, want := range []string{"from a short run", "used up to 50% of the CPUs"} {
			if !strings.Contains(string(r.markdown(page)), want) {
				t.Errorf("no %q in %s", want, page)
			}
		}
	}
}

func TestNothingIsWrittenIfAPageLacksItsMarkers(t *testing.T) {
	dir := copyPages(t)
	if err := os.WriteFile(filepath.Join(dir, string(resultsPage)), []byte("no markers"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := completeReport().writeDocs(dir); err == nil || !strings.Contains(err.Error(), string(resultsPage)) {
		t.Errorf("the error does not name the page: %v", err)
	}
	if readPage(t, dir, summaryPage) != readPage(t, "../../docs", summaryPage) {
		t.Error("only the summary was updated")
	}
}
