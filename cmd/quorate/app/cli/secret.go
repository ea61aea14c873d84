package cli

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/raftnode"
)

func secretCommand(g *cmdutil.Globals) *cobra.Command {
	var out string
	c := &cobra.Command{
		Use:     "secret",
		Short:   "Generate a cluster secret",
		GroupID: cmdutil.GroupCluster,
		Long: `Copy the same secret file to every replica.

Warning: anyone who has the secret can join the cluster.`,
		Example: `  quorate secret --out /etc/quorate/secret
  quorate secret`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if out == "" {
				_, err := fmt.Fprintln(g.Stdout, raftnode.NewSecret().Text())
				return err
			}
			f, err := fsutil.OpenFile(out, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
			if os.IsExist(err) {
				if info, err := os.Stat(out); err == nil && info.IsDir() {
					return exit.Usagef("--out: %s is a directory; specify a file", out)
				}
				if _, err := raftnode.ReadSecretFile(out); err != nil {
					return err
				}
				fmt.Fprintf(g.Stdout, "%s already exists and was kept.\n", out)
				return nil
			}
			if err != nil {
				return cmdutil.WithMkdirHint(err, out)
			}
			defer f.Close()
			if _, err := fmt.Fprintln(f, raftnode.NewSecret().Text()); err != nil {
				return err
			}
			if err := f.Sync(); err != nil {
				return err
			}
			fmt.Fprintf(g.Stdout, "%s written: copy it to every replica.\n", out)
			return nil
		},
	}
	c.Flags().StringVar(&out, "out", "", "write the secret to `FILE` (mode 0600), unless the file exists")
	return c
}
