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

	"github.com/quorate/quorate/internal/base/childproc"
	"github.com/quorate/quorate/internal/base/planted"
	"github.com/quorate/quorate/jepsen-lite/check"
)

// programs is a folder with quorate and jepsen-lite.
type programs string

func build(ctx context.Context, dir string, flags ...string) (programs, error) {
	const module = "github.com/quorate/quorate/"
	args := append([]string{"build", "-o", dir + "/"}, append(flags, module+"cmd/quorate", module+"jepsen-lite")...)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	if out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build: %w\n%s", err, out)
	}
	return programs(dir), nil
}

// trial is what some seeds of a scenario gave.
type trial struct {
	result check.Result
	seed   map[string]uint64 // that violated a check, by the name of the check
}

// try runs seeds of a scenario, with a bug or without one. Their records are then in dir.
func (p programs) try(ctx context.Context, s *scenario, bug planted.Bug, first uint64, seeds int, dir string) (trial, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return trial{}, err
	}
	args := append(s.command, "--seed", strconv.FormatUint(first, 10), "--dir", dir)
	if s.simulated() {
		args = append(args, "--seeds", strconv.Itoa(seeds))
	} else {
		args = append(args, "--program", filepath.Join(string(p), "quorate"))
	}
	// A cluster that cannot recover may keep jepsen-lite waiting. Its record says enough by then.
	limited, cancel := context.WithTimeout(ctx, tryTime)
	defer cancel()
	cmd := exec.CommandContext(limited, filepath.Join(string(p), "jepsen-lite"), args...)
	cmd.Env = append(os.Environ(), planted.Variable+"="+string(bug))
	cmd.SysProcAttr = childproc.Attributes()
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // then it ends its replicas, and judges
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
	records, err := t.read(dir)
	if err == nil && records == 0 {
		err = fmt.Errorf("%s: no results were written\n%s", cmd, said.Bytes())
	}
	return t, err
}

// read judges the records below dir, and returns how many there are.
func (t *trial) read(dir string) (records int, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.Name() != "run.json" {
			return err
		}
		records++
		r, err := check.Load(filepath.Dir(path))
		if err != nil {
			return nil // a bug can make archives that nobody can read. Another seed shows more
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
