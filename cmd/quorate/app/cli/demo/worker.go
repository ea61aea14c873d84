package demo

import (
	"cmp"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/hostport"
	"github.com/quorate/quorate/internal/workertoken"
	"github.com/quorate/quorate/mcmp/client"
)

func demoWorkerCommand(g *cmdutil.Globals) *cobra.Command {
	w := localcluster.WorkerConfig{}
	var mcmp, contexts, domain, balancer string
	var errorRate float64
	c := &cobra.Command{
		Use:   "worker --name N --mcmp ADDR,...",
		Short: "Run an example worker",
		Long: `A small web server that registers through MCMP, as Tomcat and WildFly do. Each
context counts the visits of a session and serves the pages "slow", "echo"
and "plain".`,
		Example: `  quorate demo worker --name w1 --mcmp 127.0.0.1:6666
  quorate demo worker --name w5 --mcmp lb1,lb2 --context /shop`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if w.Name == "" {
				return exit.Usagef("demo worker: --name is required")
			}
			// Fail early on an invalid name, because the replicas would reject every registration
			// attempt.
			if len(w.Name) > 63 || strings.ContainsAny(w.Name, "<>\"'\\, \t") {
				return exit.Usagef("demo worker: --name: %q: must be at most 63 bytes, without spaces, commas, quotes, < > or \\", w.Name)
			}
			if mcmp == "" {
				return exit.Usagef("demo worker: --mcmp is required: specify the MCMP addresses of the replicas")
			}
			for p := range strings.SplitSeq(mcmp, ",") {
				w.Balancers = append(w.Balancers, hostport.WithDefaultPort(strings.TrimSpace(p), cmdutil.DefaultMCMPPort))
			}
			for p := range strings.SplitSeq(contexts, ",") {
				if !strings.HasPrefix(p, "/") {
					return exit.Usagef("demo worker: --context: %q: must start with /", p)
				}
				w.Contexts = append(w.Contexts, p)
			}
			if !(errorRate >= 0 && errorRate <= 1) {
				return exit.Usagef("demo worker: --error-rate: %v: must be 0 to 1", errorRate)
			}
			if balancer != "" && !workertoken.IsBalancerName(balancer) {
				return exit.Usagef("demo worker: --balancer: %q: %s", balancer, workertoken.BalancerNameRule)
			}
			makeVersion(&w, domain, errorRate, new(atomic.Int64))
			registerVersion := w.Registration
			w.Registration = func(c *client.Config) {
				registerVersion(c)
				c.Node.Balancer = cmp.Or(balancer, c.Node.Balancer)
			}
			w.Log = slog.New(slog.NewTextHandler(g.Stderr, nil))
			started, err := localcluster.NewWorker(w)
			if err != nil {
				return err
			}
			fmt.Fprintf(g.Stdout, "worker %s serves %s on %s\n", w.Name, strings.Join(w.Contexts, " "), started.Address)
			started.Run(cmd.Context())
			return nil
		},
	}
	f := c.Flags()
	f.StringVar(&w.Name, "name", "", "worker `NAME` (JVMRoute)")
	f.StringVar(&mcmp, "mcmp", "", "MCMP addresses of the replicas, `ADDR,...`; the default port is "+cmdutil.DefaultMCMPPort)
	f.StringVar(&w.Listen, "listen", "", "listen `ADDR` (default: a free port, on loopback if the replicas are local)")
	f.StringVar(&contexts, "context", "/shop,/api", "context paths, `PATH,...`")
	f.StringVar(&domain, "domain", "", "`NAME` of the domain (load-balancing group)")
	f.StringVar(&balancer, "balancer", "", "`NAME` of the balancer (default: shared.default_balancer)")
	f.Float64Var(&errorRate, "error-rate", 0, "`FRACTION` of requests that get 500")
	f.DurationVar(&w.Period, "period", 10*time.Second, "interval between STATUS messages")
	return c
}
