//go:build check

package packaging

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// A manualPage hands out the code blocks of a page in their order, so that a test cannot omit one.
type manualPage struct {
	t      *testing.T
	text   string
	blocks []codeBlock
	taken  int
}

type codeBlock struct{ language, text string }

func readManualPage(t *testing.T, name string) *manualPage {
	text, err := os.ReadFile(filepath.Join(e2ekit.Root, "docs", name))
	if err != nil {
		t.Fatal(err)
	}
	p := &manualPage{t: t, text: string(text)}
	for _, match := range regexp.MustCompile("(?s)```(\\w+)\n(.*?)```").FindAllStringSubmatch(p.text, -1) {
		p.blocks = append(p.blocks, codeBlock{language: match[1], text: match[2]})
	}
	return p
}

// take returns the next block, which must start with prefix.
func (p *manualPage) take(prefix string) string {
	p.t.Helper()
	if p.taken == len(p.blocks) || !strings.HasPrefix(p.blocks[p.taken].text, prefix) {
		p.t.Fatalf("block %d of the page does not start with %q", p.taken+1, prefix)
	}
	p.taken++
	return p.blocks[p.taken-1].text
}

// find returns the first match of a regular expression, with its groups.
func (p *manualPage) find(pattern string) []string {
	p.t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(p.text)
	if match == nil {
		p.t.Fatalf("the page has no %s", pattern)
	}
	return match
}

func (p *manualPage) checkAllTaken() {
	p.t.Helper()
	if p.taken < len(p.blocks) {
		p.t.Errorf("the test has omitted:\n%s", p.blocks[p.taken].text)
	}
}

// distinctCommands returns the different lines of the shell blocks.
func (p *manualPage) distinctCommands() (commands []string) {
	for _, block := range p.blocks {
		if block.language == "sh" {
			commands = append(commands, strings.Split(strings.TrimSpace(block.text), "\n")...)
		}
	}
	slices.Sort(commands)
	return slices.Compact(commands)
}

// varying matches what differs between two runs: the replica in a role, the term and durations.
var varying = regexp.MustCompile(`\blb\d|term \d+|(\d[\d.]*(ms|m|s))+\b`)

// resembles reports whether the output has each line that the page shows.
func resembles(output, shown string) bool {
	normalize := func(text string) string {
		return strings.Join(strings.Fields(varying.ReplaceAllString(text, "*")), " ")
	}
	for line := range strings.Lines(shown) {
		if !strings.Contains(normalize(output), normalize(line)) {
			return false
		}
	}
	return true
}

// exitCodeOf returns the exit code of a command with the result err, or -1 if it did not run.
func exitCodeOf(err error) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	} else if err != nil {
		return -1
	}
	return 0
}
