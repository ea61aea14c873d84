package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/compare"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/internal/textfmt"
)

// comparison holds the flags of `quorate compare`.
type comparison struct {
	*cmdutil.Globals
	compare.Options
	input                     httpdFlags
	oldURL, newURL, logFormat string
	logs, httpd, hosts        []string
	mcmpURL                   string
	mcmp                      []compare.Proxy // the parsed mcmpURL, if any
	contexts                  []string
	rate                      float64
	maxRequests               int
}

func compareCommand(g *cmdutil.Globals) *cobra.Command {
	x := &comparison{Globals: g}
	c := &cobra.Command{
		Use:     "compare",
		Short:   "Compare the responses of the old and the new proxy",
		GroupID: cmdutil.GroupStart,
		Long: `Sends the same GET and HEAD requests to both proxies, and reports differences in
status, redirect target, security and caching headers, and media type. The
requests come from access logs, an httpd configuration, or both. The exit code
is 1 if there are differences, and 2 if the comparison could not be completed.

With mod_cluster, it also requests every registered context under every host.
It reads the contexts from the old proxy's MCMP port.

Warning: your applications' data can change, because the requests reach them.
Remove log lines for GET requests that change data.`,
		Example: `  quorate compare --old http://lb --new http://lb:8080 --httpd /etc/httpd
  quorate compare --old http://a --new http://b --log log.gz --host shop.example
  quorate compare --old http://a --new http://b --log - --config quorate.yaml`,
		Args: cobra.NoArgs,
		RunE: cmdutil.InterruptibleCommand(func(cmd *cobra.Command, _ []string) error {
			if err := x.checkFlags(); err != nil {
				return exit.Usage(err)
			}
			report, err := x.run(cmd.Context())
			if errors.Is(err, context.Canceled) {
				return err
			} else if report != nil && report.Requests > 0 {
				err = cmp.Or(err, x.printReport(report))
			}
			switch {
			case err != nil:
				return localconfig.Error{Err: err} // exit code 1 is reserved for differences
			case report.Different > 0:
				return exit.Code(1)
			case report.Failed > 0:
				return exit.Code(2)
			}
			return nil
		}),
	}
	f := c.Flags()
	f.StringVar(&x.oldURL, "old", "", "`URL` of the proxy to be replaced")
	f.StringVar(&x.newURL, "new", "", "`URL` of quorate's traffic listener")
	f.StringArrayVar(&x.logs, "log", nil, "take requests from the access log `FILE`, which can be gzipped; - is stdin (repeatable)")
	f.StringVar(&x.logFormat, "log-format", "", "httpd LogFormat `STRING` of the logs (default: detect common, combined and vhost_combined)")
	f.StringArrayVar(&x.httpd, "httpd", nil, "derive requests from the httpd configuration in `PATH`, a file or directory (repeatable)")
	f.StringArrayVar(&x.hosts, "host", nil, "host `NAME` for requests that have none (repeatable; default: the host of --old)")
	f.StringVar(&x.mcmpURL, "mcmp", "", "read the registered contexts from the MCMP listener at `URL` (default: the port in --httpd, on the host of --old)")
	f.StringArrayVar(&x.contexts, "context", nil, "registered context `PATH`, instead of --mcmp (repeatable)")
	f.StringVar(&g.ConfigFile, "config", os.Getenv("QUORATE_CONFIG"), "configuration `FILE` of the new proxy, to name the responsible rules (QUORATE_CONFIG)")
	f.StringArrayVarP(&x.Headers, "header", "H", nil, "add the header `'NAME: VALUE'` to every request (repeatable)")
	f.Float64Var(&x.rate, "rate", 20, "send at most `N` requests per second to each proxy")
	f.IntVar(&x.maxRequests, "max-requests", 2000, "compare a sample of at most `N` distinct requests, plus the registered contexts")
	f.DurationVar(&x.Timeout, "timeout", 10*time.Second, "maximum `TIME` to wait for the response headers")
	f.BoolVar(&g.NoVerify, "no-verify", false, "do not verify the proxies' certificates")
	x.input.addFlags(c)
	g.AddTLSFlags(f)
	g.AddOutputFlag(c)
	return c
}

func (x *comparison) printReport(report *compare.Report) error {
	if x.Format == "json" {
		return x.PrintJSON(report)
	}
	if report.Print(x.Stdout, x.ColourMode()); report.Different > 0 && x.ConfigFile == "" {
		fmt.Fprintln(x.Stdout, "Add --config with the new proxy's file to see the responsible rules.")
	}
	return nil
}

var (
	headerLine     = regexp.MustCompile("^[\\w!#$%&'*+.^`|~-]+:[^\\x00-\\x08\\x0a-\\x1f\\x7f]*$")
	reservedHeader = regexp.MustCompile(`(?i)^(host|connection|content-length|transfer-encoding):`)
)

// checkFlags validates the flags and completes x.Options.
func (x *comparison) checkFlags() (err error) {
	if x.Old, err = compare.ParseProxy(x.oldURL); err != nil {
		return fmt.Errorf("--old %w", err)
	} else if x.New, err = compare.ParseProxy(x.newURL); err != nil {
		return fmt.Errorf("--new %w", err)
	}
	if x.mcmpURL != "" {
		listener, err := compare.ParseProxy(x.mcmpURL)
		if err != nil {
			return fmt.Errorf("--mcmp %w", err)
		}
		x.mcmp = []compare.Proxy{listener}
	}
	if len(x.hosts) == 0 {
		x.hosts = []string{x.Old.Host}
	}
	for i, host := range x.hosts {
		x.hosts[i] = compare.HostName(host)
	}
	switch {
	case x.Old == x.New:
		return errors.New("--old and --new are the same address")
	case x.Old.Scheme != x.New.Scheme:
		return errors.New("--old and --new must have the same scheme: compare HTTP and HTTPS in separate runs")
	case len(x.logs)+len(x.httpd) == 0:
		return errors.New("specify the requests with --log, --httpd or both")
	case len(x.mcmp) > 0 && len(x.contexts) > 0:
		return errors.New("specify either --mcmp or --context")
	case slices.ContainsFunc(x.contexts, func(path string) bool { return !strings.HasPrefix(path, "/") }):
		return errors.New("--context must be a path, such as /shop")
	case slices.Contains(x.hosts, ""):
		return errors.New("--host must be a host name")
	case !(x.rate >= 0.001) || x.maxRequests <= 0 || x.Timeout <= 0:
		return errors.New("--rate, --max-requests and --timeout must be positive")
	}
	for _, h := range x.Headers {
		if !headerLine.MatchString(h) || reservedHeader.MatchString(h) {
			return errors.New("--header must be 'NAME: VALUE', and cannot set Host (use --host), Connection, Content-Length or Transfer-Encoding")
		}
	}
	for name, value := range map[string]string{"User-Agent:": " quorate-compare", "Accept:": " */*"} {
		if !slices.ContainsFunc(x.Headers, func(h string) bool { return strings.HasPrefix(strings.ToLower(h), strings.ToLower(name)) }) {
			x.Headers = append(x.Headers, name+value)
		}
	}
	x.Interval = time.Duration(float64(time.Second) / x.rate)
	x.TLS, _, err = x.ClientTLS()
	return err
}

// run compares the proxies. An error can come with a partial report.
func (x *comparison) run(ctx context.Context) (*compare.Report, error) {
	progress := textfmt.NewProgress(x.Stderr)
	defer progress.End()
	log, err := compare.NewLogReader(x.logFormat, x.hosts...)
	if err != nil {
		return nil, exit.Usagef("--log-format %w", err)
	} else if err := x.CheckReachable(ctx); err != nil { // before reading a large log
		return nil, err
	}
	if x.ConfigFile != "" {
		cfg, err := config.Load(config.Source{File: x.ConfigFile, NoFiles: true})
		if err == nil {
			err = sharedsettings.CheckShared(cfg)
		}
		if err != nil {
			return nil, exit.Unprefixed(err)
		}
		text, _ := osFiles{}.ReadFile(x.ConfigFile) // only for the comments
		x.Rules = x.RulesOf(cfg, text)
	}
	derived, logged := &compare.Sample{Max: x.maxRequests}, &compare.Sample{Max: x.maxRequests}
	var items []migrate.Item
	hosts := x.hosts
	if len(x.httpd) > 0 {
		r, err := x.input.convert(x.httpd)
		if err != nil {
			return nil, err
		}
		for _, item := range r.Items {
			if item.Kind == migrate.Manual && strings.HasPrefix(strings.ToLower(item.Directive), "include") {
				return nil, fmt.Errorf("%s:%d: %s", item.File, item.Line, item.Note)
			}
		}
		items = r.Items
		hosts = compare.AddHTTPD(derived, r.Items, x.input.Root, x.hosts...)
		x.Removed = compare.RemovedPaths(r.Items)
	}
	for _, name := range x.logs {
		in := x.Stdin
		if name != "-" {
			file, err := os.Open(name)
			if err != nil {
				return nil, err
			}
			defer file.Close()
			in = file
		}
		if err := log.Read(in, logged, func() { progress.Say("reading %s: %d lines", name, log.Lines) }); err != nil {
			return nil, fmt.Errorf("--log %s: %w", name, err)
		}
	}
	requests := compare.Merge(derived, logged)
	if (len(x.logs) > 0 && log.Lines == log.Unreadable+log.OtherMethods) || len(requests) == 0 {
		err := fmt.Errorf("no GET or HEAD request found in %s (%d unreadable)", textfmt.Plural(log.Lines, "log line", "log lines"), log.Unreadable)
		return nil, textfmt.WithHint(err, "For a custom format, pass httpd's LogFormat string to --log-format.")
	}
	registered, contextsErr := x.registeredContexts(ctx, items)
	requests = registered.AddTo(requests, hosts)
	x.Progress = func(done int) {
		progress.Say("[%-30s] %d of %d requests", strings.Repeat("#", 30*done/len(requests)), done, len(requests))
	}
	report, err := compare.Run(ctx, x.Options, requests)
	if report.Sampled = derived.Dropped || logged.Dropped; len(x.logs) > 0 {
		report.Log = &log.LogCounts
	}
	report.Contexts = registered.Count()
	if contextsErr != nil {
		report.ContextsError = contextsErr.Error()
		err = cmp.Or(err, textfmt.WithHint(fmt.Errorf("cannot read the registered contexts: %w", contextsErr),
			"Set --mcmp to the URL at which workers register with either proxy, or list each context with --context."))
	}
	return report, err
}

// registeredContexts returns nothing if neither the flags nor the httpd configuration involve mod_cluster.
func (x *comparison) registeredContexts(ctx context.Context, items []migrate.Item) (compare.Registered, error) {
	switch {
	case len(x.mcmp) > 0:
		return x.ReadRegistered(ctx, x.mcmp)
	case len(x.contexts) == 0 && compare.UsesModCluster(items):
		return x.ReadRegistered(ctx, compare.MCMPListeners(items, x.Old.Host))
	}
	return compare.Registered{Contexts: x.contexts}, nil
}
