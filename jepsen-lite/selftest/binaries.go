package selftest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/jepsen-lite/check"
)

// binaryDir is a directory that contains the quorate and jepsen-lite binaries.
type binaryDir string

func buildBinaries(ctx context.Context, dir string, flags ...string) (binaryDir, error) {
	const module = "github.com/quorate/quorate/"
	args := append([]string{"build", "-o", dir + "/"}, append(flags, module+"cmd/quorate", module+"jepsen-lite")...)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	if out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build: %w\n%s", err, out)
	}
	return binaryDir(dir), nil
}

// trial is the result of running some seeds of a scenario.
type trial struct {
	result check.Result
	seed   map[string]uint64 // the lowest seed that violated each check, by check name
}

// runTrial runs seeds of a scenario with the given bug, or with none if bug is empty. It leaves
// their results in dir.
func (p binaryDir) runTrial(ctx context.Context, s *scenario, bug planted.Bug, first uint64, seeds int, dir string) (trial, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return trial{}, err
	}
	args := append(s.command, "--seed", strconv.FormatUint(first, 10), "--dir", dir)
	if s.isSimulated() {
		args = append(args, "--seeds", strconv.Itoa(seeds))
	} else {
		args = append(args, "--program", filepath.Join(string(p), "quorate"))
	}
	// A cluster that cannot recover may keep jepsen-lite waiting, so limit the run. By the time the
	// timeout expires, the history is long enough for a verdict.
	limited, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	cmd := exec.CommandContext(limited, filepath.Join(string(p), "jepsen-lite"), args...)
	cmd.Env = append(os.Environ(), planted.Variable+"="+string(bug))
	cmd.SysProcAttr = childproc.Attributes()
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // on SIGTERM, jepsen-lite stops its replicas and runs the checks
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &said, &said
	err := cmd.Run()
	if ctx.Err() != nil || cmd.ProcessState == nil {
		return trial{}, errors.Join(ctx.Err(), err)
	}
	t := trial{seed: map[string]uint64{}}
	switch code := cmd.ProcessState.ExitCode(); code {
	case 0:
		t.result = check.Held
		return t, nil
	case 1:
		t.result = check.Violated
	case 2:
		t.result = check.Inconclusive
	default:
		return t, fmt.Errorf("%s: exit code %d\n%s", cmd, code, said.Bytes())
	}
	records, err := t.checkResults(dir)
	if records == 0 && limited.Err() != nil {
		return t, nil // an interrupted simulation leaves no results
	}
	if err == nil && records == 0 {
		err = fmt.Errorf("%s: no results were written\n%s", cmd, said.Bytes())
	}
	return t, err
}

// checkResults runs the checkers on every results directory under dir, and returns the number of
// directories.
func (t *trial) checkResults(dir string) (records int, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.Name() != "run.json" {
			return err
		}
		records++
		r, err := check.Load(filepath.Dir(path))
		if err != nil {
			return nil // skip this seed: a bug can make the archives unreadable, and another seed will expose it
		}
		for _, v := range check.All(r) {
			if old, ok := t.seed[v.Check]; v.Result == check.Violated && (!ok || r.About.Seed < old) {
				t.seed[v.Check] = r.About.Seed
			}
		}
		return nil
	})
	return records, err
}
