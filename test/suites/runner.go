package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"text/tabwriter"
	"time"
)

// logDir has the output of each suite's latest run.
const logDir = "bin/suites"

// A result is the outcome of a suite in one call of runSuites.
type result struct {
	passed   bool
	text     string
	duration time.Duration
	cpuTime  time.Duration
}

// A runner runs suites through make, and reports its progress.
type runner struct {
	form   form
	stream bool // print the output of the suites, which is readable only if there is one
	began  time.Time

	mu      sync.Mutex
	results map[string]result
}

// runSuites runs one form of the suites, continues after a failure, and ends with a table. It skips
// the suites for which earlierRun, which can be nil, returns a run.
func runSuites(ctx context.Context, suites []suite, f form, earlierRun func(suite) (run, bool)) error {
	if err := os.MkdirAll(logDir, 0o755); err != nil {
		return err
	}
	r := &runner{form: f, began: time.Now(), results: map[string]result{}}
	var pending []suite
	for _, s := range suites {
		r.results[s.Name] = result{text: "not started"}
		if earlierRun != nil {
			if earlier, found := earlierRun(s); found {
				r.results[s.Name] = result{passed: true, text: "ok in an earlier run", duration: earlier.Duration}
				continue
			}
		}
		pending = append(pending, s)
	}
	r.stream = len(pending) == 1
	fmt.Printf("Running the %s form of each suite. Their output is in %s.\n", f, logDir)
	schedule(ctx, pending, runtime.NumCPU(), func(s suite) { r.runSuite(ctx, s) })

	r.printResults(suites)
	var failed []string
	for _, s := range suites {
		if !r.results[s.Name].passed {
			failed = append(failed, s.Name)
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("\nnot passed: %s", strings.Join(failed, " "))
	}
	return nil
}

func (r *runner) runSuite(ctx context.Context, s suite) {
	fmt.Printf("%6s  %s started\n", formatDuration(time.Since(r.began)), s.Name)
	logFile := filepath.Join(logDir, s.Name+".log")
	began := time.Now()
	cpuTime, err := r.make(ctx, s, logFile)
	res := result{passed: err == nil, text: "ok", duration: time.Since(began), cpuTime: cpuTime}
	if err != nil && ctx.Err() != nil {
		res.text = "interrupted"
	} else if err != nil {
		res.text = "FAILED, see " + logFile
		if err := forgetRunsOfCurrentVersion(s); err != nil {
			fmt.Println(err)
		}
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.results[s.Name] = res
	fmt.Printf("%6s  %s %s\n", formatDuration(time.Since(r.began)), s.Name, res.text)
	if !r.stream {
		printNotableLines(logFile)
	}
}

// make runs `make suite`, and returns the CPU time of all processes that it has waited for.
func (r *runner) make(ctx context.Context, s suite, logFile string) (time.Duration, error) {
	log, err := os.Create(logFile)
	if err != nil {
		fmt.Println(err)
		return 0, err
	}
	defer log.Close()

	// A variable on the command line overrules the environment.
	setting := "SHORT="
	if r.form == short {
		setting = "SHORT=1"
	}
	cmd := newCommand(ctx, "make", "suite", "NAME="+s.Name, setting)
	if s.packages != "" {
		cmd.Args = append(cmd.Args, "PACKAGES="+s.packages)
	}
	cmd.Stdout = log
	if r.stream {
		cmd.Stdout = io.MultiWriter(log, os.Stdout)
	}
	cmd.Stderr = cmd.Stdout
	err = cmd.Run()
	if cmd.ProcessState == nil {
		fmt.Println(err)
		return 0, err
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), err
}

// newCommand returns a command that gets SIGTERM when ctx ends, and does not inherit makeSettings.
func newCommand(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.Env = slices.DeleteFunc(os.Environ(), makeSettings.MatchString)
	return cmd
}

// makeSettings matches what the calling make must not pass on. With one of its flags, such as
// --ignore-errors, a suite could pass without having run.
var makeSettings = regexp.MustCompile(`^(MAKEFLAGS|GNUMAKEFLAGS|MFLAGS|MAKELEVEL|NAME|STEPS)=`)

// notableLine matches the lines about failed tests, and about tests that the host cannot run.
var notableLine = regexp.MustCompile(`^( *--- FAIL: |FAIL\s+\S+/|skipped: )`)

func printNotableLines(logFile string) {
	text, _ := os.ReadFile(logFile) // make has reported why there is none
	for line := range strings.Lines(string(text)) {
		if notableLine.MatchString(line) && !strings.Contains(line, "too slow for -short") {
			fmt.Print("          ", line)
		}
	}
}

func (r *runner) printResults(suites []suite) {
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nSUITE\tDURATION\tCPU TIME\tRESULT")
	var cpuTime time.Duration
	for _, s := range suites {
		res := r.results[s.Name]
		cpuTime += res.cpuTime
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", s.Name, formatDuration(res.duration), formatDuration(res.cpuTime), res.text)
	}
	fmt.Fprintf(table, "in all\t%s\t%s\n", formatDuration(time.Since(r.began)), formatDuration(cpuTime))
	table.Flush()
}
