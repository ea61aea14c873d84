package buildcache

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/childproc"
)

// Commit builds quorate from a commit of the Git repository that contains the working directory,
// and returns the path of the binary. The flags are passed to go build.
func Commit(ctx context.Context, commit string, flags ...string) (string, error) {
	root, err := run(ctx, ".", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return "", fmt.Errorf("building commit %s requires a Git clone: %w", commit, err)
	}
	hash, err := run(ctx, root, "git", "rev-parse", "--verify", commit+"^{commit}")
	if err != nil {
		return "", fmt.Errorf("commit %s is not available; a shallow clone needs git fetch --unshallow: %w", commit, err)
	}
	toolchain, err := run(ctx, root, "go", "env", "GOVERSION", "GOOS", "GOARCH", "GOAMD64", "GOARM64", "GOEXPERIMENT")
	if err != nil {
		return "", err
	}

	build := slices.Concat([]string{"build", "-buildvcs=false", "-trimpath", "-pgo=off"}, flags)
	dir, err := Dir("quorate", fmt.Sprintf("%s %q %q", hash, toolchain, build), func(dir string) error {
		sources, err := os.MkdirTemp("", "quorate-sources-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(sources)
		if _, err := run(ctx, root, "git", "archive", "-o", filepath.Join(sources, "sources.tar"), hash); err != nil {
			return err
		}
		if _, err := run(ctx, sources, "tar", "xf", "sources.tar"); err != nil {
			return err
		}
		_, err = run(ctx, sources, "go", append(build, "-o", childproc.BinaryPath(dir, "quorate"), "./cmd/quorate")...)
		return err
	})
	return childproc.BinaryPath(dir, "quorate"), err
}

// run runs a program in dir, and returns its standard output without the final newline.
func run(ctx context.Context, dir, program string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0") // like a release, even if the tests use the race detector
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w\n%s", cmd, err, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}
