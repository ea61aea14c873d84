//go:build linux

package main

import (
	"io"
	"maps"
	"strings"
	"testing"
)

func TestCostIsTheDifferenceBetweenTwoRuns(t *testing.T) {
	const header = "cmd: quorate serve\nevents: Ir\nfl=???\n"
	short, err := parseCounts([]byte(header + "fn=main.main\n0 900\nfn=aeshashbody\n0 100\nsummary: 1000\n"))
	if err != nil {
		t.Fatal(err)
	}
	const output = header + "fn=main.main\n0 900\nfn=aeshashbody\n0 300\n" +
		"fn=github.com/quorate/quorate/proxy/http1.NameOf[go.shape.struct { a/b.C }]\n7 400\nfl=name.go\n8 100\nsummary: 1700\n"
	long, err := parseCounts([]byte(output))
	if err != nil {
		t.Fatal(err)
	}
	got := costOf(short, long, 10)
	if want := map[string]int{"runtime": 20, "proxy/http1": 50}; got.Total != 70 || !maps.Equal(got.byPackage(), want) {
		t.Errorf("got %d instructions in %v, want 70 in %v", got.Total, got.byPackage(), want)
	}
	if stripped := (cost{Functions: map[string]int{"???": 70}}).byPackage(); stripped["???"] != 70 {
		t.Errorf("code without symbols was attributed to %v", stripped)
	}
	var listing strings.Builder
	got.print(&listing, cost{Total: 130, Functions: map[string]int{"proxy.removed": 60}}, 1)
	if !strings.Contains(listing.String(), "largest changes\n       0      -60  proxy.removed\n\n") {
		t.Errorf("the removed function is not the largest change:\n%s", &listing)
	}
	for _, damaged := range []string{"", output[:len(output)-14], strings.Replace(output, "0 300", "0 300 5", 1)} {
		if _, err := parseCounts([]byte(damaged)); err == nil {
			t.Errorf("parseCounts accepted %q", damaged)
		}
	}
}

func TestCostIsComparedWithTheBaseline(t *testing.T) {
	baseline := costs{"get1k": {Total: 10000}}
	for _, c := range []struct {
		scenario string
		total    int
		wantErr  string
	}{
		{"get1k", 5000, ""},
		{"get1k", 10300, ""},
		{"get1k", 10301, "get1k is 3.01% above the baseline"},
		{"traced", 13000, ""},
		{"traced", 13001, "the limit is 30%"},
		{"get1k", 0, "no instructions were counted"},
		{"h2", 10000, "no instructions were counted"},
	} {
		err := costs{c.scenario: {Total: c.total}}.compare(io.Discard, baseline)
		if (err == nil) != (c.wantErr == "") || (err != nil && !strings.Contains(err.Error(), c.wantErr)) {
			t.Errorf("%s with %d instructions: got the error %v, want %q", c.scenario, c.total, err, c.wantErr)
		}
	}
}
