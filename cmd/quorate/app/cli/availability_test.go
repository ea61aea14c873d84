package cli

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/worker/eligibility"
)

var obstacleNames = strings.Fields("down stopped disabled held drained withheld unreachable denies_all silent unchecked fails_check check_ignored ejected slow standby avoided lagging")

// obstacleSets returns no obstacle, each obstacle, and each pair that can occur.
func obstacleSets() [][]string {
	healthStates := []string{"unchecked", "fails_check", "check_ignored", "ejected"}
	sets := [][]string{nil}
	for i, first := range obstacleNames {
		sets = append(sets, []string{first})
		for _, second := range obstacleNames[i+1:] {
			if !slices.Contains(healthStates, first) || !slices.Contains(healthStates, second) {
				sets = append(sets, []string{first, second})
			}
		}
	}
	return sets
}

func parseObstacles(t *testing.T, names []string) (o eligibility.Obstacles) {
	data, _ := json.Marshal(names)
	if err := json.Unmarshal(data, &o); err != nil {
		t.Fatal(err)
	}
	return o
}

// answersOfTheManual returns what "When a worker is available" in docs/health-checks.md predicts for the
// obstacles on the replica that is asked, and on its peer.
func answersOfTheManual(here, there eligibility.Obstacles) map[string]bool {
	here |= there & eligibility.Replicated
	some := here | there&^eligibility.Unchecked
	all := here&there | some&(eligibility.Replicated|eligibility.Ejected)
	for _, o := range []eligibility.Obstacles{here, there} {
		all |= (o & eligibility.DeniesAll).If(!o.Has(eligibility.Unreachable))
	}
	return map[string]bool{
		"routing":     (here &^ eligibility.DeniesAll).CanReplace() && !here.Has(eligibility.Slow|eligibility.Standby),
		"why":         here == 0,
		"metric":      here.IsAvailable(),
		"workers":     all.IsAvailable(),
		"contexts":    all.IsAvailable(),
		"console":     all.IsAvailable(),
		"min_workers": all.IsAvailable(),
		"keep":        some.CanReplace(),
		"preview":     some.CanReplace(),
		"impact":      some.CanReplace(),
		"release":     (here | there).CanReplace() && (here | there).Works(),
	}
}

func TestEverythingAgreesWithTheTableOfObstacles(t *testing.T) {
	t.Parallel()
	// Workers that stand in for each other are left out together, so TestReleaseNoticesAWorkerOutsideItsSite covers that.
	// Only TCP workers are barred, which TestStatusOfDatabasesWithRoles covers.
	if all, _ := json.Marshal(^(parseObstacles(t, obstacleNames) | eligibility.LeftOut | eligibility.Barred)); string(all) != "[]" {
		t.Fatalf("the test lacks %s", all)
	}
	m := startAvailabilityModel(t)
	for _, set := range obstacleSets() {
		state := stateWithObstacles(t, set)
		for _, seen := range [][2][]string{{set, set}, {set, nil}, {nil, set}} {
			want := answersOfTheManual(parseObstacles(t, seen[0]), parseObstacles(t, seen[1]))
			for asked, got := range m.ask(state, seen[0], seen[1]) {
				if got != want[asked] {
					t.Errorf("%v here and %v on the peer: %s says %t", seen[0], seen[1], asked, got)
				}
			}
			if status, text := m.call("POST", "/api/v1/workers/b/drain", `{"keep": 1}`); status != http.StatusOK {
				t.Errorf("%v: the worker itself cannot be drained: %s", seen, text)
			}
		}
	}
}
