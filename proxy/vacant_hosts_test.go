package proxy

import (
	"slices"
	"strings"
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

// The time of a lookup grows with the square of the number of labels, and a client chooses that number.
func TestDemandIgnoresAHostThatIsLongerThanADomainName(t *testing.T) {
	state := fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, fsm.RememberHosts("*.a.example")})
	table, host := TableOf(state), strings.Repeat("x.", 4000)+"a.example"
	p := new(Proxy)
	if n := testing.AllocsPerRun(1, func() { p.refusedHosts.note(table, host, time.Now()) }); n > 0 || len(p.RefusedHosts()) > 0 {
		t.Errorf("%v allocations; the refused hosts are %q", n, p.RefusedHosts())
	}
}
