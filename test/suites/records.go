package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/rogpeppe/go-internal/lockedfile"
)

// A form is the extent to which a suite runs.
type form string

const (
	short form = "short"
	full  form = "full"
)

// A version identifies what a suite tests: an abbreviated commit, with the suffix -dirty if the
// working tree differs from it.
type version string

const dirty = "-dirty"

// currentVersion is the version of the working tree. The Makefile's RECORD computes it in the same
// way at the start of a target.
func currentVersion() (version, error) {
	commit, err := git("rev-parse", "--short=8", "HEAD")
	if err != nil {
		return "", err
	}
	changes, err := git("status", "--porcelain", "--untracked-files=normal")
	if changes != "" {
		commit += dirty
	}
	return version(commit), err
}

// A run is a successful run of one form of a suite.
type run struct {
	Version   version
	GoVersion string
	UserID    int // some tests skip themselves unless they run as root
	Ended     time.Time
	Duration  time.Duration
}

// earlierRun returns a run of the suite's short or full form that has tested exactly this version.
func (v version) earlierRun(s suite) (run, bool) {
	if strings.HasSuffix(string(v), dirty) || selectingVariable() != "" {
		return run{}, false
	}
	for _, f := range []form{short, full} {
		r, err := latestRun(s.Name, f)
		if err == nil && r.Version == v && r.GoVersion == runtime.Version() && r.UserID == os.Geteuid() {
			return r, true
		}
	}
	return run{}, false
}

// selecting matches the settings of variables that change which tests run, or what they test.
var selecting = regexp.MustCompile(`^(` +
	`(CANDIDATE|COST|CUTS|EVENTS|FAULTS|FAULT_TIME|FUZZTIME|LAST_RELEASE|PACKAGES|PGO|PLATFORMS|RACE|RELEASES|RUNS|SEEDS|TARGETS)=.|` +
	`(GOARCH|GOOS|RAPID_CHECKS|QUORATE_\w+)=.|` +
	`GOFLAGS=(.* )?--?(test\.)?(list|run|short|skip)\b)`)

// selectingVariable returns the name of a variable that makes a run differ from the usual one, or
// "" if there is none. make exports the variables on its command line.
func selectingVariable() string {
	for _, setting := range os.Environ() {
		if selecting.MatchString(setting) {
			name, _, _ := strings.Cut(setting, "=")
			return name
		}
	}
	return ""
}

// ignoresErrors matches the flag i among the single-letter flags at the start of MAKEFLAGS.
var ignoresErrors = regexp.MustCompile(`^[a-zA-Z]*i`)

// recordRun notes that a suite has just passed, given its name, and the time and version at its
// start. A selection of its tests does not count.
func recordRun(name string, began time.Time, tested version) {
	err := writeRecord(name, began, tested)
	if err != nil { // the suite has passed, which a missing record must not hide
		fmt.Println("make suites will not show this run:", err)
	}
}

func writeRecord(name string, began time.Time, tested version) error {
	if selectingVariable() != "" {
		return nil
	}
	if ignoresErrors.MatchString(os.Getenv("MAKEFLAGS")) {
		return errors.New("make ignores errors")
	}
	now, err := currentVersion()
	if err != nil {
		return errors.New("this is not a Git clone")
	}
	if tested != now {
		return fmt.Errorf("the checkout changed from %s to %s", tested, now)
	}

	f := full
	if os.Getenv("SHORT") != "" {
		f = short
	}
	file, err := recordFile(name, f)
	if err != nil {
		return err
	}
	text, err := json.Marshal(run{
		Version:   now,
		GoVersion: runtime.Version(),
		UserID:    os.Geteuid(),
		Ended:     time.Now(),
		Duration:  time.Since(began),
	})
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return lockedfile.Write(file, bytes.NewReader(text), 0o644)
}

// forgetRunsOfCurrentVersion deletes the records that a failure contradicts, so that the gate does not
// skip the suite.
func forgetRunsOfCurrentVersion(s suite) error {
	now, _ := currentVersion() // without Git, there are no records
	for _, f := range []form{short, full} {
		if r, err := latestRun(s.Name, f); err != nil || r.Version != now {
			continue
		}
		file, err := recordFile(s.Name, f)
		if err == nil {
			err = os.Remove(file)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// recordFile is outside the checkout, so that it survives make clean and serves every clone.
func recordFile(suite string, f form) (string, error) {
	cache, err := os.UserCacheDir()
	return filepath.Join(cache, "quorate", "suites", fmt.Sprintf("%s.%s.json", suite, f)), err
}

// latestRun returns fs.ErrNotExist if this form of the suite has never passed.
func latestRun(suite string, f form) (run, error) {
	file, err := recordFile(suite, f)
	if err != nil {
		return run{}, err
	}
	text, err := lockedfile.Read(file)
	if err != nil {
		return run{}, err
	}
	var r run
	if err := json.Unmarshal(text, &r); err != nil {
		return run{}, fmt.Errorf("%s is damaged; delete it: %w", file, err)
	}
	return r, nil
}

// printLatestRuns prints the duration, version and date of the latest successful run of each form.
func printLatestRuns(out io.Writer, suites []suite) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "SUITE\tSHORT FORM\tLAST PASSED\tFULL FORM\tLAST PASSED\tNOTE")
	for _, s := range suites {
		fmt.Fprint(table, s.Name)
		for _, f := range []form{short, full} {
			r, err := latestRun(s.Name, f)
			switch {
			case errors.Is(err, fs.ErrNotExist):
				fmt.Fprint(table, "\t-\tnever")
			case err != nil:
				return err
			default:
				fmt.Fprintf(table, "\t%s\t%s on %s", formatDuration(r.Duration), r.Version, r.Ended.Format(time.DateOnly))
			}
		}
		fmt.Fprintf(table, "\t%s\n", s.NotInGate)
	}
	return table.Flush()
}

// formatDuration returns minutes and seconds, such as 12:05.
func formatDuration(d time.Duration) string {
	seconds := int(d.Seconds())
	return fmt.Sprintf("%d:%02d", seconds/60, seconds%60)
}
