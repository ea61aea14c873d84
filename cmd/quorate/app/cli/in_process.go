package cli

import (
	"context"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/deploy"
)

// RunTrafficCommand runs drain, hold, release, rollout or workers for a test that needs many thousands of
// them. Unlike Main, it reuses the connections of a transport, and registers no completions, which cobra
// never frees.
func RunTrafficCommand(ctx context.Context, transport http.RoundTripper, args []string, output io.Writer) error {
	constructors := map[string]func(*cmdutil.Globals) *cobra.Command{
		"drain":   deploy.DrainCommand,
		"hold":    deploy.HoldCommand,
		"release": deploy.ReleaseCommand,
		"rollout": deploy.RolloutCommand,
		"workers": workersCommand,
	}
	c := constructors[args[0]](&cmdutil.Globals{Stdout: output, Stderr: output, Transport: transport})
	c.SilenceUsage = true
	c.SilenceErrors = true
	c.CompletionOptions.DisableDefaultCmd = true
	c.SetArgs(args[1:])
	return c.ExecuteContext(ctx)
}
