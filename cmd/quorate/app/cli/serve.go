package cli

import (
	"fmt"
	stdlog "log"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/output"
	"github.com/quorate/quorate/cmd/quorate/app/handover"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/cmd/quorate/app/logging"
	"github.com/quorate/quorate/cmd/quorate/app/server"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/textfmt"
)

func serveCommand(g *cmdutil.Globals) *cobra.Command {
	var finalize bool
	c := &cobra.Command{
		Use:        "serve",
		Short:      "Run a replica",
		SuggestFor: []string{"start", "run"},
		GroupID:    cmdutil.GroupStart,
		Long: `Without a configuration file, the replica runs standalone: workers register on
127.0.0.1:6666, clients connect to port 8080, and data is stored in
./quorate-data.

SIGTERM or Ctrl-C starts a graceful shutdown; a second signal stops the replica
immediately. SIGHUP reloads the configuration, and SIGUSR1 reopens log files.
"quorate reload" does the same on all platforms. SIGUSR2 is "quorate restart".`,
		Example: `  quorate serve
  quorate serve --config /etc/quorate/quorate.yaml
  quorate serve --set traffic.listeners=:8000`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			predecessor, err := handover.Inherit(cmd.Context())
			if err != nil {
				return err
			}
			if predecessor != nil {
				defer func() { predecessor.Leave(err) }()
			}
			conf, err := g.LoadConfig()
			if err != nil {
				return err
			}
			o, err := serverOptions(g, conf)
			if err != nil {
				return err
			}
			defer o.Logs.Close()
			o.Command = os.Args
			o.Finalize = finalize
			o.Predecessor = predecessor
			if textfmt.IsTerminal(g.Stderr) {
				o.Ready = func(listening api.Addresses, workers int) {
					output.PrintWithTimeout(g.Stderr, readyText(conf, listening, workers))
				}
			}
			prepareProcess(o.Logs.Logger)
			return server.New(o).Run(cmd.Context())
		},
	}
	g.AddConfigFlags(c)
	c.Flags().BoolVar(&finalize, "finalize", false, "raise older data to log schema 10, that of 0.9.0, without a routing check")
	return c
}

// prepareProcess changes the process-wide settings that a replica needs. Server.Run leaves them
// alone, so that a test can run a replica in its own process.
func prepareProcess(log *slog.Logger) {
	// Redirect the standard logger, because net/http's Transport reports unsolicited responses only
	// there.
	stdlog.SetFlags(0)
	stdlog.SetOutput(slog.NewLogLogger(log.Handler(), slog.LevelDebug).Writer())
	// A write to a closed pipe, as when the log reader exits, must not terminate the replica.
	signal.Ignore(syscall.SIGPIPE)
	// A crash must end with SIGABRT. Go's default exit code for a panic, 2, means an invalid
	// configuration here, and a service manager would not restart the replica.
	debug.SetTraceback("crash")
	hostenv.LimitMemory(log)
}

// serverOptions opens the logs and returns the server options for serve and recover.
func serverOptions(g *cmdutil.Globals, conf *config.Config) (server.Options, error) {
	logs, err := logging.Open(conf, textfmt.Exact(g.Stdout), textfmt.Exact(g.Stderr))
	return server.Options{Config: conf, ConfigFile: g.ConfigFile, Reload: g.ReadConfig, Logs: logs,
		Version: version, Revision: revision, WriteVersion: writeVersion, CheckLog: checkLog}, err
}

// readyText returns the startup banner: the listen addresses and, if no workers are registered,
// the setting that workers need.
func readyText(conf *config.Config, a api.Addresses, workers int) string {
	var w strings.Builder
	data, _ := filepath.Abs(conf.Replica.DataDir)
	fmt.Fprintf(&w, "quorate %s: replica %s, data in %s\n\n", version, conf.Replica.Name, data)
	traffic := api.Replica{Addresses: api.Addresses{Traffic: a.Traffic, TCP: a.TCP}}.ShownTrafficAddresses()
	for _, row := range [][2]string{{"traffic", strings.Join(traffic, " ")}, {"mcmp", strings.Join(a.MCMP, " ")}, {"admin", a.Admin}, {"metrics", a.Metrics},
		{"cluster", a.Cluster}, {"gossip", a.Gossip}, {"console", server.ConsoleURL(conf, a.Admin)}} {
		if row[1] != "" {
			fmt.Fprintf(&w, "  %-8s %s\n", row[0], row[1])
		}
	}
	if workers == 0 && len(a.MCMP) > 0 {
		fmt.Fprintf(&w, "\nNo workers are registered. Configure your workers with proxyList=\"%s\"\n", strings.Join(a.MCMP, ","))
	}
	fmt.Fprintln(&w)
	return w.String()
}
