//go:build e2e

package history

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/e2ekit"
)

func TestAdviceForADamagedHistoryRestoresIt(t *testing.T) {
	t.Parallel()
	const slowTask = 2 * time.Minute // for the checks of changed files, and for copying observations
	c := startCompactingCluster(t)
	dir := c.Replicas[0].Dir
	compactLogs(c, applyStatus(c, 0, 410, "the first change"))
	ownFiles := func(pattern string) []string {
		paths, err := filepath.Glob(filepath.Join(dir, pattern))
		c.Must(err)
		return paths
	}
	var observations string
	var intact []byte
	e2ekit.WaitFor(t, slowTask, "a file of observations that a peer has too", func() error {
		for _, observations = range ownFiles("observations/*.obs") {
			intact, _ = os.ReadFile(filepath.Join(c.Replicas[1].Dir, "observations", filepath.Base(observations)))
			if own, _ := os.ReadFile(observations); len(intact) > 0 && bytes.HasPrefix(own, intact) {
				return nil
			}
		}
		return errors.New("there is none")
	})
	damaged := []string{ownFiles("archive/*.seg")[0], observations}
	for _, path := range damaged {
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		c.Must(err)
		_, err = f.WriteAt([]byte("damage"), 100)
		c.Must(errors.Join(err, f.Close()))
	}
	reported := func() string {
		problems := c.Status(0).Problems
		if at := slices.IndexFunc(problems, func(p api.Problem) bool { return p.Code == problem.HistoryDamaged }); at >= 0 {
			return problems[at].Detail
		}
		return ""
	}
	e2ekit.WaitFor(t, slowTask, "the problem to name both files", func() error {
		if text := reported(); !strings.Contains(text, filepath.Base(damaged[0])) || !strings.Contains(text, filepath.Base(damaged[1])) {
			return fmt.Errorf("it is %q", text)
		}
		return nil
	})

	for _, path := range damaged {
		c.Must(os.Rename(path, filepath.Join(c.Dir, filepath.Base(path))))
	}
	c.Restart(0)

	awaitOutputAt(c, 0, "the first change", "events", "--since", "7d")
	e2ekit.WaitFor(t, slowTask, "the observations to return", func() error {
		content, err := os.ReadFile(observations)
		if !bytes.HasPrefix(content, intact) {
			return fmt.Errorf("the file has %d bytes: %v", len(content), err)
		}
		return nil
	})
	e2ekit.Run(t, "replay", "verify", "--dir", dir)
	info, err := exec.Command(e2ekit.Binary, "replay", "info", "--dir", dir).CombinedOutput()
	if err != nil || bytes.Contains(info, []byte("is damaged")) {
		t.Errorf("replay info: %v:\n%s", err, info)
	}
	if text := reported(); text != "" {
		t.Errorf("the problem remains: %s", text)
	}
}
