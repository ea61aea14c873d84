//go:build pages

package cli

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
)

// With the build tag `pages`, the binary writes its man pages and shell completions to the
// directory in $PAGES and exits. `make package` uses this.
func init() {
	if err := writePages(os.Getenv("PAGES")); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func writePages(dir string) error {
	man, completions := filepath.Join(dir, "man"), filepath.Join(dir, "completions")
	for _, d := range []string{man, completions} {
		if err := os.MkdirAll(d, 0o755); err != nil {
			return err
		}
	}
	root := rootCommand(&cmdutil.Globals{Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr})
	disableDateFooter(root)
	// cobra takes the date of the man pages from SOURCE_DATE_EPOCH.
	if err := doc.GenManTree(root, &doc.GenManHeader{Section: "1", Source: "quorate", Manual: "quorate"}, man); err != nil {
		return err
	}
	if err := root.GenBashCompletionFileV2(filepath.Join(completions, "quorate.bash"), true); err != nil {
		return err
	}
	if err := root.GenZshCompletionFile(filepath.Join(completions, "quorate.zsh")); err != nil {
		return err
	}
	return root.GenFishCompletionFile(filepath.Join(completions, "quorate.fish"), true)
}

// disableDateFooter removes cobra's "Auto generated" footer, which contains the date, from c and
// its subcommands.
func disableDateFooter(c *cobra.Command) {
	c.DisableAutoGenTag = true
	for _, sub := range c.Commands() {
		disableDateFooter(sub)
	}
}
