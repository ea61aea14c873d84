package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/internal/endpoint"
)

func healthCommand(g *cmdutil.Globals) *cobra.Command {
	var live, joined bool
	var readyName string
	c := &cobra.Command{
		Use:     "health",
		Short:   "Check whether a replica is ready for traffic",
		GroupID: cmdutil.GroupInspect,
		Long: `Exits with 0 if the replica is ready. Otherwise it prints the reasons and exits
with 1. Problems on other replicas are ignored. Use it as a container or service
health check.

With --joined, the replica must also be a voter, or be up to date while all
wanted voters are reachable. Wait for this before you restart the next replica.
Because --joined fails without quorum, a startup probe also needs --ready-dns:
while that DNS name has no address, no other replica receives traffic, and
readiness is enough.`,
		Example: "  quorate health\n  quorate health --live\n  quorate health --joined",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if live && joined {
				return exit.Usagef("health: --live and --joined cannot be combined")
			}
			if readyName != "" && !joined {
				return exit.Usagef("health: --ready-dns requires --joined")
			}
			check := api.CheckReady
			if live {
				check = api.CheckLive
			} else if joined && (readyName == "" || !hasNoAddress(cmd.Context(), net.DefaultResolver, readyName)) {
				check = api.CheckJoined
			}
			request := check.Request(endpoint.None{})
			code, body, err := g.Client.RoundTrip(cmd.Context(), request)
			if err != nil {
				return err
			}
			ok := code == http.StatusOK
			if ok && string(body) != "ok\n" { // for example, --addr is a traffic port and a worker sent the response
				return g.Client.NotAdminAPIError()
			}
			var not api.NotReady
			if !ok && (json.Unmarshal(body, &not) != nil || len(not.Reasons) == 0) {
				return g.Client.StatusError(request, code, body)
			}
			switch {
			case g.Format == "json":
				if err := json.NewEncoder(g.Stdout).Encode(map[string]any{"ok": ok, "reasons": append([]string{}, not.Reasons...)}); err != nil || ok {
					return err
				}
				return exit.Code(1)
			case ok:
				fmt.Fprintln(g.Stdout, "ok")
				return nil
			}
			return fmt.Errorf("not ready: %s", strings.Join(not.Reasons, "; "))
		},
	}
	c.Flags().BoolVar(&live, "live", false, "check liveness instead of readiness")
	c.Flags().BoolVar(&joined, "joined", false, "also check that a rolling restart can continue")
	c.Flags().StringVar(&readyName, "ready-dns", "", "DNS `NAME` that resolves to the replicas that receive traffic")
	c.Flags().BoolVar(&g.NoVerify, "no-verify", false, "use TLS without verifying the replica's certificate, and send no token")
	g.AddReplicaFlags(c)
	return c
}

// hasNoAddress reports whether DNS confirms that the name has no address. A failed lookup confirms
// nothing: this replica may be the only one that is cut off from the network.
func hasNoAddress(ctx context.Context, resolver *net.Resolver, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, err := resolver.LookupHost(ctx, name)
	failure, ok := errors.AsType[*net.DNSError](err)
	return ok && failure.IsNotFound
}
