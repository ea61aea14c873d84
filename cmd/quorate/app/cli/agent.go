package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/quorate/app/agent"
	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/hostport"
	"github.com/quorate/quorate/internal/textfile"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/workertoken"
)

const defaultAgentAlias = "localhost"

func agentCommand(g *cmdutil.Globals) *cobra.Command {
	var copyTo string
	var tokenFile string // the agent sends this token in MCMP URLs, so it must never be g.TokenFile
	a := agent.Config{Credentials: func() (string, *tls.Config, error) { return agentCredentials(g, tokenFile) }}
	c := &cobra.Command{
		Use:     "agent --mcmp ADDR,... --port PORT [flags] [-- COMMAND...]",
		Short:   "Register and drain a server that has no mod_cluster client",
		GroupID: cmdutil.GroupStart,
		Long: `The agent runs COMMAND, registers it as a worker when it is ready, and withdraws
it while it is not. On SIGTERM or Ctrl-C, it drains the worker and only then
stops COMMAND. A second signal skips the drain, and a third kills COMMAND. The
agent exits with the status of COMMAND. Without COMMAND, it watches the port.
With --scheme tcp, it stops connecting once the port has accepted, unless you
set --ready.

Each flag has an environment variable, such as QUORATE_AGENT_STOP_TIMEOUT for
--stop-timeout.`,
		Example: `  quorate agent --mcmp lb1,lb2,lb3 --port 8080 -- java -jar shop.jar
  quorate agent --mcmp lb1,lb2,lb3 --port 3000 --ready /health -- node app.js
  quorate agent --mcmp lb1,lb2,lb3 --port 9090 --ready grpc -- ./orders
  quorate agent --mcmp lb1,lb2,lb3 --port 1883 --scheme tcp --balancer mqtt`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && cmd.ArgsLenAtDash() != 0 {
				return exit.Usagef("agent: unexpected argument %q: put -- before the command, and separate list items with commas", args[0])
			}
			a.Command = args
			err := setFlagsFromEnv(cmd.LocalNonPersistentFlags(), "QUORATE_AGENT_")
			if err == nil && copyTo != "" {
				return copyExecutable(copyTo)
			} else if err == nil {
				err = completeAgent(g, &a)
			}
			if err != nil {
				return exit.Usagef("agent: %w", err)
			}
			return runAgent(cmd.Context(), g, a)
		},
	}
	f := c.Flags()
	f.SetInterspersed(false)
	f.StringSliceVar(&a.Replicas, "mcmp", nil, "MCMP addresses of all replicas, `ADDR,...`; the default port is 6666, and https:// selects TLS")
	f.IntVar(&a.Port, "port", 0, "`PORT` of the application")
	f.StringVar(&a.Name, "name", "", "worker `NAME` and route (default: the host name and the port)")
	f.StringVar(&a.Host, "host", "", "`ADDRESS` to register (default: the local address towards the replicas)")
	f.StringVar(&a.Scheme, "scheme", "http", "`PROTOCOL` of the application: http, https, ajp or tcp")
	f.StringSliceVar(&a.Contexts, "context", []string{"/"}, "context `PATH` to serve; repeatable")
	f.StringSliceVar(&a.Aliases, "alias", []string{defaultAgentAlias}, "`HOST` name to serve; repeatable")
	f.StringVar(&a.Balancer, "balancer", "", "balancer `NAME` (default shared.default_balancer; required for tcp)")
	f.StringVar(&a.Domain, "domain", "", "`NAME` of the domain that is preferred for failover")
	f.StringVar(&a.Zone, "zone", "", "`NAME` of the zone, if the address does not show it")
	f.StringVar(&a.Load, "load", "100", "load `FACTOR`: 1 to 100, 0 for a standby, cpu, or the path or URL of a page that returns it")
	f.StringVar(&a.Ready, "ready", "", "`PATH` or URL that returns 2xx or 3xx while the application is ready, or grpc[:SERVICE] for the gRPC health protocol (default: a TCP connection)")
	f.DurationVar(&a.CheckInterval, "check-interval", 2*time.Second, "time between readiness checks, and their timeout")
	f.DurationVar(&a.StatusInterval, "status-interval", 5*time.Second, "time between reports of the load factor")
	f.DurationVar(&a.Idle, "idle", 0, "before stopping, serve existing sessions until there has been no request for this time")
	f.DurationVar(&a.StopTimeout, "stop-timeout", 25*time.Second, "maximum duration of the drain, including --idle")
	f.StringVar(&tokenFile, "token-file", "", "`FILE` that contains a token from mcmp.tokens_file")
	f.StringVar(&copyTo, "copy-to", "", "only copy this binary to `FILE`, for an init container")
	g.AddTLSFlags(f)
	return c
}

// setFlagsFromEnv sets each flag that was not specified from the variable with the prefix and its name.
func setFlagsFromEnv(flags *pflag.FlagSet, prefix string) (err error) {
	flags.VisitAll(func(f *pflag.Flag) {
		name := prefix + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
		if value := strings.TrimSpace(os.Getenv(name)); value != "" && !f.Changed && err == nil {
			if err = flags.Set(f.Name, value); err != nil {
				err = fmt.Errorf("%s: %w", name, err)
			}
		}
	})
	return err
}

// completeAgent validates the flags, and fills in the defaults that depend on other flags.
func completeAgent(g *cmdutil.Globals, a *agent.Config) error {
	fixed, err := strconv.Atoi(a.Load)
	isFixed := err == nil
	if a.Ready == "grpc" {
		a.Ready = agent.ReadyByGRPC
	}
	service, isGRPC := strings.CutPrefix(a.Ready, agent.ReadyByGRPC)
	isValidGRPC := isGRPC && a.SpeaksHTTP() && !strings.ContainsAny(service, "/: ")
	isMeasured := a.Load == agent.LoadFromCPU || isPage(a.Load, a.Scheme)
	isValidLoad := isMeasured
	if isFixed {
		isValidLoad = fixed >= 0 && fixed <= 100
	}
	switch {
	case len(a.Replicas) == 0:
		return errors.New("--mcmp is required: specify the MCMP addresses of the replicas")
	case a.Port == 0:
		return errors.New("--port is required: specify the port on which the application listens")
	case a.Port < 1 || a.Port > 65535:
		return fmt.Errorf("--port: %d: must be 1 to 65535", a.Port)
	case !slices.Contains([]string{"http", "https", "ajp", fsm.TypeTCP}, a.Scheme):
		return fmt.Errorf("--scheme: %q: must be http, https, ajp or tcp", a.Scheme)
	case hasCredentials(a.Ready) || hasCredentials(a.Load):
		return errors.New("--ready and --load: a URL must not contain credentials")
	case a.Ready != "" && !isPage(a.Ready, a.Scheme) && !isValidGRPC:
		return fmt.Errorf("--ready: %q: must be an http or https URL or, unless --scheme is ajp or tcp, a path that starts with /, grpc or grpc:SERVICE", a.Ready)
	case a.Load == agent.LoadFromCPU && (len(a.Command) == 0 || !agent.CanMeasureCPU):
		return errors.New("--load cpu requires a command to run, and Linux or Windows")
	case !isValidLoad:
		return fmt.Errorf("--load: %q: must be 0 to 100, cpu, an http or https URL or, unless --scheme is ajp or tcp, a path that starts with /", a.Load)
	case a.CheckInterval < 100*time.Millisecond:
		return fmt.Errorf("--check-interval: %s: must be at least 100ms", a.CheckInterval)
	case a.StatusInterval < time.Second || a.StatusInterval > time.Minute:
		return fmt.Errorf("--status-interval: %s: must be 1s to 1m", a.StatusInterval)
	case a.Idle < 0:
		return fmt.Errorf("--idle: %s: must not be negative", a.Idle)
	case a.Idle > 0 && a.Scheme == fsm.TypeTCP:
		return errors.New("--idle: a TCP worker has no sessions; use --stop-timeout to limit the wait for its open connections")
	case a.StopTimeout <= a.Idle:
		return fmt.Errorf("--stop-timeout: %s: must be longer than --idle (%s), because it limits the whole drain", a.StopTimeout, a.Idle)
	case len(a.Aliases) == 0:
		return errors.New("--alias: must list at least one host name")
	}
	if a.Name == "" {
		host, _ := os.Hostname()
		host, _, _ = strings.Cut(cmp.Or(host, "worker"), ".")
		if len(host) > 58 { // a name has at most 64 bytes, and the names of pods differ at their end
			host = host[len(host)-58:]
		}
		a.Name = host + "-" + strconv.Itoa(a.Port)
	}
	if err := normalizeAgentWorker(a); err != nil {
		return err
	}
	if _, _, err := a.Credentials(); err != nil {
		return err
	}
	for i, address := range a.Replicas {
		if address = strings.TrimSpace(address); !strings.Contains(address, "://") && g.CAFile+g.CertFile != "" {
			address = "https://" + address
		} else if !strings.Contains(address, "://") {
			address = "http://" + address
		}
		u, err := url.Parse(address)
		if err != nil || !isPage(address, "") {
			return fmt.Errorf("--mcmp: %q: must be HOST, HOST:PORT or https://HOST:PORT", a.Replicas[i])
		} else if u.User != nil || strings.Trim(u.Path, "/")+u.RawQuery != "" {
			return fmt.Errorf("--mcmp: %s must have no path or credentials; a token belongs in --token-file", u.Host)
		}
		a.Replicas[i] = u.Scheme + "://" + net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), cmdutil.DefaultMCMPPort))
	}
	return nil
}

// normalizeAgentWorker applies the rules for static workers to the worker of an agent.
func normalizeAgentWorker(a *agent.Config) error {
	if a.Host = strings.Trim(a.Host, "[]"); hostport.IsWildcard(a.Host) {
		a.Host = ""
	}
	hosts := slices.DeleteFunc(slices.Clone(a.Aliases), func(alias string) bool { return alias == "*" })
	scheme := "http"
	if a.Scheme == fsm.TypeTCP {
		scheme = fsm.TypeTCP
		hosts = slices.DeleteFunc(hosts, func(alias string) bool { return alias == defaultAgentAlias })
	}
	item, _ := json.Marshal(staticWorker{Name: a.Name, URL: scheme + "://" + net.JoinHostPort(cmp.Or(a.Host, "localhost"), "80"), // cannot fail
		Contexts: a.Contexts, Hosts: hosts, Balancer: a.Balancer, Domain: a.Domain, Zone: a.Zone})
	w, err := config.LoadWorker(item)
	if all, ok := errors.AsType[config.Errors](err); ok && all.List[0].Key == "url" {
		return fmt.Errorf("--host: %q: must be a host name or an IP address, without a port", a.Host)
	} else if ok && all.List[0].Key == "name" {
		return fmt.Errorf("--%w", withFlagName(err))
	} else if err != nil {
		return withFlagName(err)
	}
	w = w.Canonical("")
	if len(hosts) < len(a.Aliases) {
		w.Hosts = slices.Insert(w.Hosts, 0, "*") // unlike a static worker, an agent also registers the other aliases
	}
	if w.IsTCP() {
		w.Hosts = []string{fsm.TCPAlias}
	}
	a.Contexts = w.ContextPaths()
	a.Aliases = w.Hosts
	return nil
}

func hasCredentials(s string) bool {
	u, err := url.Parse(s)
	return err == nil && u.User != nil
}

// isPage reports whether s is an HTTP URL, or a path on a server with the given scheme.
func isPage(s, scheme string) bool {
	if strings.HasPrefix(s, "/") {
		s = scheme + "://localhost" + s
	}
	u, err := url.Parse(s)
	if err != nil {
		return false
	}
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	return isHTTP && u.Hostname() != "" && client.ValidPort(u.Port())
}

// agentCredentials implements agent.Config.Credentials. It uses the first token, so that it also accepts
// a copy of mcmp.tokens_file.
func agentCredentials(g *cmdutil.Globals, tokenFile string) (token string, conf *tls.Config, err error) {
	if conf, _, err = g.ClientTLS(); err != nil || tokenFile == "" {
		return "", conf, err
	}
	text, err := textfile.Text(tokenFile)
	if err != nil {
		return "", nil, fmt.Errorf("--token-file: %w", err)
	}
	for n, written := range textfile.Lines(text) {
		line, err := workertoken.Parse(written)
		if err != nil {
			return "", nil, fmt.Errorf("--token-file: %s:%d: %w", tokenFile, n, err)
		}
		if strings.ContainsFunc(line.Token, func(r rune) bool { return r <= ' ' || r > '~' || r == '/' || r == '?' }) {
			return "", nil, fmt.Errorf("--token-file: %s:%d: must be a token without spaces, / or ?", tokenFile, n)
		}
		return line.Token, conf, nil
	}
	return "", nil, fmt.Errorf("--token-file: %s contains no token", tokenFile)
}

func runAgent(ctx context.Context, g *cmdutil.Globals, a agent.Config) error {
	stops := make(chan os.Signal, 3)
	signal.Notify(stops, os.Interrupt, syscall.SIGTERM)
	if textfmt.IsTerminal(g.Stderr) && !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(stops, syscall.SIGHUP)
	}
	defer signal.Stop(stops)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // Ctrl-C can end the reader of the log before the drain
	a.Stops = stops
	a.Log = slog.New(slog.NewTextHandler(g.Stderr, nil)).With("agent", a.Name)
	a.Supervisor = hostenv.OpenSupervisor(a.Log)
	status, err := agent.Run(ctx, a)
	if err != nil {
		return exit.Usagef("agent: cannot start the command: %w", err)
	} else if status != 0 {
		return exit.Code(status)
	}
	return nil
}

// copyExecutable exists because the container image has no cp.
func copyExecutable(to string) error {
	from, err := os.Executable()
	var program []byte
	if err == nil {
		program, err = os.ReadFile(from)
	}
	if err == nil {
		err = os.WriteFile(to, program, 0o755)
	}
	if err != nil {
		return fmt.Errorf("agent: --copy-to: %w", err)
	}
	return nil
}
