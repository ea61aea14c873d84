package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/golden"
)

var obstacleNames = strings.Fields("down stopped disabled held drained withheld unreachable denies_all silent unchecked fails_check check_ignored ejected slow standby")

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

func TestWhoCountsOnAWorkerWithObstacles(t *testing.T) {
	t.Parallel()
	m := startAvailabilityModel(t)
	var out strings.Builder
	for _, set := range obstacleSets() {
		state := stateWithObstacles(t, set)
		for i, seen := range [][2][]string{{set, set}, {set, nil}, {nil, set}} {
			got := m.ask(state, seen[0], seen[1])
			maps.DeleteFunc(got, func(_ string, counts bool) bool { return !counts })
			fmt.Fprintln(&out, set, []string{"all", "here", "peer"}[i], slices.Sorted(maps.Keys(got)))
		}
	}
	golden.Equal(t, "availability", out.String())
}
