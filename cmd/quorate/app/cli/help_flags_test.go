package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
)

// maxFlagsInBlock is the number of flags above which a block needs groups.
const maxFlagsInBlock = 12

var flagLine = regexp.MustCompile(`(?m)^  (?:-\w,|   ) --([\w-]+)`)

// printedFlagBlocks returns the headings and the flag names of the blocks on a help page.
func printedFlagBlocks(page string) (blocks []helpGroup) {
	for block := range strings.SplitSeq(page, "\n\n") {
		title, body, _ := strings.Cut(block, ":\n")
		var names []string
		for _, match := range flagLine.FindAllStringSubmatch(body, -1) {
			names = append(names, match[1])
		}
		if names != nil {
			blocks = append(blocks, helpGroup{title, strings.Join(names, " ")})
		}
	}
	return blocks
}

func TestHelpListsEachFlagInOneGroup(t *testing.T) {
	for _, c := range allCommands(rootCommand(new(cmdutil.Globals))) {
		command := c.CommandPath()
		blocks := printedFlagBlocks(helpPage(t, command))
		printed := map[string]int{}
		for i, block := range blocks {
			names := strings.Fields(block.names)
			if len(names) > maxFlagsInBlock {
				t.Errorf("%s: %q has %d flags: divide them in helpGroups", command, block.title, len(names))
			}
			isLastConnectionBlock := block.title == connectionGroup.title && i == len(blocks)-1
			for _, name := range names {
				printed[name]++
				if slices.Contains(strings.Fields(connectionGroup.names), name) != isLastConnectionBlock {
					t.Errorf("%s: --%s is under %q, but the last group must have exactly the connection flags", command, name, block.title)
				}
			}
		}
		check := func(f *pflag.Flag) {
			if !f.Hidden && printed[f.Name] != 1 {
				t.Errorf("%s: --%s is listed %d times", command, f.Name, printed[f.Name])
			}
		}
		c.LocalFlags().VisitAll(check)
		c.InheritedFlags().VisitAll(check)
	}
}

func TestGroupedHelpPagesMatchTheirGroups(t *testing.T) {
	for command, groups := range helpGroups {
		blocks := printedFlagBlocks(helpPage(t, "quorate "+command))
		if len(blocks) <= len(groups) || !slices.Equal(blocks[:len(groups)], groups) || blocks[0].title != commonFlags {
			t.Errorf("%s: the page has %q, want it to start with the common flags of %q", command, blocks, groups)
			continue
		}
		for name := range strings.FieldsSeq(blocks[len(groups)].names) {
			if name != "help" && name != "output" {
				t.Errorf("%s: add --%s to one of its helpGroups", command, name)
			}
		}
	}
}
