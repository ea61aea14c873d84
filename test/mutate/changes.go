package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// A sourceLine is a line of the file with an absolute path.
type sourceLine struct {
	path   string
	number int
}

var hunkHeader = regexp.MustCompile(`^@@ -\S+ \+(\d+)(?:,(\d+))? @@`)

// changedLines returns the lines of the tracked Go files below dir that were added or edited since a commit.
func changedLines(ctx context.Context, dir, commit string) (map[sourceLine]bool, error) {
	var messages bytes.Buffer
	cmd := exec.CommandContext(ctx, "git", "diff-index", "--unified=0", "--find-renames", "-l0", "--relative",
		"--end-of-options", commit, "--", "*.go")
	cmd.Dir, cmd.Stderr = dir, &messages
	diff, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("SINCE is %q: must be a commit: %w\n%s", commit, err, &messages)
	}
	return parseDiff(dir, string(diff)), nil
}

// parseDiff returns the new lines of a unified diff without context.
func parseDiff(dir, diff string) map[sourceLine]bool {
	changed := map[sourceLine]bool{}
	path := ""
	for line := range strings.Lines(diff) {
		if name, ok := strings.CutPrefix(line, "+++ b/"); ok {
			path = filepath.Join(dir, strings.TrimSpace(name))
		}
		if hunk := hunkHeader.FindStringSubmatch(line); hunk != nil {
			first, _ := strconv.Atoi(hunk[1])
			count, _ := strconv.Atoi(cmp.Or(hunk[2], "1"))
			for i := range count {
				changed[sourceLine{path, first + i}] = true
			}
		}
	}
	return changed
}
