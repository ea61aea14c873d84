//go:build pages

package cli

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

// With the build tag `pages` the program writes its man pages and its shell completions
// into the folder that PAGES names, and ends. `make package` calls it so.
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
	root := rootCommand(&globals{stdin: os.Stdin, stdout: os.Stdout, stderr: os.Stderr})
	noDate(root)
	// The date comes from SOURCE_DATE_EPOCH.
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

// noDate leaves out the line that says when a page was made.
func noDate(c *cobra.Command) {
	c.DisableAutoGenTag = true
	for _, sub := range c.Commands() {
		noDate(sub)
	}
}
