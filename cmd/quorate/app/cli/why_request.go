package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

// explainRequest implements `quorate why REQUEST-ID`.
func explainRequest(g *cmdutil.Globals, cmd *cobra.Command, id string) error {
	for _, name := range []string{"host", "path", "cookie", "header", "at", "method", "client", "scheme", "port", "certificate"} {
		if cmd.Flags().Changed(name) {
			return exit.Usagef("--%s describes a simulated request, and cannot be combined with a request ID", name)
		}
	}
	report, raw, err := api.GetRequest.Call(cmd.Context(), g.Client, api.RequestLookup{ID: id})
	if missing, ok := errors.AsType[*endpoint.Error](err); ok && missing.Notes != nil {
		return textfmt.WithHint(errors.New(missing.Detail), strings.Join(missing.Notes, "\n"))
	} else if err != nil {
		return err
	} else if g.Format == "json" {
		return g.PrintRaw(raw)
	} else if report.Request == nil {
		return g.Client.NotAdminAPIError()
	}
	printRequestReport(g.Stdout, &report, g.TimeZone())
	return nil
}

func printRequestReport(w io.Writer, report *api.RequestReport, zone *time.Location) {
	r := report.Request
	line := func(label, format string, args ...any) {
		fmt.Fprintf(w, "%-7s  %s\n", label, textfmt.Fold(w, textfmt.Plain(fmt.Sprintf(format, args...)), strings.Repeat(" ", 9)))
	}
	line("request", "%s", textfmt.Dash(r.Title()))
	line("from", "%s to %s (%s) at %s", r.Client, r.Replica, r.Listener, r.Time.In(zone).Format(time.DateTime+".000 MST"))
	for _, a := range r.Attempts {
		times := "started at +" + a.Start.String()
		if a.Connect > 0 {
			times += ", connection " + a.Connect.String()
		}
		if a.Response > 0 {
			times += ", first byte " + a.Response.String()
		}
		line("attempt", "%s: %s (%s, total %s)", strings.Join(textfmt.NonEmpty(a.Target(), a.Address), " at "), a.Outcome(), times, a.Duration)
	}
	if r.Queued > 0 {
		line("waited", "%s for a worker or a free slot", r.Queued)
	}
	line("outcome", "%s", r.Outcome())
	if r.IsExcused() {
		line("counted", "as a failure that a rule exempts from the judgement: %s", r.Kind)
	} else if r.Kind.FailsUser() {
		line("counted", "as a failure: %s", r.Kind)
	}
	if r.TraceID != "" {
		line("trace", "%s", r.TraceID)
	}
	line("source", "%s of %s", report.Source, r.Replica)
	for _, note := range report.Notes {
		line("note", "%s", note)
	}
	if len(report.Routing) > 0 {
		fmt.Fprintf(w, "\nRouting, with the state at index %d:\n", r.Index)
		view.PrintWhy(w, &api.Why{Steps: report.Routing}, zone)
	}
	if len(report.Events) > 0 {
		fmt.Fprintln(w, "\nEvents within a minute:")
	}
	for _, h := range slices.Backward(report.Events) {
		fmt.Fprintf(w, "%s  %s\n", h.Time.In(zone).Format(time.TimeOnly), textfmt.Fold(w, textfmt.Plain(h.String()), strings.Repeat(" ", 10)))
	}
}
