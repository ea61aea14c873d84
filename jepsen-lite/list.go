package main

import (
	"context"
	"fmt"
	"io"

	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/flags"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/local"
	"github.com/quorate/quorate/jepsen-lite/sim"
)

// table is one section of the output of `list`. docs/internals/jepsen-lite.md contains the same tables.
type table struct {
	title string // heading in the output of `list`
	head  [2]string
	rows  [][2]string
}

func listTables() []table {
	faults := table{title: "Faults", head: [2]string{"Fault", "Effect"}}
	for _, f := range local.Faults {
		faults.rows = append(faults.rows, [2]string{f.Name, f.Text})
	}
	simulated := table{title: "Faults in virtual time", head: faults.head}
	for _, f := range sim.Faults {
		simulated.rows = append(simulated.rows, [2]string{f.Name, f.Text})
	}
	features := table{title: "Features", head: [2]string{"Feature", "Workload"}}
	for _, f := range feature.All {
		features.rows = append(features.rows, [2]string{f.Name, f.Text})
	}
	checks := table{title: "Checks", head: [2]string{"Check", "Guarantee"}}
	for _, c := range check.Checks {
		checks.rows = append(checks.rows, [2]string{c.Name, c.Text})
	}
	bugs := table{title: "Planted bugs", head: [2]string{"Planted bug", "Defect"}}
	for _, b := range planted.Texts {
		bugs.rows = append(bugs.rows, [2]string{string(b.Bug), b.Text})
	}
	return []table{faults, simulated, features, checks, bugs}
}

func listCommand(_ context.Context, args []string, stdout, stderr io.Writer) int {
	if code, ok := flags.New("list").Read(args, stdout, stderr); !ok {
		return code
	}
	for i, t := range listTables() {
		if i > 0 {
			fmt.Fprintln(stdout)
		}
		fmt.Fprintln(stdout, t.title)
		for _, r := range t.rows {
			fmt.Fprintf(stdout, "  %-18s %s\n", r[0], r[1])
		}
	}
	return 0
}
