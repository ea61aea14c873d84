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

	"github.com/quorate/quorate/internal/base/childproc"
	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/report"
)

// oneSeed is the word after `sim` that makes a process the child that runs one seed.
const oneSeed = "one-seed"

// line is what the process of a seed prints: one for each virtual second, and the result at the end.
type line struct {
	At     time.Duration `json:"at,omitempty"`
	Over   bool          `json:"over,omitempty"` // the simulation; now it is judged
	Result *result       `json:"result,omitempty"`
}

// result is how one seed ended.
type result struct {
	Seed     uint64
	Verdicts []check.Verdict
	Virtual  time.Duration        // time that passed in the simulation
	Count    map[history.Kind]int // of operations
	Faults   map[string]int       // that had an effect, by name

	dir, page string // of the record, and of its report, if they were kept
}

// runSeed runs a seed in a process with one thread. It moves the record out of scratch if it is
// worth a look.
func (o *options) runSeed(ctx context.Context, seed uint64, scratch string) *result {
	r := &result{Seed: seed}
	defer os.RemoveAll(scratch)
	if err := os.Mkdir(scratch, 0o755); err != nil {
		return r.failed(check.Inconclusive, err)
	}
	output := filepath.Join(scratch, "output.txt") // what replicas and the Go runtime say
	if err := o.follow(ctx, r, scratch, output); err != nil {
		r.failed(check.Inconclusive, err)
		if complaint := panicked(output); complaint != "" {
			r.failed(check.Violated, errors.New(complaint))
		}
	}
	if ctx.Err() != nil {
		return r // it was interrupted, so its record says nothing
	}
	if check.Worst(r.Verdicts) != check.Held || o.seeds == 1 {
		r.dir = filepath.Join(o.dir, fmt.Sprint(seed))
		if err := os.CopyFS(r.dir, os.DirFS(scratch)); err != nil {
			return r.failed(check.Inconclusive, err)
		}
		r.report()
	}
	return r
}

// report writes the page about the run. Without a whole record there is none.
func (r *result) report() {
	if recorded, err := check.Load(r.dir); err == nil {
		r.page, _ = report.Of(recorded, r.Verdicts).Write(r.dir)
	}
}

// failed adds a verdict of the run itself.
func (r *result) failed(how check.Result, err error) *result {
	r.Verdicts = append(r.Verdicts, check.Verdict{Check: "run", Result: how, Looked: "the run itself", Findings: []string{err.Error()}})
	return r
}

// follow starts the process, and takes its result.
func (o *options) follow(ctx context.Context, r *result, dir, output string) error {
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
		"--seed", fmt.Sprint(r.Seed), "--for", o.length.String(), "--faults", o.faults, "--dir", dir, "--repeat", o.repeat(r.Seed))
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
	dog, whole := watch(cmd.Process), false
	for scan := bufio.NewReader(lines); ; {
		text, err := scan.ReadBytes('\n')
		if err != nil {
			break
		}
		var l line
		if json.Unmarshal(text, &l) != nil {
			out.Write(text)
			continue
		}
		if l.Over {
			dog.progress(judgedIn)
		} else {
			dog.progress(stuckAfter)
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

// panicked returns the first line of a panic, "" if there was none.
func panicked(output string) string {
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
