package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode"
)

// backupSummary describes the contents of a backup.
type backupSummary struct {
	Index    uint64    `json:"index"`
	Time     time.Time `json:"time"` // time of the last change
	Workers  int       `json:"workers"`
	Contexts int       `json:"contexts"`
	Holds    int       `json:"holds"`
	Bytes    int       `json:"bytes"`
}

// summarizeBackup counts the workers, contexts and holds in a backup. The size argument is the
// length of the backup in bytes.
func summarizeBackup(a raftnode.Applied, size int) backupSummary {
	c := backupSummary{Index: a.Index, Time: time.UnixMilli(a.State.Time()).UTC(), Bytes: size, Holds: a.State.Holds()}
	for _, n := range a.State.LiveNodes() {
		c.Workers++
		c.Contexts += n.ContextCount()
	}
	return c
}

func (c backupSummary) String() string {
	return fmt.Sprintf("index %d, %s, %s, %s, %s", c.Index, textfmt.Plural(c.Workers, "worker", "workers"), textfmt.Plural(c.Contexts, "context", "contexts"),
		textfmt.Plural(c.Holds, "hold", "holds"), textfmt.Size(int64(c.Bytes)))
}

func backupCommand(g *cmdutil.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:     "backup FILE",
		Short:   "Save the cluster state to a file",
		GroupID: cmdutil.GroupMaintain,
		Long: `The backup contains the workers, contexts, holds and shared settings, but not
the cluster membership. It is verified before it overwrites an existing file.`,
		Example: `  quorate backup state.qb
  quorate backup /var/backups/quorate/$(date +%F).qb`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			g.Client.HTTP.Timeout = client.StateTimeout
			b, age, err := g.Client.FetchBackup(cmd.Context())
			if err != nil {
				return fmt.Errorf("backup: %w", err)
			}
			applied, err := raftnode.ReadApplied(bytes.NewReader(b))
			if err != nil {
				return fmt.Errorf("backup: %s: %w", g.Client.Addr, err)
			}
			if err := fsutil.WriteAtomically(args[0], b); err != nil {
				return fmt.Errorf("backup: %w", cmdutil.WithMkdirHint(err, args[0]))
			}
			has := summarizeBackup(applied, len(b))
			if len(b) > api.MaxBackupBytes {
				g.PrintWarning("the backup exceeds " + backupLimit + ", the limit of `quorate restore`")
			}
			if age > 0 {
				fmt.Fprintf(g.Stderr, "quorate: warning: no quorum: the backup contains the state that %s had %s ago\n", g.Client.Addr, textfmt.Duration(age))
			}
			if g.Format == "json" {
				return json.NewEncoder(g.Stdout).Encode(has)
			}
			fmt.Fprintf(g.Stdout, "%s: %s\n", args[0], has)
			return nil
		},
	}
	g.AddClientFlags(c)
	return c
}
