package whatif

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestHostsOfAddedMovedAndRemovedSitesHaveChanged(t *testing.T) {
	site := func(host, balancer string) fsm.Site {
		return fsm.Site{Hosts: []string{host}, Path: "/", Balancer: balancer}
	}
	before := []fsm.Site{site("kept.example", "a"), site("moved.example", "a"), site("removed.example", "a")}
	after := []fsm.Site{site("kept.example", "a"), site("moved.example", "b"), site("added.example", "a")}
	if got, want := changedHosts(before, after), []string{"added.example", "moved.example", "removed.example"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
