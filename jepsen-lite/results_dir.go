package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/jepsen-lite/local"
)

// prepareResultsDir creates the results directory and puts the binary under test in it, so that
// `quorate replay` of the same version can open the archives later.
func prepareResultsDir(ctx context.Context, c *local.Config, stdout io.Writer) error {
	given := c.Dir != ""
	if err := createResultsDir(c); err != nil {
		return err
	}
	err := installBinary(ctx, c, stdout)
	if err != nil && !given {
		os.RemoveAll(c.Dir)
	}
	return err
}

func createResultsDir(c *local.Config) (err error) {
	if c.Dir == "" {
		c.Dir, err = os.MkdirTemp("", "jepsen-lite-")
		return err
	}
	if c.Dir, err = filepath.Abs(c.Dir); err != nil {
		return err
	}
	if err := os.MkdirAll(c.Dir, 0o755); err != nil {
		return err
	}
	files, err := os.ReadDir(c.Dir)
	if err == nil && len(files) > 0 {
		err = fmt.Errorf("--dir: %s is not empty; each run needs its own directory", c.Dir)
	}
	return err
}

func installBinary(ctx context.Context, c *local.Config, stdout io.Writer) error {
	name, place := c.Program, childproc.BinaryPath(c.Dir, "quorate")
	if c.Program == "" {
		fmt.Fprintln(stdout, "building quorate; the first build can take a few minutes")
		out, err := exec.CommandContext(ctx, "go", "build", "-buildvcs=auto", "-o", place, "github.com/quorate/quorate/cmd/quorate").CombinedOutput()
		switch {
		case ctx.Err() != nil:
			return errors.New("interrupted")
		case errors.Is(err, exec.ErrNotFound):
			return errors.New("cannot build quorate: go is not in PATH; install Go, or pass a quorate binary with --program")
		case err != nil:
			return fmt.Errorf("go build: %w\n%sRun this in a clone of quorate, or pass a quorate binary with --program", err, out)
		}
	} else {
		// Copy the binary, because the next build would overwrite the original.
		found, err := exec.LookPath(c.Program)
		var text []byte
		if err == nil {
			text, err = os.ReadFile(found)
		}
		if err == nil {
			err = os.WriteFile(place, text, 0o755)
		}
		if err != nil {
			return fmt.Errorf("--program: %w", err)
		}
	}
	c.Program, name = place, cmp.Or(name, place)
	said, err := exec.CommandContext(ctx, place, "version").Output()
	if err != nil || !strings.HasPrefix(string(said), "quorate ") {
		return fmt.Errorf("%s is not a quorate binary: unexpected version output", name)
	}
	c.Version, _, _ = strings.Cut(string(said), "\n")
	return nil
}
