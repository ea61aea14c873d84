package standin

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

// Deploy lets a deployment tool restart the workers that this process controls. It calls run with a
// command for the tool, which requires sh and the variable QUORATE_WORKER. Until run returns, each
// execution of that command calls deploy on the caller's goroutine, and fails if deploy does.
func Deploy(run func(command []string), deploy func(worker string) error) error {
	dir, err := os.MkdirTemp("", "quorate-deploy-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	const script = `f=$0/$QUORATE_WORKER; : >"$f.todo"; while [ -e "$f.todo" ]; do sleep 0.1; done; [ ! -e "$f.failed" ]`
	ctx, done := context.WithCancel(context.Background())
	go func() {
		defer done()
		run([]string{"sh", "-c", script, dir})
	}()
	for range syncutil.Every(ctx, 50*time.Millisecond) {
		files, _ := filepath.Glob(filepath.Join(dir, "*.todo")) // the pattern is valid
		for _, file := range files {
			name := strings.TrimSuffix(file, ".todo")
			if deploy(filepath.Base(name)) != nil {
				err = errors.Join(err, os.Rename(file, name+".failed"))
			} else {
				err = errors.Join(err, os.Remove(file))
			}
		}
	}
	return err
}
