package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode"
)

func restoreCommand(g *cmdutil.Globals) *cobra.Command {
	var yes, dryRun bool
	c := &cobra.Command{
		Use:     "restore FILE",
		Short:   "Replace the cluster state with a backup",
		GroupID: cmdutil.GroupMaintain,
		Long: `Shows the changes and prompts for confirmation. The membership, voter count and
cluster ID are kept. Running workers keep their registrations, and restored
workers that no longer run are eventually removed. Anything that cannot be
restored is listed with the reason. The maximum file size is ` + backupLimit + `.

Warning: changes to workers, holds and shared settings made since the backup are
lost on all replicas. Run "quorate backup" first.`,
		Example: `  quorate restore state.qb
  quorate restore state.qb --dry-run
  quorate restore state.qb --yes`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			b, has, err := loadBackup(args[0])
			if err != nil {
				return fmt.Errorf("restore: %w", err)
			}
			g.Client.HTTP.Timeout = client.StateTimeout
			would, raw, err := api.RestoreBackup.Call(cmd.Context(), g.Client, api.RestoreRequest{Backup: b, DryRun: true})
			if err != nil {
				return fmt.Errorf("restore: %w", err)
			}
			preview := restoreLines(would)
			if len(preview) > 0 {
				fmt.Fprintf(g.Stderr, "%s: %s, last changed %s ago\n", args[0], has, textfmt.Duration(time.Since(has.Time)))
				printRestoreLines(g.Stderr, preview)
			}
			if len(would.Changes) > 0 && !dryRun {
				if !yes {
					if err := g.Confirm(cmd.Context(), "Restore this backup?"); err != nil {
						return fmt.Errorf("restore: %w", err)
					}
				}
				would, raw, err = api.RestoreBackup.Call(cmd.Context(), g.Client, api.RestoreRequest{Backup: b})
				if err != nil {
					return fmt.Errorf("restore: %w", err)
				}
				if done := restoreLines(would); len(done) > 0 && !slices.Equal(done, preview) {
					fmt.Fprintln(g.Stderr, "The cluster has changed since the preview. The result is:")
					printRestoreLines(g.Stderr, done)
				}
			}
			g.WarnUnconfirmed(would.Unconfirmed)
			skipped := ""
			if n := len(would.Skipped); n > 0 {
				skipped = fmt.Sprintf(" Not restored: %s.", textfmt.Plural(n, "item", "items"))
			}
			switch {
			case g.Format == "json":
				_, err = g.Stdout.Write(raw)
			case dryRun:
				fmt.Fprintf(g.Stdout, "Dry run. The restore would make %s.%s\n", textfmt.Plural(len(would.Changes), "change", "changes"), skipped)
			case would.Index == 0:
				fmt.Fprintln(g.Stdout, "No change."+skipped)
			default:
				fmt.Fprintf(g.Stdout, "Restored at index %d: %s.%s\n", would.Index, textfmt.Plural(len(would.Changes), "change", "changes"), skipped)
			}
			return err
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "skip the confirmation prompt; required without a terminal")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show the effect without changing anything")
	g.AddClientFlags(c)
	return c
}

// printRestoreLines prints the result of restoreLines. Only its warnings can suggest a command.
func printRestoreLines(w io.Writer, lines []string) {
	for _, line := range lines {
		if strings.HasPrefix(line, "! ") {
			fmt.Fprintln(w, line)
		} else {
			fmt.Fprintln(textfmt.Unedited(w), line)
		}
	}
}

// restoreLines lists the changes of a restore, followed by what it skips.
func restoreLines(r api.Restored) []string {
	lines := slices.Clone(r.Changes)
	for _, s := range r.Skipped {
		lines = append(lines, "! not restored: "+s)
	}
	for _, name := range r.Impact {
		lines = append(lines, "! "+view.DescribeImpact(name))
	}
	if r.Diff != "" {
		lines = append(lines, strings.Split("\n"+strings.TrimSuffix(r.Diff, "\n"), "\n")...)
	}
	return lines
}

// backupLimit is api.MaxBackupBytes formatted for messages.
var backupLimit = fmt.Sprintf("%d MiB", api.MaxBackupBytes>>20)

// loadBackup reads and validates a backup file. It stops reading as soon as it finds that the file
// is too large or is not a backup, even if the file is a pipe or a device.
func loadBackup(name string) ([]byte, backupSummary, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, backupSummary{}, err
	}
	defer f.Close()
	tooLarge := fmt.Errorf("%s: the file exceeds the limit of %s for a backup", name, backupLimit)
	if info, err := f.Stat(); err == nil && info.Size() > api.MaxBackupBytes {
		return nil, backupSummary{}, tooLarge
	}
	var content bytes.Buffer
	applied, err := raftnode.ReadApplied(io.TeeReader(io.LimitReader(f, api.MaxBackupBytes+1), &content))
	switch {
	case content.Len() > api.MaxBackupBytes:
		return nil, backupSummary{}, tooLarge
	case err != nil:
		return nil, backupSummary{}, fmt.Errorf("%s: not a backup: %w", name, err)
	}
	return content.Bytes(), summarizeBackup(applied, content.Len()), nil
}
