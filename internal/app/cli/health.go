package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"
)

func healthCommand(g *globals) *cobra.Command {
	var live bool
	c := &cobra.Command{
		Use:     "health",
		Short:   "Check whether a replica is ready for traffic",
		GroupID: groupInspect,
		Long: `Exits with 0 if the replica is ready. Otherwise it prints the reasons and exits
with 1. Problems on other replicas are ignored. Use it as a container or service
health check.`,
		Example: "  quorate health\n  quorate health --live",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			client, err := g.newClient()
			if err != nil {
				return err
			}
			path := "/health/ready"
			if live {
				path = "/health/live"
			}
			code, body, err := client.roundTrip(cmd.Context(), "GET", path, nil)
			if err != nil {
				return err
			}
			ok := code == http.StatusOK
			if ok && string(body) != "ok\n" { // for example, --addr is a traffic port and a worker sent the response
				return client.notAdminAPIError()
			}
			var not struct{ Reasons []string }
			if !ok && (json.Unmarshal(body, &not) != nil || len(not.Reasons) == 0) {
				return client.statusError(path, code, body)
			}
			switch {
			case g.output == "json":
				if err := json.NewEncoder(g.stdout).Encode(map[string]any{"ok": ok, "reasons": append([]string{}, not.Reasons...)}); err != nil || ok {
					return err
				}
				return exitCodeError(1)
			case ok:
				fmt.Fprintln(g.stdout, "ok")
				return nil
			}
			return fmt.Errorf("not ready: %s", strings.Join(not.Reasons, "; "))
		},
	}
	c.Flags().BoolVar(&live, "live", false, "check liveness instead of readiness")
	g.addClientFlags(c)
	return c
}
