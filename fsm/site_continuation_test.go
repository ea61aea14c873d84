package fsm

import (
	"cmp"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// continueVHostsPlainly is the definition of continueVHosts. It searches all predecessors for each virtual host.
func continueVHostsPlainly(n, previous *Node) {
	isTaken := make([]bool, len(previous.VHosts))
	continuesOnlyVHost := len(previous.VHosts) == 1 && (len(n.VHosts) == 1 || previous.registered == nil)
	lastID := 0
	for _, old := range previous.VHosts {
		lastID = max(lastID, old.ID)
	}
	for i := range n.VHosts {
		v := &n.VHosts[i]
		for at, old := range previous.VHosts {
			matches := shareAlias(old.Aliases, v.Aliases) && old.sharesPathWith(*v)
			if v.ID == 0 && !isTaken[at] && (continuesOnlyVHost || matches) {
				isTaken[at] = true
				v.continueFrom(&old)
			}
		}
		if v.ID == 0 {
			lastID++
			v.ID = lastID
		}
	}
	slices.SortFunc(n.VHosts, func(a, b VHost) int { return cmp.Compare(a.ID, b.ID) })
}

func drawVHosts(t *rapid.T) []VHost {
	some := func(names ...string) []string {
		return slices.Sorted(slices.Values(rapid.SliceOfNDistinct(rapid.SampledFrom(names), 1, 2, rapid.ID).Draw(t, "names")))
	}
	vhosts := make([]VHost, rapid.IntRange(0, 6).Draw(t, "vhosts"))
	for i := range vhosts {
		vhosts[i].Aliases = some("a", "b", "c", "d")
		for _, path := range some("/", "/x", "/y") {
			vhosts[i].Contexts = append(vhosts[i].Contexts, Context{Path: Path(path), Status: 1})
		}
	}
	return vhosts
}

func TestVHostsContinueTheirFirstUntakenPredecessor(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		previous := &Node{VHosts: drawVHosts(t)}
		if rapid.Bool().Draw(t, "had sites") {
			previous.registered = new(registration)
		}
		for i := range previous.VHosts {
			previous.VHosts[i].ID = 2*i + 1
			previous.VHosts[i].Contexts[0].Ramp = Ramp{End: int64(i + 1)}
		}
		got := &Node{VHosts: drawVHosts(t)}
		want := got.clone()
		got = got.clone()
		got.continueVHosts(previous)
		continueVHostsPlainly(want, previous)
		if !reflect.DeepEqual(got.VHosts, want.VHosts) {
			t.Errorf("got %+v, want %+v", got.VHosts, want.VHosts)
		}
	})
}
