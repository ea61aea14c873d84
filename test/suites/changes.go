package main

import (
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
)

// selectForChanges returns the suites that the difference between a commit and the working tree
// needs, and prints why. Those that are not in the gate are left out. Without a commit, it uses the one
// at which the branch has left its base.
func selectForChanges(out io.Writer, c *catalog, since string) (selected, leftOut []suite, err error) {
	if since == "" {
		since = defaultBase()
	}
	if since == "" {
		return nil, nil, errors.New("HEAD shares no commit with a branch main; name a commit with SINCE=COMMIT, or run git fetch --unshallow in a shallow clone")
	}
	files, err := changedFiles(since)
	if err != nil {
		return nil, nil, fmt.Errorf("SINCE=%s: %w", since, err)
	}
	if len(files) == 0 {
		fmt.Fprintf(out, "No file differs from %s. SINCE=COMMIT compares with another commit.\n", since)
		return nil, nil, nil
	}

	fmt.Fprintf(out, "The changes since %s need:\n\n", since)
	reasons := c.reasonsFor(files)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, s := range c.Suites {
		if len(reasons[s.Name]) == 0 {
			continue
		}
		fmt.Fprintf(table, "  %s\t%s\n", s.Name, strings.Join(reasons[s.Name], "\n\t"))
		if s.TakesPackages {
			s.packages = strings.Join(c.packagesFor(s, files), " ")
		}
		if s.isInGate() {
			selected = append(selected, s)
		} else {
			leftOut = append(leftOut, s)
		}
	}
	table.Flush()
	fmt.Fprintln(out)
	return selected, leftOut, nil
}

// reasonsFor returns the reasons for which the files need each suite, by the name of the suite.
func (c *catalog) reasonsFor(files []string) map[string][]string {
	reasons := map[string][]string{}
	unknown := slices.Clone(files)
	for _, r := range c.Changes {
		matched := slices.DeleteFunc(slices.Clone(files), func(file string) bool { return !r.matches(file) })
		if len(matched) == 0 {
			continue
		}
		for _, name := range r.Suites {
			reasons[name] = append(reasons[name], r.Subject+": "+summarize(matched))
		}
		unknown = slices.DeleteFunc(unknown, r.matches)
	}
	if len(unknown) > 0 {
		reasons["test"] = append(reasons["test"], "Not in "+catalogFile+": "+summarize(unknown))
	}
	return reasons
}

// packagesFor returns the packages of the files that need a suite, as arguments of go test.
func (c *catalog) packagesFor(s suite, files []string) (packages []string) {
	for _, file := range files {
		needsSuite := func(r rule) bool { return slices.Contains(r.Suites, s.Name) && r.matches(file) }
		if !slices.ContainsFunc(c.Changes, needsSuite) {
			continue
		}
		dir, _, _ := strings.Cut(path.Dir(file), "/testdata")
		if sources, _ := filepath.Glob(dir + "/*.go"); len(sources) > 0 { // the change may have deleted them
			packages = append(packages, "./"+dir)
		}
	}
	slices.Sort(packages)
	return slices.Compact(packages)
}

func summarize(files []string) string {
	if len(files) == 1 {
		return files[0]
	}
	return fmt.Sprintf("%s and %d more", files[0], len(files)-1)
}

// defaultBase returns the last commit that HEAD shares with the main branch, preferably that of the
// remote, because the commits after it have not been published. It returns "" if there is none.
func defaultBase() string {
	for _, branch := range []string{"origin/main", "main"} {
		if commit, err := git("merge-base", "HEAD", branch); err == nil {
			return commit[:8]
		}
	}
	return ""
}

// changedFiles lists the files that differ from a commit, including deleted and untracked ones, and
// both names of a moved one.
func changedFiles(commit string) ([]string, error) {
	tracked, err := git("diff", "--name-only", "--no-renames", "-z", "--end-of-options", commit, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := git("ls-files", "--others", "--exclude-standard", "-z")
	if err != nil {
		return nil, err
	}
	return strings.FieldsFunc(tracked+untracked, func(r rune) bool { return r == 0 }), nil
}

// git returns the output of a Git command, without the final newline.
func git(args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, strings.TrimSpace(stderr.String()))
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}
