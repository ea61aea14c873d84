package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/flags"
)

// options holds the flags of `jepsen-lite sim`.
type options struct {
	seeds, jobs int
	first       uint64
	length      time.Duration
	faults      string // comma-separated names; empty for all faults
	features    string // see feature.Select
	dir         string // directory for the results of seeds that did not pass
}

// minDuration is the virtual time that a seed needs to produce enough operations for the checkers.
const minDuration = 20 * time.Second

// Command implements `jepsen-lite sim` and returns the exit code.
func Command(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	if len(args) > 0 && args[0] == oneSeed {
		return seedMain(args[1:], stdout, stderr)
	}
	var o options
	f := flags.New("sim")
	f.IntVar(&o.seeds, "seeds", 200, "number of seeds to run")
	f.Uint64Var(&o.first, "seed", 0, "first seed (default: a new seed)")
	f.DurationVar(&o.length, "for", 30*time.Second, "virtual time per seed, at least 20s")
	f.StringVar(&o.faults, "faults", "", "comma-separated fault `NAMES` to choose from (default: all)")
	f.StringVar(&o.features, "features", "", "comma-separated feature `NAMES`, all or none (default: chosen by each seed)")
	f.IntVar(&o.jobs, "jobs", runtime.NumCPU(), "number of seeds to run in parallel")
	f.StringVar(&o.dir, "dir", "", "new or empty `DIR` for the results of seeds that did not hold (default: a temporary directory)")
	if code, ok := f.Read(args, stdout, stderr); !ok {
		return code
	}
	if o.seeds < 1 || o.jobs < 1 {
		return f.Wrong(stderr, "--seeds and --jobs must be greater than 0")
	}
	if o.length < minDuration {
		return f.Wrong(stderr, "--for %s is too short for a conclusive run: use at least %s", o.length, minDuration)
	}
	if _, err := faultsNamed(o.faults); err != nil {
		return f.Wrong(stderr, "%v", err)
	}
	if _, err := selectFeatures(o.features, o.first); err != nil {
		return f.Wrong(stderr, "%v", err)
	}
	if o.first == 0 {
		o.first = 1 + rand.Uint64N(1e9)
	}
	sum, err := o.run(ctx, stdout)
	if err != nil {
		fmt.Fprintln(stderr, err)
	}
	sum.print(stdout)
	worst := sum.overallResult()
	if err != nil && worst == check.Held {
		worst = check.Inconclusive
	}
	fmt.Fprintln(stdout, worst)
	return worst.ExitCode()
}

// run runs all seeds. It replaces inconclusive seeds with additional ones, up to a tenth of the
// total. If it returns an error, some seeds did not run.
func (o *options) run(ctx context.Context, stdout io.Writer) (*summary, error) {
	sum := &summary{options: o, began: time.Now()}
	var err error
	if o.dir == "" {
		o.dir, err = os.MkdirTemp("", "jepsen-lite-sim-")
	} else if o.dir, err = filepath.Abs(o.dir); err == nil {
		err = os.MkdirAll(o.dir, 0o755)
	}
	if err != nil {
		return sum, err
	}
	defer os.Remove(o.dir)              // succeeds only if the directory is empty
	scratch, remove, err := MemoryDir() // the virtual clock stands still during disk I/O, so avoid a real disk
	if err != nil {
		return sum, err
	}
	defer remove()
	fmt.Fprintf(stdout, "seeds from %d, %s each\n", o.first, o.length)
	for ctx.Err() == nil && sum.missingSeeds() > 0 && sum.verdict[check.Inconclusive] <= o.seeds/10 {
		o.runMissingSeeds(ctx, sum, scratch, stdout)
	}
	if ctx.Err() != nil {
		return sum, errors.New("interrupted")
	}
	return sum, nil
}

// runMissingSeeds runs as many new seeds as are still needed for the requested total.
func (o *options) runMissingSeeds(ctx context.Context, sum *summary, scratch string, stdout io.Writer) {
	n, first := sum.missingSeeds(), o.first+uint64(sum.seedsRun())
	seeds, results := make(chan uint64), make(chan *result)
	var group sync.WaitGroup
	for range min(o.jobs, n) {
		group.Go(func() {
			for seed := range seeds {
				results <- o.runSeed(ctx, seed, filepath.Join(scratch, fmt.Sprint(seed)))
			}
		})
	}
	go func() {
		for i := range n {
			select {
			case seeds <- first + uint64(i):
			case <-ctx.Done():
			}
		}
		close(seeds)
		group.Wait()
		close(results)
	}()
	say := time.NewTicker(progressInterval(stdout))
	defer say.Stop()
	for {
		select {
		case r, more := <-results:
			if !more {
				return
			}
			if ctx.Err() == nil {
				sum.add(r)
			}
		case <-say.C:
			fmt.Fprintln(stdout, sum.progressText())
		}
	}
}

func progressInterval(w io.Writer) time.Duration {
	if textfmt.IsTerminal(w) {
		return 5 * time.Second
	}
	return 30 * time.Second
}
