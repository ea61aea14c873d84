package main

import (
	"fmt"
	"io"
	"text/tabwriter"
)

// A score is the result of one package's sample.
type score struct {
	pkg       string
	possible  int // mutants from which the sample was drawn
	caught    int
	survivors []string // the place and the marked line of each
}

func (s *score) tested() int { return s.caught + len(s.survivors) }

// writeSummary lists the survivors, and the figures of each tested package and of all together.
func writeSummary(out io.Writer, seed uint64, scores []score) error {
	all := score{pkg: "all"}
	for _, s := range scores {
		all.possible += s.possible
		all.caught += s.caught
		all.survivors = append(all.survivors, s.survivors...)
	}
	if all.tested() == 0 {
		return fmt.Errorf("nothing was tested: the selected files have %d mutants, and none that compiles", all.possible)
	}
	fmt.Fprintf(out, "\nSurvivors with seed %d: %d\n", seed, len(all.survivors))
	for _, line := range all.survivors {
		fmt.Fprintln(out, line)
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "\nPACKAGE\tMUTANTS\tTESTED\tCAUGHT\n")
	for _, s := range append(scores, all) {
		if s.tested() == 0 {
			continue
		}
		fmt.Fprintf(table, "%s\t%d\t%d\t%d (%d%%)\n", s.pkg, s.possible, s.tested(), s.caught, 100*s.caught/s.tested())
	}
	return table.Flush()
}
