//go:build linux

package main

import (
	"testing"

	"github.com/google/pprof/profile"
)

func TestCompilerProfileIsStripped(t *testing.T) {
	p := &profile.Profile{
		SampleType: []*profile.ValueType{{Type: "samples", Unit: "count"}, {Type: "cpu", Unit: "nanoseconds"}},
		Mapping:    []*profile.Mapping{{ID: 1, Start: 0x1000, Limit: 0x9000, File: "/home/somebody/quorate"}},
	}
	for i, name := range []string{"leaf", "caller", "one", "two"} {
		p.Function = append(p.Function, &profile.Function{ID: uint64(i + 1), Name: name, Filename: "/home/somebody/x.go", StartLine: 10})
	}
	at := func(function int) *profile.Location {
		id := uint64(len(p.Location) + 1)
		p.Location = append(p.Location, &profile.Location{ID: id, Address: 0x1000 + id, Mapping: p.Mapping[0],
			Line: []profile.Line{{Function: p.Function[function], Line: 12}}})
		return p.Location[id-1]
	}
	p.Sample = []*profile.Sample{
		{Location: []*profile.Location{at(0), at(1), at(2)}, Value: []int64{3, 30}},
		{Location: []*profile.Location{at(0), at(1), at(3)}, Value: []int64{4, 40}},
	}
	p, err := forCompiler(p)
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Sample) != 1 || p.Sample[0].Value[0] != 7 || len(p.Sample[0].Location) != 2 {
		t.Fatalf("%v", p)
	}
	if f := p.Sample[0].Location[1].Line[0]; f.Function.Name != "caller" || f.Function.StartLine != 10 || f.Line != 12 {
		t.Errorf("called by %+v", f)
	}
	checkForCompiler(t, p)
}

// checkForCompiler checks that p has sample counts and no paths from the host that created it.
func checkForCompiler(t *testing.T, p *profile.Profile) {
	t.Helper()
	if len(p.Sample) == 0 || len(p.SampleType) != 1 || p.SampleType[0].Type != "samples" {
		t.Errorf("%d samples of %v", len(p.Sample), p.SampleType)
	}
	for _, m := range p.Mapping {
		if m.File != "" {
			t.Errorf("mapping %s", m.File)
		}
	}
	for _, f := range p.Function {
		if f.Filename != "" {
			t.Fatalf("%s in %s", f.Name, f.Filename)
		}
	}
}
