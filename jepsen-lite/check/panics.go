package check

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// Panic is a line in a process log that reports a panic.
type Panic struct {
	File string
	Line int
	Time time.Time // the time of the line, or of the latest earlier line that has one
	Text string
}

func checkPanics(f *analysis) Verdict {
	var findings []string
	for _, p := range f.Panics {
		findings = append(findings, fmt.Sprintf("%s, line %d, at %s: %s", p.File, p.Line, p.Time.UTC().Format("15:04:05.000"), p.Text))
	}
	return newVerdict(f.Logs, "process logs", findings).orLeftOut("the results contain no process log")
}

var (
	// panicPattern matches a recovered panic in either log format, and the runtime's report of a
	// crash or a data race.
	panicPattern   = regexp.MustCompile(`"panic":| panic=|^panic: |^fatal error: |^WARNING: DATA RACE`)
	logTimePattern = regexp.MustCompile(`^(?:\{"time":"|time=)([^" ]+)`)
)

// loadPanics returns the number of process logs in the results directory dir, and their panics.
func loadPanics(dir string) (logs int, panics []Panic, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return 0, nil, err
	}
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), ".log") || strings.HasSuffix(e.Name(), "-access.log") {
			continue
		}
		f, err := os.Open(filepath.Join(dir, e.Name()))
		if err != nil {
			return 0, nil, err
		}
		found, err := findPanics(e.Name(), f)
		if err := errors.Join(err, f.Close()); err != nil {
			return 0, nil, err
		}
		logs, panics = logs+1, append(panics, found...)
	}
	return logs, panics, nil
}

func findPanics(file string, log io.Reader) (panics []Panic, err error) {
	const maxText = 300 // enough for the panic's value, without most of the stack
	lines := bufio.NewScanner(log)
	lines.Buffer(nil, 16<<20)
	var at time.Time
	for n := 1; lines.Scan(); n++ {
		line := lines.Text()
		if m := logTimePattern.FindStringSubmatch(line); m != nil {
			at, _ = time.Parse(time.RFC3339Nano, m[1])
		}
		if panicPattern.MatchString(line) {
			panics = append(panics, Panic{File: file, Line: n, Time: at, Text: line[:min(len(line), maxText)]})
		}
	}
	return panics, lines.Err()
}
