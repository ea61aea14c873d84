package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode"
)

// stateTimeout is the timeout for requests that transfer the whole state or thousands of rules.
const stateTimeout = time.Minute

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
	for _, n := range a.State.Nodes() {
		if n.Removed == 0 {
			c.Workers++
			for i := range n.VHosts {
				c.Contexts += len(n.VHosts[i].Contexts)
			}
		}
	}
	return c
}

func (c backupSummary) String() string {
	return fmt.Sprintf("index %d, %s, %s, %s, %s", c.Index, textfmt.Plural(c.Workers, "worker", "workers"), textfmt.Plural(c.Contexts, "context", "contexts"),
		textfmt.Plural(c.Holds, "hold", "holds"), textfmt.Size(int64(c.Bytes)))
}

func backupCommand(g *globals) *cobra.Command {
	c := &cobra.Command{
		Use:     "backup FILE",
		Short:   "Save the cluster state to a file",
		GroupID: groupMaintain,
		Long: `The backup contains the workers, contexts, holds and shared settings, but not
the cluster membership. It is verified before it overwrites an existing file.`,
		Example: `  quorate backup state.qb
  quorate backup /var/backups/quorate/$(date +%F).qb`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			g.client.http.Timeout = stateTimeout
			b, age, err := g.client.fetchBackup(cmd.Context())
			if err != nil {
				return fmt.Errorf("backup: %w", err)
			}
			applied, err := raftnode.ReadApplied(bytes.NewReader(b))
			if err != nil {
				return fmt.Errorf("backup: %s: %w", g.client.addr, err)
			}
			if err := fsutil.WriteAtomically(args[0], b); err != nil {
				return fmt.Errorf("backup: %w", withMkdirHint(err, args[0]))
			}
			has := summarizeBackup(applied, len(b))
			if len(b) > api.MaxBackupBytes {
				g.printWarning("the backup exceeds " + backupLimit + ", the limit of `quorate restore`")
			}
			if age > 0 {
				fmt.Fprintf(g.stderr, "quorate: warning: no quorum: the backup contains the state that %s had %s ago\n", g.client.addr, textfmt.Duration(age))
			}
			if g.output == "json" {
				return json.NewEncoder(g.stdout).Encode(has)
			}
			fmt.Fprintf(g.stdout, "%s: %s\n", args[0], has)
			return nil
		},
	}
	g.addClientFlags(c)
	return c
}

// fetchBackup downloads the cluster state. The returned age is an upper bound on how stale the
// state is, or 0 if a quorum confirmed that the state is current.
func (c *apiClient) fetchBackup(ctx context.Context) (b []byte, age time.Duration, err error) {
	request := api.GetBackup.Request(endpoint.None{})
	resp, err := c.sendRequest(ctx, request)
	if err != nil {
		return nil, 0, err
	}
	defer resp.Body.Close()
	if b, err = io.ReadAll(resp.Body); err == nil && resp.StatusCode != http.StatusOK {
		err = c.statusError(request, resp.StatusCode, b)
	}
	seconds, _ := strconv.Atoi(resp.Header.Get("Age")) // a missing header means 0
	return b, time.Duration(seconds) * time.Second, err
}
