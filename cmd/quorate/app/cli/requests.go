package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

func requestsCommand(g *cmdutil.Globals) *cobra.Command {
	var follow, inFlight, judged bool
	text := map[string]*string{}
	c := &cobra.Command{
		Use:     "requests",
		Short:   "List recent or running requests on all replicas",
		GroupID: cmdutil.GroupInspect,
		Long: `Searches the memory of all replicas, which needs no quorum. For earlier
requests, it searches the access logs that are JSON files. A note says how far
back it has looked, if that is less than the period. The newest request is
printed last. Requires the drain role.`,
		Example: `  quorate requests --outcome failed --since 10m
  quorate requests --context /shop --slower 2s --follow
  quorate requests --in-flight --worker app-1
  quorate requests --top errors`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			v := url.Values{}
			for name, value := range text {
				if *value != "" {
					v.Set(name, *value)
				}
			}
			if len(args) == 1 && !cmd.Flags().Changed("top") {
				return exit.Usage(textfmt.WithHint(fmt.Errorf("requests: unexpected argument %q", args[0]), "To explain one request: "+whyCommandLine(args[0])))
			} else if len(args) == 1 {
				v.Set("top", args[0])
			}
			if inFlight {
				v.Set("in_flight", "true")
			}
			if judged {
				v.Set("judged", "true")
			}
			if follow {
				v.Set("after", "start")
			}
			if err := checkRequestQuery(g, v); err != nil {
				return err
			}
			if follow {
				warnIfUnknownApplication(cmd.Context(), g, v.Get("context"))
				return followRequests(cmd.Context(), g, v)
			}
			res, raw, err := searchRequests(cmd.Context(), g, v)
			if err != nil {
				return err
			}
			printRequestResult(g, &res, raw, v)
			if len(res.Requests)+len(res.Paths) == 0 {
				warnIfUnknownApplication(cmd.Context(), g, v.Get("context"))
			}
			return nil
		},
	}
	f := c.Flags()
	for _, flag := range [][2]string{
		{"status", "filter by status `CODES` or classes, such as 504 or 4xx,5xx"},
		{"outcome", "filter by `OUTCOMES`, such as incomplete, or failed for all failures"},
		{"context", "filter by the `APPLICATION`, such as /shop or shop.example/"},
		{"worker", "filter by `WORKER`, including failed attempts"},
		{"replica", "filter by the `REPLICA` that received the request"},
		{"client", "filter by client `ADDRESS` or network"},
		{"user", "filter by the `USER` in the access log"},
		{"path", "filter by path `PREFIX`"},
		{"id", "filter by request `ID`"},
		{"slower", "show only requests that took at least this `DURATION`"},
		{"since", "start `TIME`, such as 10m, 14:05 or an RFC 3339 time"},
		{"until", "end `TIME`"},
		{"top", "rank paths by `ORDER`: time, count or errors"},
		{"limit", "show at most this `NUMBER` of rows, up to 1000 (default 50)"},
	} {
		text[flag[0]] = f.String(flag[0], "", flag[1])
	}
	f.Lookup("top").NoOptDefVal = "time"
	f.BoolVar(&inFlight, "in-flight", false, "list running requests, oldest first, and what they are waiting for")
	f.BoolVar(&judged, "judged", false, "leave out the failures that a rule with judge: false exempts")
	f.BoolVarP(&follow, "follow", "f", false, "keep printing new requests until interrupted")
	g.AddClientFlags(c)
	return c
}

// warnIfUnknownApplication warns if no worker has the application that a filter names. This is no
// error, because its requests outlast its workers.
func warnIfUnknownApplication(ctx context.Context, g *cmdutil.Globals, selector string) {
	if selector == "" {
		return
	}
	id := appid.Parse(selector).WithoutFinalSlash()
	workers := g.KnownWorkers(ctx) // also empty if the replica does not respond
	err := cmdutil.CheckApplicationExists(workers, id)
	if err != nil && len(workers) > 0 {
		g.PrintWarning(err.Error())
	}
}

// whyCommandLine returns the command that explains a request. It uses --id, because an ID from a
// front-end proxy can look like a host name.
func whyCommandLine(id string) string {
	return textfmt.Command("quorate", "why").Flag("--id", id).String()
}

// checkRequestQuery converts the times in v to those of the API, and validates all parameters.
func checkRequestQuery(g *cmdutil.Globals, v url.Values) error {
	for _, name := range []string{"since", "until"} {
		if _, err := time.ParseDuration(v.Get(name)); err == nil || !v.Has(name) {
			continue // each replica applies a duration to its own clock
		}
		m, err := g.MomentFlag(name, v.Get(name))
		if err != nil {
			return err
		} else if m.Time.IsZero() {
			return exit.Usagef("--%s %q: must be a time, such as 10m or 14:05", name, v.Get(name))
		}
		v.Set(name, m.Time.Format(time.RFC3339Nano))
	}
	_, err := requestlog.ParseQuery(v, "", time.Now())
	if wrong, ok := errors.AsType[*requestlog.ParameterError](err); ok && wrong.Name == "in_flight" {
		return exit.Usagef("--in-flight cannot be combined with --status, --outcome, --top or --follow")
	} else if ok {
		return exit.Usagef("--%w", err)
	}
	return nil
}

// searchRequests sends a query that checkRequestQuery has accepted.
func searchRequests(ctx context.Context, g *cmdutil.Globals, v url.Values) (requestlog.Result, []byte, error) {
	var q api.RequestSearch
	if err := endpoint.DecodeQuery(v, &q); err != nil {
		return requestlog.Result{}, nil, exit.Usage(err)
	}
	res, raw, err := api.SearchRequests.Call(ctx, g.Client, q)
	if err == nil && strings.TrimSpace(q.User) != "" && !res.ByUser {
		err = textfmt.WithHint(fmt.Errorf("%s cannot filter by user", g.Client.Addr), "Upgrade that replica, or select an upgraded one with --addr")
	}
	return res, raw, err
}

func printRequestResult(g *cmdutil.Globals, res *requestlog.Result, raw []byte, v url.Values) {
	t := newRequestTable(g, v.Has("in_flight"))
	switch {
	case g.Format == "json":
		g.Stdout.Write(raw)
	case len(res.Paths) > 0:
		printPathTotals(g.Stdout, res.Paths)
	case len(res.Requests) == 0:
		fmt.Fprintln(g.Stdout, "No requests match.")
	default:
		printRequests(g, t, res.Requests)
		if res.Uncounted {
			fmt.Fprintf(g.Stderr, "Showing %d of at least %d matching requests. To see more, use --limit or a filter.\n", len(res.Requests), res.Matched)
		} else if res.Matched > len(res.Requests) {
			fmt.Fprintf(g.Stderr, "Showing %d of %d matching requests. To see more, use --limit or a filter.\n", len(res.Requests), res.Matched)
		}
		if g.StderrTerminal() {
			fmt.Fprintln(g.Stderr, "To explain a request:", whyCommandLine(res.Requests[0].ID))
		}
	}
	g.PrintNotes(res.Notes(g.TimeZone()))
}

func newRequestTable(g *cmdutil.Globals, inFlight bool) *textfmt.Table {
	head := []string{"TIME", "ID", "REPLICA", "CLIENT", "STATUS", "DURATION", "WORKER", "REQUEST"}
	if inFlight {
		head = []string{"AGE", "ID", "REPLICA", "CLIENT", "WORKER", "WAITING FOR", "REQUEST"}
	}
	return &textfmt.Table{Head: head, Right: map[string]bool{"DURATION": true, "AGE": true}, Width: textfmt.Columns(g.Stdout)}
}

// printRequests prints requests with the oldest first.
func printRequests(g *cmdutil.Globals, t *textfmt.Table, list []requestlog.Request) {
	if len(list) > 0 && list[0].Waiting == "" {
		slices.Reverse(list)
	}
	today := time.Now().In(g.TimeZone()).Format(time.DateOnly + " ")
	for _, r := range list {
		line := textfmt.Dash(r.Title())
		if r.Cache != "" {
			line += " [cache " + r.CacheResult() + "]"
		}
		if cause := r.Cause(); cause != "" {
			line += " (" + cause + ")"
		}
		switch at := r.Time.In(g.TimeZone()).Format(time.DateTime + ".000"); {
		case g.Format == "json":
			g.PrintJSON(r)
		case r.Waiting != "":
			t.Add(r.Duration.String(), r.ID, r.Replica, r.Client, textfmt.Dash(r.Worker), r.Waiting, line)
		default:
			t.Add(strings.TrimPrefix(at, today), r.ID, r.Replica, r.Client, strconv.Itoa(r.Status), r.Duration.String(), textfmt.Dash(r.Worker), line)
		}
	}
	if t.Len() > 0 {
		t.Print(g.Stdout)
	}
}

func printPathTotals(w io.Writer, list []requestlog.PathTotal) {
	t := textfmt.Table{Head: []string{"COUNT", "ERRORS", "TOTAL", "AVERAGE", "LONGEST", "PATH"},
		Right: map[string]bool{"COUNT": true, "ERRORS": true, "TOTAL": true, "AVERAGE": true, "LONGEST": true}}
	for _, p := range list {
		t.Add(strconv.Itoa(p.Count), strconv.Itoa(p.Errors), p.Total.String(), p.Average().String(), p.Longest.String(), textfmt.Dash(p.Site+p.Path))
	}
	t.Print(w)
}

// followRequests prints the latest requests, and then polls for new ones. It survives the restart of a replica.
func followRequests(ctx context.Context, g *cmdutil.Globals, v url.Values) error {
	t := newRequestTable(g, false)
	var reported []string // the notes of the previous poll, which are not repeated
	for first := true; ; first = false {
		var notes []string
		res, _, err := searchRequests(ctx, g, v)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && (first || client.StatusCodeOf(err) != 0):
			return err
		case err != nil:
			notes = []string{err.Error() + "; retrying"}
		default:
			printRequests(g, t, res.Requests)
			notes = (&requestlog.Result{Missing: res.Missing}).Notes(g.TimeZone())
			if !first && (res.Matched > len(res.Requests) || !res.CompleteSince.IsZero()) {
				notes = append(notes, "Some requests are not shown, because too many match. Use a narrower filter")
			}
			v.Set("after", cmp.Or(res.Next, "start"))
			v.Set("limit", strconv.Itoa(requestlog.MaxLimit))
		}
		g.PrintNotes(slices.DeleteFunc(slices.Clone(notes), func(note string) bool { return slices.Contains(reported, note) }))
		if reported = notes; syncutil.Sleep(ctx, 500*time.Millisecond) != nil {
			return nil
		}
	}
}
