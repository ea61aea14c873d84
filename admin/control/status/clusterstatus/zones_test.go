package clusterstatus

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/connectivity"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

func withZones(s *fsm.Settings) { s.Zones = []fsm.Zone{{Name: "a"}, {Name: "b"}, {Name: "c"}} }

var zonedShop = shop.settings(withZones)

// workerIn adds a worker that names its zone.
func (s scenario) workerIn(zone string, name fsm.JVMRoute, aliases string, paths ...fsm.Path) scenario {
	next := s.worker(name, "blue", aliases, paths...)
	next[len(s)].Config.Zone = zone
	return next
}

// withMembers replaces the members with lb1, lb2 and so on. Each word is a member's zone, in upper case
// for a voter. The zone X stands for none, and "!" marks a member that is down.
func withMembers(text string) func(*Input) {
	return func(in *Input) {
		in.Members, in.Raft.Wanted = nil, 0
		for i, word := range strings.Fields(text) {
			name, zone := fmt.Sprint("lb", i+1), strings.ToLower(word[:1])
			m := raftnode.Member{ID: name, Name: name, Self: i == 0, Voter: word[:1] != zone, Zone: strings.Trim(zone, "x"), Reachable: len(word) == 1}
			if m.Voter {
				in.Raft.Wanted++
			}
			in.Members = append(in.Members, m)
		}
	}
}

// withCut makes the members report their links, of which only the one between a and b is down.
func withCut(a, b string) func(*Input) {
	return func(in *Input) {
		for i := range in.Members {
			from := &in.Members[i]
			for _, to := range in.Members {
				isCut := (from.ID == a && to.ID == b) || (from.ID == b && to.ID == a)
				if to.ID != from.ID {
					from.Report.Links = append(from.Report.Links, connectivity.Link{To: to.ID, Up: !isCut, Age: 60_000})
				}
			}
		}
	}
}

func TestZoneSummary(t *testing.T) {
	const anyZone = "Any one zone can fail without losing the quorum."
	diskFull := func(in *Input) { in.RaftProblems = []raftnode.Problem{{Code: problem.DiskFull, Replica: "lb2"}} }
	for _, c := range []struct {
		members string
		change  func(*Input)
		want    string
		spread  string // the detail of voters_not_spread
	}{
		{"A B C a b c", nil, anyZone, ""},
		{"A A B B C", nil, anyZone, ""},
		{"A B C c!", nil, anyZone, ""},
		{"A A B b", nil, "Losing a loses the quorum.", ""},
		{"A A B c", nil, "Losing a loses the quorum.", "a has 2 of 3 voters, although lb4 in c could vote"},
		{"A A B c! x", nil, "Losing a loses the quorum.", ""},
		{"A b", nil, "Losing a loses the quorum.", ""},
		{"A b c", nil, "Losing a loses the quorum.", "the replicas are in 3 zones, but shared.voters is 1"},
		{"A B C! c", nil, "Losing a or b loses the quorum.", ""},
		{"A A! B B C", nil, "Losing b loses the quorum.", ""},
		{"A B! C!", nil, "The reachable voters are not a quorum.", ""},
		{"A B C", diskFull, "Losing a or c loses the quorum.", ""},
		{"A B C", withCut("lb2", "lb3"), "Losing a loses the quorum.", ""},
		{"A B C!", withCut("lb1", "lb3"), "Losing b loses the quorum.", ""}, // lb2 reaches lb3
		{"A B X", nil, "Losing a or b may lose the quorum, because no zone is known for lb3.", ""},
		{"X X X", nil, "Losing a, b or c may lose the quorum, because no zone is known for lb1, lb2, lb3.", ""},
	} {
		in := inputOf(zonedShop.state(t))
		withMembers(c.members)(in)
		if c.change != nil {
			c.change(in)
		}
		s, spread := Build(in), ""
		for _, p := range s.Problems {
			if p.Code == problem.VotersNotSpread {
				spread = p.Detail
			}
		}
		if s.Zones.Summary != c.want || spread != c.spread {
			t.Errorf("%s: got %q and %q, want %q and %q", c.members, s.Zones.Summary, spread, c.want, c.spread)
		}
		if c.change == nil && !s.Cluster.Healthy {
			t.Errorf("%s: the zones make the cluster unhealthy", c.members)
		}
	}
}

func TestZoneRows(t *testing.T) {
	in := inputOf(scenario{}.settings(withZones).workerIn("a", "w1", "localhost", "/").workerIn("a", "w2", "localhost", "/").down("w2").state(t))
	withMembers("A a! B! B x")(in)
	var got []string
	for _, z := range Build(in).Zones.List {
		got = append(got, fmt.Sprintf("%s %d/%d %v", z.Name, z.Available, z.Workers, *z.Replicas))
	}
	want := []string{"a 1/2 {2 1 1 1 lost}", "b 0/0 {2 1 2 1 lost}", "c 0/0 {0 0 0 0 kept}", " 0/0 {1 1 0 0 }"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSingleZoneApplications(t *testing.T) {
	in := inputOf(scenario{}.settings(withZones).
		workerIn("a", "w1", "git.example", "/", "/both", "/held", "/sick", "/down", "/anywhere").
		workerIn("b", "w2", "git.example", "/both", "/held", "/sick").operator(fsm.OpDrain, "w2", "/held").
		workerIn("b", "w3", "sso.example", "/").
		workerIn("c", "w4", "git.example", "/down", "/gone").down("w4").
		workerIn("", "w5", "git.example", "/anywhere").state(t))
	in.Members[0].Report.Unhealthy = []raftnode.Unhealthy{{Route: "w2", VHost: 1, Context: "/sick", State: route.HealthUnhealthy}}
	in.Members[1].Report.Unhealthy = in.Members[0].Report.Unhealthy
	want := []string{"Available only in a: git.example/, git.example/down, git.example/held, git.example/sick.", "Available only in b: sso.example/."}
	if got := Build(in).Zones.SingleZoneNotes(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSingleZoneApplicationsAreCapped(t *testing.T) {
	s := scenario{}.settings(withZones)
	for i := range 21 {
		var paths []fsm.Path
		for k := range 50 {
			paths = append(paths, fsm.Path(fmt.Sprintf("/%02d-%02d", i, k)))
		}
		s = s.workerIn("a", fsm.JVMRoute(fmt.Sprint("w", i)), "localhost", paths...)
	}
	want := []string{"Available only in a: /00-00, /00-01, /00-02, /00-03, /00-04 and 995 more.", "Also available in only one zone: 50 further applications."}
	if got := Build(inputOf(s.state(t))).Zones.SingleZoneNotes(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStatusWithoutZonesIgnoresNamedZones(t *testing.T) {
	in := inputOf(shop.state(t))
	in.Members[1].Report.Zone = "a"
	if s := Build(in); s.Zones != nil || len(s.Problems) > 0 {
		t.Errorf("%+v", s)
	}
}

func TestZonesBeforeTheReplicaHasJoined(t *testing.T) {
	in := inputOf(zonedShop.state(t))
	in.Members = nil
	z := Build(in).Zones
	if z.Summary != "" || slices.ContainsFunc(z.List, func(row api.Zone) bool { return row.Replicas != nil }) {
		t.Errorf("%+v", z)
	}
}

func TestVotersThatCannotBeSpreadFurtherAreNoProblem(t *testing.T) {
	for members, wanted := range map[string]int{"A B C": 1, "A b c": 3, "A A A B": 4} {
		in := inputOf(zonedShop.state(t))
		withMembers(members)(in)
		in.Raft.Wanted = wanted
		wantEqual(t, members, spreadProblems(analyze(in)), nil)
	}
}

func TestDefinedZoneAndZoneOfAnUnreachableReplicaAreNoProblem(t *testing.T) {
	in := inputOf(zonedShop.state(t))
	in.Members[0].Report.Zone = "a"
	in.Members[1].Report.Zone, in.Members[1].Reachable = "d", false
	wantEqual(t, "problems", undefinedZoneProblems(analyze(in)), nil)
}

func TestZonesNameOnlyVotersAndApplicationsAtRisk(t *testing.T) {
	in := inputOf(scenario{}.settings(withZones).workerIn("a", "w1", "localhost", "/shop").workerIn("a", "w2", "localhost", "/shop").state(t))
	withMembers("A B X x")(in)
	z := Build(in).Zones
	wantEqual(t, "summary", z.Summary, "Losing a or b may lose the quorum, because no zone is known for lb3.")
	wantEqual(t, "applications", z.SingleZone, []api.ZoneApplication{{Context: "/shop", Zone: "a"}})
}

func TestSingleVoterIsNoProblemWithTwoReachableZones(t *testing.T) {
	for _, members := range []string{"A b c!", "A b x"} {
		in := inputOf(zonedShop.state(t))
		withMembers(members)(in)
		wantEqual(t, members, spreadProblems(analyze(in)), nil)
	}
}
