package proxy

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

func TestDemandIsRecordedOnlyForRememberedHosts(t *testing.T) {
	state := fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, fsm.RememberHosts("*.a.example", "b.example", "node7")})
	table, start := TableOf(state), time.Now()
	p := new(Proxy)
	p.refusedHosts.note(table, "unknown.example", start)
	p.refusedHosts.note(table, "Node7:8080", start)
	p.refusedHosts.note(table, "www.a.example", start.Add(time.Minute))
	if got := slices.Sorted(slices.Values(p.RefusedHosts())); !slices.Equal(got, []string{"*.a.example", "node7"}) {
		t.Errorf("the refused hosts are %q", got)
	}
	p.refusedHosts.sweep(start.Add(demandPeriod))
	if got := p.RefusedHosts(); !slices.Equal(got, []string{"*.a.example"}) {
		t.Errorf("after the period, the refused hosts are %q", got)
	}
}
