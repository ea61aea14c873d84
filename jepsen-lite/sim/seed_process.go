package sim

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/report"
)

// oneSeed is the hidden subcommand of `sim` that runs one seed in a child process.
const oneSeed = "one-seed"

// progressLine is one line of the child process's output. The child prints one line per virtual
// second, and a final line with the result.
type progressLine struct {
	At     time.Duration `json:"at,omitempty"`
	Over   bool          `json:"over,omitempty"` // the simulation has ended, and the checkers are running
	Result *result       `json:"result,omitempty"`
}

// result is the outcome of one seed.
type result struct {
	Seed     uint64
	Verdicts []check.Verdict
	Virtual  time.Duration        // elapsed virtual time
	Count    map[history.Kind]int // number of operations by kind
	Faults   map[string]int       // number of faults that took effect, by name

	dir, page string // paths of the results and the HTML report, if they were kept
}

// runSeed runs a seed in a single-threaded child process. It copies the results out of the scratch
// directory if the seed did not pass or is the only seed.
func (o *options) runSeed(ctx context.Context, seed uint64, scratch string) *result {
	r := &result{Seed: seed}
	defer os.RemoveAll(scratch)
	if err := os.Mkdir(scratch, 0o755); err != nil {
		return r.addRunFailure(check.Inconclusive, err)
	}
	output := filepath.Join(scratch, "output.txt") // output of the replicas and the Go runtime
	if err := o.runChild(ctx, r, scratch, output); err != nil {
		r.addRunFailure(check.Inconclusive, err)
		if complaint := firstPanicLine(output); complaint != "" {
			r.addRunFailure(check.Violated, errors.New(complaint))
		}
	}
	if ctx.Err() != nil {
		return r // the results of an interrupted seed are meaningless
	}
	if check.Worst(r.Verdicts) != check.Held || o.seeds == 1 {
		r.dir = filepath.Join(o.dir, fmt.Sprint(seed))
		if err := os.CopyFS(r.dir, os.DirFS(scratch)); err != nil {
			return r.addRunFailure(check.Inconclusive, err)
		}
		r.writeReport()
	}
	return r
}

// writeReport writes the HTML report, unless the results are incomplete.
func (r *result) writeReport() {
	if recorded, err := check.Load(r.dir); err == nil {
		r.page, _ = report.Of(recorded, r.Verdicts).Write(r.dir)
	}
}

// addRunFailure adds a verdict for a failure of the run itself, and returns r.
func (r *result) addRunFailure(how check.Result, err error) *result {
	r.Verdicts = append(r.Verdicts, check.Verdict{Check: "run", Result: how, Looked: "the run itself", Findings: []string{err.Error()}})
	return r
}

// runChild starts the child process, monitors its progress and stores its result in r.
func (o *options) runChild(ctx context.Context, r *result, dir, output string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	out, err := os.Create(output)
	if err != nil {
		return err
	}
	defer out.Close()
	cmd := exec.CommandContext(ctx, self, "sim", oneSeed,
		"--seed", fmt.Sprint(r.Seed), "--for", o.length.String(), "--faults", o.faults, "--features", o.features, "--dir", dir, "--repeat", o.repeatCommand(r.Seed))
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=400", "GOTRACEBACK=all")
	cmd.SysProcAttr = childproc.Attributes()
	cmd.Stderr = out
	lines, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	var last time.Duration
	dog, whole := startWatchdog(cmd.Process), false
	for scan := bufio.NewReader(lines); ; {
		text, err := scan.ReadBytes('\n')
		if err != nil {
			break
		}
		var l progressLine
		if json.Unmarshal(text, &l) != nil {
			out.Write(text)
			continue
		}
		if l.Over {
			dog.recordProgress(checkTimeout)
		} else {
			dog.recordProgress(stuckAfter)
		}
		last = max(last, l.At)
		if l.Result != nil {
			*r, whole = *l.Result, true
		}
	}
	dog.timer.Stop()
	err = cmd.Wait()
	switch {
	case dog.stuck.Load():
		return fmt.Errorf("no progress for %s after %s of virtual time; output.txt has the stacks", stuckAfter, last)
	case err != nil:
		return fmt.Errorf("after %s of virtual time: %w", last, err)
	case !whole:
		return fmt.Errorf("after %s of virtual time: %w", last, io.ErrUnexpectedEOF)
	}
	return nil
}

// firstPanicLine returns the first line of a panic in the given output file, or "" if there is
// none.
func firstPanicLine(output string) string {
	text, err := os.ReadFile(output)
	if err != nil {
		return ""
	}
	for l := range strings.Lines(string(text)) {
		if strings.HasPrefix(l, "panic: ") || strings.HasPrefix(l, "fatal error: ") {
			return strings.TrimSpace(l)
		}
	}
	return ""
}
