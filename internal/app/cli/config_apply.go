package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"
	"os"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/app/server"
	"github.com/quorate/quorate/internal/base/textfile"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/spf13/cobra"
)

func configApplyCommand(g *globals) *cobra.Command {
	var dry bool
	var reason string
	c := &cobra.Command{
		Use:   "apply FILE",
		Short: "Apply the shared settings in a file to the running cluster",
		Long: `Only the shared settings that FILE contains are changed. Other settings need a
reload or restart. Exits with 0 even if nothing changed.

Warning: changes affect all replicas immediately. If FILE sets shared.workers,
static workers that it does not list are removed.`,
		Example: `  quorate config apply quorate.yaml --dry-run
  quorate config apply quorate.yaml`,
		Args: cobra.ExactArgs(1),
		RunE: interruptibleCommand(func(cmd *cobra.Command, args []string) error {
			written, err := textfile.Read(args[0], config.MaxFile)
			if err != nil {
				return server.ConfigError{Err: fmt.Errorf("config apply: %w", err)}
			}
			conf, err := config.LoadShared(args[0], written)
			if err == nil {
				err = server.CheckRules(conf)
			}
			if err != nil {
				return server.ConfigError{Err: unprefixedError{err}}
			}
			g.printConfigWarnings(conf)
			for _, e := range config.WrongBeside(args[0], written) {
				g.printWarning(e.String())
			}
			if !conf.Given("shared") {
				g.printWarning(args[0] + " contains no shared settings, so there is nothing to apply. A replica reads its other settings at startup, and \"quorate reload\" applies some of them")
			}
			var did admin.Settings
			g.client.http.Timeout = stateTimeout
			raw, err := g.client.applySettings(cmd.Context(), conf, dry, reason, &did)
			if err != nil {
				return fmt.Errorf("config apply: %w", err)
			}
			for _, what := range append(did.Unmet, did.Doubts...) {
				g.printWarning(what)
			}
			g.warnUnconfirmed(did.Unconfirmed)
			if g.output == "json" {
				g.stdout.Write(raw)
			} else {
				printSettings(g.stdout, &did)
			}
			if dry && len(did.Changes) > 0 {
				return exitCodeError(3)
			}
			return nil
		}),
	}
	c.Flags().StringVar(&reason, "reason", "", "`TEXT` to record in the history")
	c.Flags().BoolVar(&dry, "dry-run", false, "only show the changes; exit with 3 if there are any")
	g.addClientFlags(c)
	return c
}

// applySettings sends the shared settings in conf to the cluster. It decodes the response into the
// last argument and also returns the raw body.
func (c *apiClient) applySettings(ctx context.Context, conf *config.Config, dry bool, reason string, did *admin.Settings) ([]byte, error) {
	path := fmt.Sprintf("/api/v1/settings?dry_run=%v&reason=%s", dry, url.QueryEscape(reason))
	raw, err := c.do(ctx, "POST", path, conf.SharedText())
	if err == nil {
		err = c.decode(path, raw, did)
	}
	return raw, err
}

func printSettings(w io.Writer, did *admin.Settings) {
	if len(did.Changes) == 0 {
		fmt.Fprintln(w, "No change.")
		return
	}
	width := 0
	for _, c := range did.Changes {
		width = max(width, len(c.Key))
	}
	for _, c := range did.Changes {
		from, to := textfmt.Differing(c.From, c.To)
		fmt.Fprintf(w, "%-*s   %s -> %s\n", width, c.Key, from, to)
	}
	if did.Index > 0 {
		fmt.Fprintf(w, "Applied at index %d.\n", did.Index)
	}
}

// previewApply performs a dry run of `config apply` against the replica that the file configures.
// It returns an empty result if that replica does not respond within a second.
func (g *globals) previewApply(ctx context.Context, file string, conf *config.Config) (would admin.Settings) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	g.addr, g.tokenFile = cmp.Or(os.Getenv("QUORATE_ADDR"), conf.Admin.Address), os.Getenv("QUORATE_TOKEN_FILE")
	client, err := g.newClient()
	if err != nil {
		return would
	}
	written, err := textfile.Read(file, config.MaxFile)
	if err != nil {
		return would
	}
	// Load the file alone, without overrides from the environment or --set.
	if shared, err := config.LoadShared(file, written); err == nil {
		client.applySettings(ctx, shared, true, "", &would)
	}
	return would
}
