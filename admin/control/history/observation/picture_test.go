package observation

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func seeing(events ...api.Event) Conditions { return Conditions{}.After(events) }

func TestFindingCombinesTheReplicas(t *testing.T) {
	early := api.Event{Op: Lost, Route: "w1", Time: second(1)}
	late, flapping := early, early
	late.Time, late.Flapping, flapping.Flapping = second(2), true, true
	both := []string{"lb1", "lb2"}
	for name, c := range map[string]struct {
		lb1, lb2    Conditions
		want        Finding
		isUnanimous bool
	}{
		"agreement":        {seeing(early), seeing(early), Finding{early, both, nil}, true},
		"disagreement":     {seeing(early), nil, Finding{early, both[:1], both[1:]}, false},
		"the first flaps":  {seeing(late), seeing(early), Finding{flapping, both, nil}, false},
		"the second flaps": {seeing(early), seeing(late), Finding{flapping, both, nil}, false},
	} {
		got := Picture{"lb1": c.lb1, "lb2": c.lb2}.Reachability("w1")
		wantEqual(t, name, got, c.want)
		wantEqual(t, name, got.IsUnanimous(), c.isUnanimous)
	}
	wantEqual(t, "unanimous without replicas", new(Finding).IsUnanimous(), false)
}

func TestPictureListsEachLeaderAndCanBeLimitedToAReplica(t *testing.T) {
	p := Picture{
		"lb1": seeing(api.Event{Op: Leader, Peer: "lb1", Detail: "term 4"}, api.Event{Op: Lost, Peer: "lb2", Detail: "refused"}),
		"lb2": seeing(api.Event{Op: Leader, Peer: "lb2"}),
	}
	var got []string
	for _, f := range p.Findings() {
		got = append(got, f.String())
	}
	wantEqual(t, "findings", got, []string{
		"lb1 is the leader (seen by lb1, but not by lb2)",
		"lb2 is the leader (seen by lb2, but not by lb1)",
		"replica lb2 unreachable: refused (seen by lb1)",
	})
	wantEqual(t, "of an observer", p.Of("lb2"), Picture{"lb2": p["lb2"]})
	wantEqual(t, "of another replica", p.Of("lb3"), p)
}

func TestFirstAliasIsEmptyForAllHosts(t *testing.T) {
	for aliases, want := range map[string]string{"": "", "* a": "", "b a": "b"} {
		wantEqual(t, aliases, FirstAlias(strings.Fields(aliases)), want)
	}
}

func TestCompareListsChangedConditionsAndWitnesses(t *testing.T) {
	outlier, ejected := api.Event{Op: Outlier, Route: "w3"}, api.Event{Op: Ejected, Route: "w3"}
	ended, begun := Compare(
		Picture{"lb1": seeing(lost("w1"), lost("w2"), outlier), "lb2": nil},
		Picture{"lb1": seeing(lost("w1"), lost("w2"), ejected), "lb2": seeing(lost("w2"))})
	lb1, lb2 := []string{"lb1"}, []string{"lb2"}
	wantEqual(t, "ended", ended, []Finding{{lost("w2"), lb1, lb2}, {outlier, lb1, lb2}})
	wantEqual(t, "begun", begun, []Finding{{lost("w2"), []string{"lb1", "lb2"}, nil}, {ejected, lb1, lb2}})
}
