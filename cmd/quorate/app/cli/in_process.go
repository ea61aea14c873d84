package cli

import (
	"context"
	"io"
	"net/http"

	"github.com/spf13/cobra"
)

// RunTrafficCommand runs drain, hold, release, rollout or workers for a test that needs many thousands of
// them. Unlike Main, it reuses the connections of a transport, and registers no completions, which cobra
// never frees.
func RunTrafficCommand(ctx context.Context, transport http.RoundTripper, args []string, output io.Writer) error {
	constructors := map[string]func(*globals) *cobra.Command{
		"drain":   drainCommand,
		"hold":    holdCommand,
		"release": releaseCommand,
		"rollout": rolloutCommand,
		"workers": workersCommand,
	}
	c := constructors[args[0]](&globals{stdout: output, stderr: output, transport: transport})
	c.SilenceUsage = true
	c.SilenceErrors = true
	c.CompletionOptions.DisableDefaultCmd = true
	c.SetArgs(args[1:])
	return c.ExecuteContext(ctx)
}
