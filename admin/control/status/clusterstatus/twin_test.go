package clusterstatus

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestOnlyAReliableWorkerWithTheSameNamesIsATwin(t *testing.T) {
	git := modelSite{"git", []string{"git.example"}}
	for name, x := range map[string]struct {
		second    modelSite
		isCrashed bool
		others    []string
		want      bool
	}{
		"equal":        {second: git, want: true},
		"crashed":      {second: git, isCrashed: true},
		"also drained": {second: git, others: []string{string(git.worker(2))}},
		"another name": {second: modelSite{"git", []string{"code.example"}}},
	} {
		c := &modelCluster{t: t}
		c.reset()
		git.start(c, 0)
		x.second.start(c, 2) // in the same domain
		if x.isCrashed {
			c.crashed[git.worker(2)] = true
		}
		in := c.input()
		if got := in.HasTwin(git.worker(0), x.others...); got != x.want {
			t.Errorf("%s: %t", name, got)
		}
		if !x.want {
			continue
		}
		var impact string
		comparison := testing.AllocsPerRun(1, func() { impact = c.impactOf(fsm.Command{Op: fsm.OpHold, Route: git.worker(0)}) })
		preview := testing.AllocsPerRun(1, func() { in.UnservedWithout(git.worker(0), "", "") })
		if impact != "" || preview > comparison/4 {
			t.Errorf("the impact is %q, and the preview needs %.0f allocations instead of %.0f", impact, preview, comparison)
		}
	}
}
