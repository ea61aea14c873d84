package sim

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// startTime is the virtual time at which every simulation starts. A synctest bubble's own start
// time, in the year 2000, is too early: the replicas' certificates would not be valid yet.
var startTime = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// seedMain is the main function of the child process that runs one seed. It prints progress and the
// result for the parent, and exits. It returns only if the arguments are invalid.
func seedMain(args []string, stdout, stderr io.Writer) int {
	var c config
	flags := flag.NewFlagSet(oneSeed, flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.Uint64Var(&c.seed, "seed", 1, "")
	flags.DurationVar(&c.length, "for", 30*time.Second, "")
	flags.StringVar(&c.dir, "dir", "", "")
	flags.StringVar(&c.repeat, "repeat", "", "")
	names := flags.String("faults", "", "")
	features := flags.String("features", "", "")
	if flags.Parse(args) != nil {
		return 2
	}
	var err error
	if c.faults, err = faultsNamed(*names); err == nil {
		c.features, err = selectFeatures(*features, c.seed)
	}
	if err != nil {
		fmt.Fprintln(stderr, err)
		return 2
	}
	lines := json.NewEncoder(stdout)
	c.progress = func(at time.Duration) { lines.Encode(progressLine{At: at}) }
	runAsTest(func(t *testing.T) {
		r := &result{Seed: c.seed}
		var ran error
		synctest.Test(t, func(*testing.T) {
			time.Sleep(time.Until(startTime))
			ran = run(c)
			r.Virtual = time.Since(startTime)
			c.progress(r.Virtual)
			time.Sleep(time.Minute) // any goroutine that is still blocked after this has leaked, which synctest reports
		})
		lines.Encode(progressLine{Over: true})
		r.checkHistory(c.dir)
		if ran != nil {
			r.addRunFailure(check.Inconclusive, ran)
		}
		lines.Encode(progressLine{Result: r})
		os.Exit(0)
	})
	return 2
}

// runAsTest runs f as a test, because synctest requires a *testing.T. It does not return.
func runAsTest(f func(*testing.T)) {
	os.Args = []string{os.Args[0], "-test.timeout=0"}
	testing.Main(func(string, string) (bool, error) { return true, nil }, []testing.InternalTest{{Name: "seed", F: f}}, nil, nil)
}

// checkHistory runs the checkers on the results in dir and stores the verdicts and counts in r.
func (r *result) checkHistory(dir string) {
	recorded, err := check.Load(dir)
	if err != nil {
		r.addRunFailure(check.Inconclusive, fmt.Errorf("record: %w", err))
		return
	}
	r.Verdicts = check.All(recorded)
	r.Count, r.Faults = map[history.Kind]int{}, map[string]int{}
	for _, o := range recorded.Operations {
		r.Count[o.Kind]++
		if o.Kind == history.Fault && o.Outcome == history.OK {
			r.Faults[o.What]++
		}
	}
}
