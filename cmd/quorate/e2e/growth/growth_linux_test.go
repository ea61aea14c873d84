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

	"github.com/quorate/quorate/internal/testutil/testenv"
)

var selected = flag.String("growth.only", "", "regular expression that selects the operations")

const (
	// maxGrowth limits the factor by which a cost grows with ten times the size.
	maxGrowth = 12
	// cpuTolerance allows for garbage collections and periodic work, which only some measurements include.
	cpuTolerance = 1.25
	minCPU       = 20 * time.Millisecond // shorter times count as this
)

func TestCheckGrowthOfAUsualCluster(t *testing.T) {
	days := testenv.IfShort(1, 7)
	compareSizes(t, allOperations(),
		size{name: "usual", teams: 10, sitesPerTeam: 10, days: days},
		size{name: "more-teams", teams: 100, sitesPerTeam: 10, days: days},
		size{name: "more-history", teams: 10, sitesPerTeam: 10, days: 10 * days})
}

func TestCheckGrowthOfOneBalancer(t *testing.T) {
	compareSizes(t, slices.Concat([]operation{{"status", "Standalone"}, {"GET /", "lb1"}}, changes),
		size{name: "400-sites", teams: 1, sitesPerTeam: 400, isMultiTenant: true},
		size{name: "4000-sites", teams: 1, sitesPerTeam: 4000, isMultiTenant: true})
}

// compareSizes prints the cost of each operation in each size, and compares the later sizes with the first.
func compareSizes(t *testing.T, operations []operation, sizes ...size) {
	isSelected := regexp.MustCompile(*selected).MatchString
	operations = slices.DeleteFunc(slices.Clone(operations), func(op operation) bool { return !isSelected(op.text) })
	var names []string
	costs := map[operation][]cost{}
	for _, s := range sizes {
		t.Run(s.name, func(t *testing.T) {
			c := startCluster(t, s)
			names = append(names, s.name)
			for _, op := range operations {
				costs[op] = append(costs[op], c.measure(op))
			}
		})
	}
	t.Logf("figure: | CPU seconds, MiB | %s |", strings.Join(names, " | "))
	for _, op := range operations {
		var cells []string
		for i, used := range costs[op] {
			cells = append(cells, fmt.Sprintf("%.2f, %d", used.cpu.Seconds(), used.peakMiB))
			if growsTooMuch(costs[op][0], used) {
				t.Errorf("%s grows faster than the size in %s", op.text, names[i])
			}
		}
		t.Logf("figure: | `%s` | %s |", op.text, strings.Join(cells, " | "))
	}
}

func growsTooMuch(small, large cost) bool {
	cpuLimit := maxGrowth * cpuTolerance * max(small.cpu, minCPU).Seconds()
	return large.cpu.Seconds() > cpuLimit || large.peakMiB > maxGrowth*small.peakMiB
}
