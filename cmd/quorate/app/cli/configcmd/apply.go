package configcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

func configApplyCommand(g *cmdutil.Globals) *cobra.Command {
	var change settingsChange
	c := &cobra.Command{
		Use:   "apply FILE|DIR",
		Short: "Apply the shared settings in a file or directory to the cluster",
		Long: `Only the shared settings that FILE contains are changed, unless you add --prune.
Other settings need a reload or restart. Exits with 0 even if nothing changed.

A directory has the operator's shared.yaml, and for each balancer with a site, a
file teams/BALANCER.yaml with its applications and rules. They are merged.
Any other YAML file in the directory is refused, unless it is hidden.

Warning: static workers are removed if FILE sets shared.workers and does not
list them. Removing a worker that "workers add" has added also needs --force.
Changes affect all replicas immediately.`,
		Example: `  quorate config apply quorate.yaml --dry-run
  quorate config apply shared.yaml --prune --if-index 812 --reason "a1b2c3d"
  quorate config apply /srv/git/load-balancer --prune`,
		Args: cobra.ExactArgs(1),
		RunE: cmdutil.InterruptibleCommand(func(cmd *cobra.Command, args []string) error {
			conf, err := loadSharedSettings(args[0])
			if err != nil {
				return err
			}
			if err := sharedsettings.CheckChange(conf.Config, change.Prune); err != nil {
				return localconfig.Error{Err: exit.Unprefixed(err)}
			}
			g.PrintConfigWarnings(conf.Config)
			for _, e := range conf.WrongBeside() {
				g.PrintWarning(e.String())
			}
			if !conf.Given("shared") && change.Prune {
				return exit.Usage(errors.New(args[0] + " contains no shared settings, so --prune would reset all of them"))
			} else if !conf.Given("shared") {
				g.PrintWarning(args[0] + " contains no shared settings, so there is nothing to apply. A replica reads its other settings at startup, and \"quorate reload\" applies some of them")
			}
			raw, did, err := change.send(cmd.Context(), g.Client, conf.SharedText())
			if endpoint.CodeOf(err) == endpoint.SettingsChanged {
				return textfmt.WithHint(fmt.Errorf("config apply: %w", err), "`quorate config history` shows the author. Review that change, and repeat the dry run")
			} else if err != nil {
				return fmt.Errorf("config apply: %s%w", conf.placeOfRefusal(err), err)
			}
			conf.addPlaces(did.Doubts)
			return change.report(g, raw, did)
		}),
	}
	change.addFlags(c)
	c.Flags().BoolVar(&change.Prune, "prune", false, "reset the shared settings that FILE omits to their defaults")
	g.AddClientFlags(c)
	return c
}

// A settingsChange is a request to change the shared settings.
type settingsChange struct{ api.SettingsRequest }

func (s *settingsChange) addFlags(c *cobra.Command) {
	c.Flags().StringVar(&s.Reason, "reason", "", "`TEXT` to record in the history")
	c.Flags().BoolVar(&s.DryRun, "dry-run", false, "only show the changes; exit with 3 if there are any")
	c.Flags().BoolVar(&s.Force, "force", false, "change sites or rules even if clients lose an application, reach another one or escape an access rule")
	c.Flags().Func("if-index", "refuse if the settings have changed since the dry run that printed `N`", func(v string) error {
		if n, err := strconv.ParseUint(v, 10, 64); err != nil || n == 0 {
			return errors.New("must be the index that a dry run has printed")
		}
		s.IfIndex = &v
		return nil
	})
}

// send applies a configuration, and returns the response.
func (s settingsChange) send(ctx context.Context, c *client.Client, text []byte) ([]byte, *api.Settings, error) {
	s.Configuration = text
	c.HTTP.Timeout = client.StateTimeout
	did, raw, err := api.ChangeSettings.Call(ctx, c, s.SettingsRequest)
	return raw, &did, err
}

// report prints a response, and returns the error that sets the exit code.
func (s settingsChange) report(g *cmdutil.Globals, raw []byte, did *api.Settings) error {
	warnAboutSettings(g, did)
	g.WarnUnconfirmed(did.Unconfirmed)
	if g.Format == "json" {
		g.Stdout.Write(raw)
	} else {
		printSettings(g.Stdout, *did)
	}
	if s.DryRun && len(did.Changes) > 0 {
		return exit.Code(3)
	}
	return nil
}

func warnAboutSettings(g *cmdutil.Globals, did *api.Settings) {
	for _, what := range append(did.Unmet, did.Doubts...) {
		g.PrintWarning(what)
	}
	g.WarnAboutImpact(did.Impact)
}

// printSettings prints the diff, and then each change other than that of a list, because the diff omits default values.
func printSettings(w io.Writer, did api.Settings) {
	if len(did.Changes) == 0 {
		fmt.Fprintln(w, "No change.")
		return
	}
	if did.Diff != "" {
		fmt.Fprintln(textfmt.Unedited(w), did.Diff)
		did.Changes = slices.DeleteFunc(slices.Clone(did.Changes), func(c api.SettingChange) bool { return strings.HasPrefix(c.To, "[") })
	}
	width := 0
	for _, c := range did.Changes {
		width = max(width, len(c.Key))
	}
	for _, c := range did.Changes {
		from, to := textfmt.Differing(c.From, c.To)
		fmt.Fprintf(textfmt.Unedited(w), "%-*s   %s -> %s\n", width, c.Key, from, to)
	}
	if did.Index > 0 {
		fmt.Fprintf(w, "Applied at index %d.\nTo undo it: quorate config revert --to %d\n", did.Index, did.BaseIndex)
	} else if did.BaseIndex > 0 {
		fmt.Fprintf(w, "To apply exactly this change, use --if-index %d.\n", did.BaseIndex)
	}
}

// errNoReplica means that no replica runs at the file's admin address, and the user has named no other.
var errNoReplica = errors.New("no replica is running")

// previewApply performs a dry run of `config apply` against the replica that the file configures, and sets
// g.Client. That replica has a second to show that it is running, and then as long as `config apply` would wait.
func previewApply(ctx context.Context, g *cmdutil.Globals, file string, conf *config.Config) (api.Settings, error) {
	namedAddr := os.Getenv("QUORATE_ADDR")
	g.Addr = cmp.Or(namedAddr, conf.Admin.Address)
	g.TokenFile = os.Getenv("QUORATE_TOKEN_FILE")
	var err error
	g.Client, err = g.NewClient(&g.Streams)
	if err != nil {
		return api.Settings{}, err
	}
	g.Client.HTTP.Timeout = time.Second
	// The file can contain secrets, so a server that lacks this endpoint does not receive it.
	_, err = g.Client.Do(ctx, api.CheckLive.Request(endpoint.None{}))
	if namedAddr == "" && errors.Is(err, syscall.ECONNREFUSED) {
		return api.Settings{}, errNoReplica
	} else if err != nil {
		return api.Settings{}, err
	}
	if info, err := os.Stat(file); err != nil || !(info.Mode().IsRegular() || info.IsDir()) {
		return api.Settings{}, errors.New("a pipe cannot be read again")
	}
	// Load the file alone, without overrides from the environment or --set.
	shared, err := loadSharedSettings(file)
	if err != nil {
		return api.Settings{}, err
	}
	_, did, err := settingsChange{api.SettingsRequest{DryRun: true}}.send(ctx, g.Client, shared.SharedText())
	shared.addPlaces(did.Doubts)
	return *did, err
}
