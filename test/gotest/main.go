// Command gotest runs `go test` with its arguments. It prints what go test would print, and a line
// for each skipped test. It fails if no test ran, and on Linux if a test skips for a reason that is
// not in skips.go.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

func main() {
	cmd := exec.Command("go", append([]string{"test", "-json"}, os.Args[1:]...)...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		log.Fatal(err)
	}
	tests, skipsAllowed := report(os.Stdout, events, slices.Contains(os.Args, "-v"), runtime.GOOS == "linux")
	if cmd.Wait() != nil || !skipsAllowed {
		os.Exit(1)
	}
	if tests == 0 {
		fmt.Println("FAIL\tno test ran: the packages have none, or the flags and build tags select none, or all were skipped")
		os.Exit(1)
	}
}

// An event is a line of the output of go test -json.
type event struct{ Action, Package, Test, Output string }

var (
	// progress matches the lines that announce a test or its success.
	progress = regexp.MustCompile(`^(=== | *--- (PASS|SKIP): )`)
	// logged matches the lines of t.Log, as opposed to those of a panic or the race detector, which
	// can be attributed to any test.
	logged = regexp.MustCompile(`^( {4}\S| {8})`)
)

// report converts events to text. It returns the number of tests that were not skipped, and false if strict
// is set and a skip is not allowed.
func report(out io.Writer, events io.Reader, verbose, strict bool) (tests int, ok bool) {
	ok = true
	lines := map[string][]event{} // the output of each running package
	passed := map[event]bool{}    // only Package and Test are set
	skipped := 0
	for in := bufio.NewReader(events); ; {
		text, err := in.ReadBytes('\n')
		var e event
		if json.Unmarshal(text, &e) != nil {
			e = event{Output: string(text)}
		}
		if verbose || e.Package == "" { // compiler output has no package
			fmt.Fprint(out, e.Output)
		}
		own := lines[e.Package]
		switch last := len(own) - 1; {
		case err != nil:
			return len(passed) - skipped, ok
		case e.Action == "output" && last >= 0 && own[last].Test == e.Test && !strings.HasSuffix(own[last].Output, "\n"):
			own[last].Output += e.Output // a long line arrives in pieces
		case e.Action == "output":
			lines[e.Package] = append(own, e)
		case e.Test != "":
			passed[event{Package: e.Package, Test: e.Test}] = e.Action == "pass" || e.Action == "skip"
			if e.Action == "skip" {
				skipped++
				ok = reportSkip(out, e, own, strict) && ok
			}
		case !verbose && e.Action == "pass" && last >= 0:
			fmt.Fprint(out, own[last].Output)
		case !verbose && e.Action == "fail":
			for _, l := range own {
				if strings.HasPrefix(strings.TrimSpace(l.Output), "--- FAIL: ") {
					repeatMessages(out, l.Test, own)
				}
				if !progress.MatchString(l.Output) && !(passed[event{Package: l.Package, Test: l.Test}] && logged.MatchString(l.Output)) {
					fmt.Fprint(out, l.Output)
				}
			}
		}
	}
}

// repeatMessages repeats the first line of a test's last messages if its output is long, so that the
// cause of its failure is visible without scrolling past the logs of processes.
func repeatMessages(out io.Writer, test string, lines []event) {
	const long, repeated = 8, 8
	var messages []string
	count := 0
	for _, l := range lines {
		if l.Test == test && logged.MatchString(l.Output) {
			if count++; l.Output[4] != ' ' && !strings.HasSuffix(l.Output, "log:\n") {
				messages = append(messages, strings.TrimSpace(l.Output))
			}
		}
	}
	for _, m := range messages[max(0, len(messages)-repeated):] {
		if count > long {
			fmt.Fprintf(out, "    (repeated) %.400s\n", m)
		}
	}
}

// reportSkip prints a skipped test, given the output of its package, and reports whether it may skip.
func reportSkip(out io.Writer, skip event, lines []event, strict bool) bool {
	var message string
	for _, l := range lines {
		if l.Test == skip.Test && !progress.MatchString(l.Output) {
			message += l.Output
		}
	}
	if i := slices.IndexFunc(allowedSkips, func(s string) bool { return strings.Contains(message, s) }); i >= 0 {
		message = allowedSkips[i]
	} else if strict {
		fmt.Fprintf(out, "FAIL\t%s\t%s skipped for a reason that is not in test/gotest/skips.go\n%s", skip.Package, skip.Test, message)
		return false
	}
	fmt.Fprintf(out, "skipped: %s %s: %s\n", skip.Package, skip.Test, strings.TrimSpace(message))
	return true
}
