package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/flags"
	"github.com/quorate/quorate/jepsen-lite/report"
)

// checkCommand implements `check DIR`.
func checkCommand(_ context.Context, args []string, stdout, stderr io.Writer) int {
	f := flags.New("check", "DIR")
	if code, ok := f.Read(args, stdout, stderr); !ok {
		return code
	}
	dir := f.Arg(0)
	if info, err := os.Stat(dir); err != nil {
		return reportInconclusive(stdout, stderr, err)
	} else if _, err := os.Stat(filepath.Join(dir, "run.json")); !info.IsDir() || errors.Is(err, fs.ErrNotExist) {
		return reportInconclusive(stdout, stderr, fmt.Errorf("%s is not a results directory: run.json is missing", dir))
	}
	r, err := check.Load(dir)
	if err != nil {
		return reportInconclusive(stdout, stderr, err)
	}
	return reportVerdicts(dir, r, check.All(r), stdout, stderr)
}

// reportVerdicts prints the verdicts, writes the report and returns the exit code.
func reportVerdicts(dir string, r *check.Run, verdicts []check.Verdict, stdout, stderr io.Writer) int {
	printVerdicts(stdout, verdicts)
	if err := check.SavePictures(dir, verdicts); err != nil {
		fmt.Fprintln(stderr, err)
	}
	p := report.Of(r, verdicts)
	fmt.Fprintf(stdout, "\nseed:    %d\ncounts:  %s\n", p.Seed, p.Counts)
	// The results directory may be read-only, which does not affect the verdict.
	if page, err := p.Write(dir); err != nil {
		fmt.Fprintln(stderr, "cannot write the report:", err)
	} else {
		fmt.Fprintln(stdout, "report: ", page)
	}
	fmt.Fprintln(stdout, p.Verdict)
	return p.Verdict.ExitCode()
}

// printVerdicts prints the verdicts. Checks that were inconclusive or skipped for the same reason
// share one line at the end.
func printVerdicts(w io.Writer, verdicts []check.Verdict) {
	const most = 10
	idle := map[string][]string{} // check names, by result and reason
	for _, v := range verdicts {
		if (v.Result == check.Inconclusive || v.Result == check.LeftOut) && len(v.Findings) == 1 {
			reason := fmt.Sprintf("%-12s %s", v.Result, v.Findings[0])
			idle[reason] = append(idle[reason], v.Check)
			continue
		}
		fmt.Fprintf(w, "%-12s %-13s %s\n", v.Result, v.Check, v.Looked)
		for _, f := range v.Findings[:min(most, len(v.Findings))] {
			fmt.Fprintf(w, "%26s %s\n", "", f)
		}
		if more := len(v.Findings) - most; more > 0 {
			fmt.Fprintf(w, "%26s and %d more\n", "", more)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(idle)) {
		fmt.Fprintf(w, "%s (%s)\n", reason, strings.Join(idle[reason], ", "))
	}
}

func reportInconclusive(stdout, stderr io.Writer, err error) int {
	fmt.Fprintln(stderr, err)
	fmt.Fprintln(stdout, check.Inconclusive)
	return check.Inconclusive.ExitCode()
}
