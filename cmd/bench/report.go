//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"golang.org/x/sys/unix"
)

// Report holds all results of a run. It is the format of the -json file.
type Report struct {
	Started  time.Time
	Machine  string
	Short    bool
	Versions map[string]string
	Outcomes []*Outcome
}

// record adds an outcome, or replaces an earlier outcome of the same scenario and series.
func (r *Report) record(o *Outcome) {
	i := slices.IndexFunc(r.Outcomes, func(old *Outcome) bool { return old.Scenario == o.Scenario && old.Series == o.Series })
	if i < 0 {
		r.Outcomes = append(r.Outcomes, o)
	} else {
		r.Outcomes[i] = o
	}
}

// describeHost describes the CPU, the kernel and the Go version.
func describeHost() string {
	model := "unknown CPU"
	if b, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for line := range strings.Lines(string(b)) {
			if name, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
				model = strings.TrimSpace(value)
				break
			}
		}
	}
	var u unix.Utsname
	kernel := "Linux"
	if unix.Uname(&u) == nil {
		number, _, _ := strings.Cut(unix.ByteSliceToString(u.Release[:]), "-")
		kernel += " " + number
	}
	return fmt.Sprintf("%d CPUs (%s), %s, %s, loopback", runtime.NumCPU(), model, kernel, runtime.Version())
}

func (r *Report) formatVersions() string {
	var words []string
	for _, p := range allPeers() {
		if v := r.Versions[p.name]; v != "" {
			words = append(words, p.title+" "+v)
		}
	}
	return strings.Join(words, "; ")
}

func (r *Report) printHeader(w io.Writer) {
	fmt.Fprintf(w, "%s\n%s\n", r.Machine, r.formatVersions())
}

// print prints the tables of all scenarios.
func (r *Report) print(w io.Writer) {
	r.printHeader(w)
	for _, o := range r.Outcomes {
		fmt.Fprintf(w, "\n%s (%s)\n", o.Title, o.Series)
		o.print(w)
	}
}

// printSummary prints the goals and the failed scenarios.
func (r *Report) printSummary(w io.Writer) {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "\nSCENARIO\tMETRIC\tLIMIT\tRESULT\tMARGIN\t")
	for _, o := range r.Outcomes {
		for _, v := range o.verdicts() {
			label := v.metric.title
			if v.over != "" {
				label += " ÷ " + v.over
			}
			fmt.Fprintf(t, "%s\t%s\t%g\t%.3f\t%.3f\t%s\n", o.Scenario, label, v.limit, v.got.value, v.got.margin, v.status())
		}
	}
	t.Flush()
	for _, o := range r.Outcomes {
		if hasFailure(o) {
			fmt.Fprintf(w, "FAILED: %s (%s)\n", o.Scenario, o.Series)
		}
	}
}

// exitCode returns 1 if a measurement failed, 3 if a goal was missed, and 0 otherwise.
func (r *Report) exitCode() int {
	switch {
	case slices.ContainsFunc(r.Outcomes, hasFailure):
		return 1
	case slices.ContainsFunc(r.Outcomes, missedGoal):
		return 3
	}
	return 0
}

// writeJSON writes the report, including every round, to a file.
func (r *Report) writeJSON(name string) error {
	data, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(name, append(data, '\n'), 0o644)
}

// readJSON reads a file that writeJSON wrote.
func (r *Report) readJSON(name string) error {
	data, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, r); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// writeDocs writes the chart and the tables to the manual in dir. It writes nothing if a page or
// its markers are missing, so that the pages do not show different runs.
func (r *Report) writeDocs(dir string) error {
	files := map[string][]byte{filepath.Join(dir, "performance.svg"): r.renderSVG()}
	for _, page := range docsPages {
		name := filepath.Join(dir, string(page))
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if files[name], err = replaceFigures(text, r.markdown(page)); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	for name, content := range files {
		if err := os.WriteFile(name, content, 0o644); err != nil {
			return err
		}
	}
	return nil
}

const (
	beginFigures = "<!-- bench -->\n"
	endFigures   = "<!-- /bench -->"
)

// replaceFigures returns the page with the text between the beginFigures and endFigures markers
// replaced by the given figures.
func replaceFigures(page, figures []byte) ([]byte, error) {
	before, rest, ok := bytes.Cut(page, []byte(beginFigures))
	_, after, ended := bytes.Cut(rest, []byte(endFigures))
	if !ok || !ended {
		return nil, errors.New("missing the markers " + strings.TrimSpace(beginFigures) + " and " + endFigures)
	}
	return slices.Concat(before, []byte(beginFigures), figures, []byte(endFigures), after), nil
}
