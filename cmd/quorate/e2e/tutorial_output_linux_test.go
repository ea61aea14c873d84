//go:build e2e

package e2e

import (
	"regexp"
	"strings"
	"testing"
)

// runAsShown takes a block, and expects an exit code and the output that the page shows after the block.
func (r *reader) runAsShown(prefix string, code int) {
	r.t.Helper()
	commands := r.take(prefix)
	r.expect(commands, "", code, r.outputAfter(commands))
}

// awaitAsShown is like runAsShown, but repeats the block, which must change nothing, until it succeeds.
func (r *reader) awaitAsShown(prefix string, code int) {
	r.t.Helper()
	commands := r.take(prefix)
	r.expect(commands, commands, code, r.outputAfter(commands))
}

// outputAfter returns a pattern for the text block that follows the commands. If the page has these commands
// several times, each call moves on to the next.
func (r *reader) outputAfter(commands string) string {
	r.t.Helper()
	pair := regexp.MustCompile(regexp.QuoteMeta(commands) + "\\s*```\\s*```text\n((?s).*?)```")
	all := pair.FindAllStringSubmatch(r.page, -1)
	seen := r.outputsSeen[commands]
	if seen == len(all) {
		r.t.Fatalf("the page shows no further output of:\n%s", commands)
	}
	r.outputsSeen[commands]++
	return outputPattern(all[seen][1])
}

// varyingText matches what differs between two runs: times, durations, log indexes and terms.
var varyingText = regexp.MustCompile(`(\d{4}-\d\d-\d\d[T ])?\d\d:\d\d:\d\d(\.\d+)?Z?|\b(\d+(\.\d+)?(µs|ms|h|m|s))+\b|(index|term|--to) \d+`)

// outputPattern converts output in the manual to a regular expression. "..." stands for omitted text, and the
// output can start earlier and end later. The width of white space does not matter.
func outputPattern(shown string) string {
	var parts []string
	for part := range strings.SplitSeq(shown, "...") {
		fixed := varyingText.Split(strings.Join(strings.Fields(part), " "), -1)
		for i, text := range fixed {
			fixed[i] = strings.ReplaceAll(regexp.QuoteMeta(text), " ", `\s+`)
		}
		parts = append(parts, strings.Join(fixed, "(?:"+varyingText.String()+")"))
	}
	return "(?s)" + strings.Join(parts, ".*")
}

func TestOutputPatternAllowsOnlyWhatVaries(t *testing.T) {
	pattern := regexp.MustCompile(outputPattern("Healthy: 3/3 voters, for 2m5s (term 2).\n...\napp-1  up\n"))
	for output, want := range map[string]bool{
		"Healthy: 3/3 voters, for 150ms (term 14).\nWORKER STATUS\napp-1     up\n": true,
		"Healthy: 2/3 voters, for 2m5s (term 2).\napp-1  up\n":                     false,
		"Healthy: 3/3 voters, for 2m5s (term 2).\napp-1  down\n":                   false,
	} {
		if pattern.MatchString(output) != want {
			t.Errorf("want %t for %q", want, output)
		}
	}
}
