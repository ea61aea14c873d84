package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

// maxWhyWorkers limits the number of workers that printWhy lists.
const maxWhyWorkers = 20

// printWhy prints the steps of a routing decision, one per line.
func printWhy(w io.Writer, why *api.Why, zone *time.Location) {
	workers := 0
	for _, s := range why.Steps {
		if s.Step == "worker" {
			if workers++; workers > maxWhyWorkers {
				continue
			}
		}
		switch s.Step {
		case "at":
			fmt.Fprintf(w, "state    as of %s (log index %d)\n", timeIn(why.At, zone), why.Index)
		case "answer":
			if workers > maxWhyWorkers {
				fmt.Fprintf(w, "%-7s  and %d more; see quorate workers\n", "", workers-maxWhyWorkers)
			}
			if why.Worker != "" && strings.HasPrefix(s.Detail, why.Worker) {
				s.Detail = "worker " + s.Detail
			}
			fmt.Fprintf(w, "result   %s\n", s.Detail)
		default:
			fmt.Fprintf(w, "%-8s %s\n", s.Step, textfmt.Fold(w, s.Detail, strings.Repeat(" ", 9)))
		}
	}
}

// formatPosition formats a position in the history, as in "index 812, 2026-11-24 21:09:40 UTC". The
// timestamp must come from history.TimeOf.
func formatPosition(index uint64, at string, zone *time.Location) string {
	return fmt.Sprintf("index %d, %s", index, timeIn(at, zone))
}

// timeIn formats an RFC 3339 timestamp in a time zone. Any other text is returned unchanged.
func timeIn(at string, zone *time.Location) string {
	if t, err := time.Parse(time.RFC3339, at); err == nil {
		return textfmt.Time(t, zone)
	}
	return at
}

// requestFlags holds the flags of `why` and `replay why` that describe a request. Instead of --host
// and --path, the commands accept a URL, in which the scheme and the host are optional.
type requestFlags struct {
	host, path     string
	cookies        []string
	headers        []string
	at             string
	method, scheme string
	client         string
	port           int
	certificate    bool
}

func (f *requestFlags) addFlags(c *cobra.Command) {
	c.Flags().StringVar(&f.host, "host", "", "request `HOST`")
	c.Flags().StringVar(&f.path, "path", "/", "request `PATH`, including any query string")
	c.Flags().StringArrayVar(&f.cookies, "cookie", nil, "request `COOKIE`, as NAME=VALUE; repeatable")
	c.Flags().StringArrayVarP(&f.headers, "header", "H", nil, "request `HEADER`, as 'NAME: VALUE'; repeatable")
	c.Flags().StringVar(&f.at, "at", "", "use the state at `TIME`: "+history.MomentHelp)
	c.Flags().StringVar(&f.method, "method", "GET", "request `METHOD`")
	c.Flags().StringVar(&f.client, "client", "127.0.0.1", "client IP `ADDRESS`")
	c.Flags().StringVar(&f.scheme, "scheme", "", "http, https or tcp (default: from the URL, otherwise https)")
	c.Flags().IntVar(&f.port, "port", 0, "listener `PORT` (default: from the URL)")
	c.Flags().BoolVar(&f.certificate, "certificate", false, "assume a valid client certificate")
}

// buildRequest validates the flags and the optional URL argument, and returns the request that they
// describe.
func (f *requestFlags) buildRequest(c *cobra.Command, args []string) (api.WhyRequest, error) {
	q := api.WhyRequest{Host: f.host, Path: f.path, Cookies: f.cookies, Headers: f.headers, At: f.at,
		Method: f.method, Scheme: f.scheme, Port: f.port, Certificate: f.certificate}
	var err error
	if q.Client, err = netip.ParseAddr(f.client); err != nil {
		return q, usageError{fmt.Errorf("--client %q: must be an IP address", f.client)}
	}
	if q.Port < 0 || q.Port > 65535 {
		return q, usageError{fmt.Errorf("--port: %d: must be 1 to 65535", q.Port)}
	}
	for _, line := range q.Headers {
		if err := api.CheckHeader(line); err != nil {
			return q, usageError{fmt.Errorf("--header %q: %w", line, err)}
		}
	}
	if !slices.Contains([]string{"", "http", "https", fsm.TypeTCP}, q.Scheme) {
		return q, usageError{fmt.Errorf("--scheme %q: must be http, https or tcp", f.scheme)}
	}
	if len(args) == 0 {
		if !c.Flags().Changed("host") && !c.Flags().Changed("path") {
			return q, usageError{fmt.Errorf("%s requires a URL, or --host and --path", c.Name())}
		}
		return q, nil
	}
	if c.Flags().Changed("host") || c.Flags().Changed("path") {
		return q, usageError{fmt.Errorf("specify either a URL or --host and --path, not both")}
	}
	if requestlog.LooksLikeID(args[0]) {
		return q, usageError{textfmt.WithHint(fmt.Errorf("%s is the ID of a request, not a URL", args[0]), "A running cluster can explain it: quorate why "+args[0])}
	}
	scheme, host, path, ok := api.SplitURL(args[0])
	if !ok {
		return q, usageError{fmt.Errorf("%q: must be http://HOST/PATH, HOST/PATH or /PATH", args[0])}
	}
	q.Host = host
	q.Path = path
	q.Scheme = cmp.Or(q.Scheme, scheme)
	return q, nil
}

// releaseFor returns the command that ends the drains and holds that make a request fail, and
// reports whether there are any.
func releaseFor(why *api.Why) (textfmt.CommandLine, bool) {
	if h := why.Hold; h != nil {
		return (&holdTarget{Path: h.Context, Alias: h.Alias}).releaseCommandLine(), true
	}
	fails := why.Status != nil && *why.Status == http.StatusServiceUnavailable
	var held []string
	for _, s := range why.Steps {
		switch s.Status {
		case route.StatusHeld, route.StatusDraining:
			held = append(held, s.Worker)
		case route.StatusSuspect, "unreachable":
			fails = fails || s.Worker == why.Worker
		}
	}
	return textfmt.Command("quorate", "release").Operands(held...), fails && len(held) > 0
}

// withEarliestHint adds the earliest available point in time to an error about a time before the
// start of the history.
func withEarliestHint(err error) error {
	if first := api.EarliestMoment(err); first != "" {
		return textfmt.WithHint(err, "Earliest available point in time: --at "+first)
	}
	return err
}

func whyCommand(g *globals) *cobra.Command {
	var f requestFlags
	var id string
	c := &cobra.Command{
		Use:     "why [URL|REQUEST-ID]",
		Short:   "Explain how a request is routed, or what happened to a real one",
		GroupID: groupInspect,
		Long: `With a URL, simulates the request on a replica, without contacting a worker or
changing a counter. If a setting rejects the request or drops one of its
headers, the output names that setting. tcp://HOST:PORT explains a connection.

With a request ID, finds that request on any replica, and shows its attempts,
its routing and the events around it. This requires the drain role.`,
		Example: `  quorate why /shop/a --cookie JSESSIONID=8F.app-4
  quorate why http://localhost/ejb -H 'Upgrade: jboss-remoting'
  quorate why --host localhost --path /shop/a --at -10m
  quorate why 01KAWT5Z3B8Q0M6N2V9XH4R7CD`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case id != "" && len(args) > 0:
				return usageError{errors.New("specify either an argument or --id, not both")}
			case id != "":
				return g.explainRequest(cmd, id)
			case len(args) == 1 && requestlog.LooksLikeID(strings.TrimSpace(args[0])):
				return g.explainRequest(cmd, strings.TrimSpace(args[0]))
			}
			q, err := f.buildRequest(cmd, args)
			if err != nil {
				return err
			}
			if q.At != "" {
				m, err := g.momentFlag("at", q.At)
				if err != nil {
					return err
				}
				q.At = m.String()
			}
			why, raw, err := api.ExplainRouting.Call(cmd.Context(), g.client, q)
			if err != nil {
				return withEarliestHint(err)
			}
			if g.output == "json" {
				return g.printRaw(raw)
			}
			printWhy(g.stdout, &why, g.timeZone())
			if q.IsConnection() && why.Status != nil && *why.Status == http.StatusForbidden && !cmd.Flags().Changed("client") {
				fmt.Fprintln(g.stderr, "To ask for another client, add --client ADDRESS")
			}
			isForFile := slices.ContainsFunc(why.Steps, func(s api.Step) bool { return s.Step == "file" })
			if why.Status != nil && *why.Status == http.StatusNotFound && !isForFile {
				fmt.Fprintln(g.stderr, "To list the deployed applications: quorate contexts")
			}
			resemblesID := func(arg string) bool {
				return requestlog.IsID(arg) && strings.ContainsAny(arg, "0123456789") && !strings.Contains(arg, ".")
			}
			if len(args) == 1 && resemblesID(args[0]) {
				fmt.Fprintf(g.stderr, "%s was read as a host name. For a request ID, use --id\n", args[0])
			}
			if release, ok := releaseFor(&why); ok && q.At == "" {
				fmt.Fprintln(g.stdout, "To end a drain or hold:", release)
			}
			if why.Status != nil && *why.Status == http.StatusServiceUnavailable && why.Context != "" && q.At == "" {
				live, _ := g.liveVersionsAt(cmd.Context(), appid.ID{Host: q.Host, Path: fsm.Path(why.Context)}, "") // an error only omits the advice
				printTruncatedList(g.stdout, describeIdleVersions(live, describeLiveVersion))
			}
			if len(args) == 1 && slices.ContainsFunc(g.knownWorkers(cmd.Context()), func(w api.Worker) bool { return w.Route == args[0] }) {
				show := textfmt.Command("quorate", "workers").Operands(args[0])
				if _, rest, _ := cmd.Root().Find([]string{"workers", args[0]}); len(rest) == 0 { // the worker has the same name as a subcommand
					show = show.Separated()
				}
				fmt.Fprintf(g.stdout, "%s is also the name of a worker. To inspect it: %s\n", args[0], show)
			}
			return nil
		},
	}
	f.addFlags(c)
	c.Flags().StringVar(&id, "id", "", "request `ID` from a front-end proxy, if it could be mistaken for a host name")
	g.addClientFlags(c)
	return c
}
