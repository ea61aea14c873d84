//go:build check

package growth

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

var selected = flag.String("growth.only", "", "regular expression that selects the operations")

const (
	// maxGrowth limits the factor by which a cost grows with ten times the size.
	maxGrowth = 12
	maxRounds = 5
	minCPU    = 20 * time.Millisecond // shorter times count as this
)

func TestCheckGrowthOfTheHistory(t *testing.T) {
	days := testenv.IfShort(1, 7)
	compareSizes(t, allOperations(),
		size{name: "usual", teams: 10, sitesPerTeam: 10, days: days},
		size{name: "more-history", teams: 10, sitesPerTeam: 10, days: 10 * days})
}

// One day of history suffices here. Writing and reading a week of 1,000 sites takes three minutes.
func TestCheckGrowthOfTheTeams(t *testing.T) {
	compareSizes(t, allOperations(),
		size{name: "10-teams", teams: 10, sitesPerTeam: 10, days: 1},
		size{name: "100-teams", teams: 100, sitesPerTeam: 10, days: 1})
}

func TestCheckGrowthOfOneBalancer(t *testing.T) {
	compareSizes(t, slices.Concat([]operation{{"status", "Standalone"}, {"GET /", "lb1"}}, changes),
		size{name: "400-sites", teams: 1, sitesPerTeam: 400, isMultiTenant: true},
		size{name: "4000-sites", teams: 1, sitesPerTeam: 4000, isMultiTenant: true})
}

// compareSizes prints the cost of each operation in each size, and compares the later sizes with the first.
func compareSizes(t *testing.T, operations []operation, sizes ...size) {
	isSelected := regexp.MustCompile(*selected).MatchString
	var names []string
	var clusters []*cluster
	for _, s := range sizes {
		names = append(names, s.name)
		clusters = append(clusters, newCluster(t, s))
	}
	t.Logf("figure: | CPU seconds, MiB | %s |", strings.Join(names, " | "))
	for _, op := range operations {
		if !isSelected(op.text) {
			continue
		}
		costs := meanCosts(op, clusters)
		var cells []string
		for i, used := range costs {
			cells = append(cells, fmt.Sprintf("%.2f, %d", used.cpu.Seconds(), used.peakMiB))
			if growsTooMuch(costs[0], used) {
				t.Errorf("%s grows faster than the size in %s", op.text, names[i])
			}
		}
		t.Logf("figure: | `%s` | %s |", op.text, strings.Join(cells, " | "))
	}
}

// meanCosts returns the mean CPU time and the highest peak of an operation in each cluster.
//
// On a shared host, the CPU time of the same work varies by half from one minute to the next. Each round
// therefore measures the clusters directly after each other, and an excess leads to another round.
func meanCosts(op operation, clusters []*cluster) []cost {
	costs := make([]cost, len(clusters))
	for round := time.Duration(1); ; round++ {
		for i, c := range clusters {
			if slices.Contains(changes, op) {
				c.returnToStateBefore(op)
			}
			used := c.measure(op)
			costs[i].cpu += (used.cpu - costs[i].cpu) / round
			costs[i].peakMiB = max(costs[i].peakMiB, used.peakMiB)
		}
		hasExcess := slices.ContainsFunc(costs, func(used cost) bool { return growsTooMuch(costs[0], used) })
		if !hasExcess || round == maxRounds {
			return costs
		}
	}
}

func growsTooMuch(small, large cost) bool {
	return large.cpu > maxGrowth*max(small.cpu, minCPU) || large.peakMiB > maxGrowth*small.peakMiB
}
