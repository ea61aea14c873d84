package sim

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// summary aggregates the results of all seeds.
type summary struct {
	options *options
	began   time.Time
	virtual time.Duration
	verdict map[check.Result]int // number of seeds by result
	count   map[history.Kind]int
	faults  map[string]int
	bad     []*result // seeds that found a violation or were inconclusive
	records []*result // seeds that passed and whose results were kept
}

func (s *summary) add(r *result) {
	if s.verdict == nil {
		s.verdict, s.count, s.faults = map[check.Result]int{}, map[history.Kind]int{}, map[string]int{}
	}
	worst := check.Worst(r.Verdicts)
	s.verdict[worst]++
	if worst != check.Held {
		s.bad = append(s.bad, r)
	} else if r.dir != "" {
		s.records = append(s.records, r)
	}
	s.virtual += r.Virtual
	for k, n := range r.Count {
		s.count[k] += n
	}
	for f, n := range r.Faults {
		s.faults[f] += n
	}
}

func (s *summary) overallResult() check.Result {
	switch {
	case s.verdict[check.Violated] > 0:
		return check.Violated
	case s.missingSeeds() > 0:
		return check.Inconclusive
	}
	return check.Held
}

// missingSeeds returns how many more conclusive seeds are needed.
func (s *summary) missingSeeds() int {
	return s.options.seeds - s.verdict[check.Held] - s.verdict[check.Violated]
}

func (s *summary) seedsRun() int {
	return s.verdict[check.Held] + s.verdict[check.Violated] + s.verdict[check.Inconclusive]
}

func (s *summary) progressText() string {
	return fmt.Sprintf("%d of %d seeds: %d held, %d violations, %d inconclusive; %.0f times real time",
		s.seedsRun(), s.options.seeds, s.verdict[check.Held], s.verdict[check.Violated], s.verdict[check.Inconclusive], s.speedup())
}

// speedup returns the ratio of virtual time to real time.
func (s *summary) speedup() float64 { return s.virtual.Seconds() / time.Since(s.began).Seconds() }

func (s *summary) print(w io.Writer) {
	fmt.Fprintln(w, s.progressText())
	fmt.Fprintf(w, "%.0f s of virtual time in %.0f s: %d messages, %d requests, %d faults of %d types\n", s.virtual.Seconds(),
		time.Since(s.began).Seconds(), s.count[history.Message], s.count[history.Request], s.count[history.Fault], len(s.faults))
	var kinds []string
	for _, f := range slices.Sorted(maps.Keys(s.faults)) {
		kinds = append(kinds, fmt.Sprintf("%s %d", f, s.faults[f]))
	}
	if len(kinds) > 0 {
		fmt.Fprintf(w, "faults: %s\n", strings.Join(kinds, ", "))
	}
	slices.SortFunc(s.bad, func(a, b *result) int { return int(int64(a.Seed - b.Seed)) })
	for _, r := range append(s.bad, s.records...) {
		fmt.Fprintf(w, "\nseed %d: %s\n", r.Seed, check.Worst(r.Verdicts))
		const most = 3
		for _, v := range r.Verdicts {
			if v.Result == check.Held || v.Result == check.LeftOut {
				continue
			}
			fmt.Fprintf(w, "  %-12s %s\n", v.Result, v.Check)
			for _, f := range v.Findings[:min(most, len(v.Findings))] {
				fmt.Fprintf(w, "    %s\n", f)
			}
			if more := len(v.Findings) - most; more > 0 {
				fmt.Fprintf(w, "    and %d more\n", more)
			}
		}
		fmt.Fprintf(w, "  results: %s\n", r.dir)
		if r.page != "" {
			fmt.Fprintf(w, "  report: %s\n", r.page)
		}
		fmt.Fprintf(w, "  repeat: %s\n", s.options.repeatCommand(r.Seed))
	}
	fmt.Fprintln(w)
}

// repeatCommand returns the command line that runs a seed again.
func (o *options) repeatCommand(seed uint64) string {
	return textfmt.Command("go", "run", "./jepsen-lite", "sim", "--seeds", "1").Flag("--seed", fmt.Sprint(seed)).
		Flag("--for", o.length.String()).Flag("--faults", o.faults).Flag("--features", o.features).String()
}
