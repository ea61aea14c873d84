package admin

import "testing"

func TestUnhealthyWorkerDoesNotReplaceHealthyOne(t *testing.T) {
	failing, outlier := &ContextHealth{State: "failing"}, &ContextHealth{State: "outlier", Available: true}
	worker := func(name string, h *ContextHealth) Worker {
		return Worker{Route: name, Usable: true, Contexts: []Context{{Path: "/shop", Status: "ENABLED", Effective: "ENABLED", Health: h}}}
	}
	for i, x := range []struct {
		drained, other *ContextHealth
		unserved       int
	}{{nil, failing, 1}, {nil, outlier, 0}, {failing, nil, 0}, {failing, failing, 0}} {
		list := Workers{AnyHost: true, Workers: []Worker{worker("a", x.drained), worker("b", x.other)}}
		if got := list.Without("a", "", ""); len(got) != x.unserved {
			t.Errorf("case %d: unserved applications are %q, want %d", i, got, x.unserved)
		}
	}
}
