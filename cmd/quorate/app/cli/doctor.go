package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/doctor"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/textfmt"
)

func doctorCommand(g *cmdutil.Globals) *cobra.Command {
	var bundle string
	c := &cobra.Command{
		Use:     "doctor",
		Short:   "Check ports, clock, certificates, disk, limits and connectivity",
		GroupID: cmdutil.GroupMaintain,
		Long: `A running replica performs the checks with its own user and limits. If none is
running, the command checks whether the configuration would work on this host.
Exits with 3 if a check fails.

Warning: a support bundle reveals names, addresses and the cluster state.
It omits key, token and secret files, and masks the secrets in rules.`,
		Example: `  quorate doctor
  quorate doctor --config /etc/quorate/quorate.yaml
  quorate doctor --bundle lb1.tar.gz`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			findings, err := runChecks(cmd.Context(), g)
			if err != nil {
				return err
			}
			if g.Format == "json" {
				err = json.NewEncoder(g.Stdout).Encode(api.Findings{Findings: findings})
			} else {
				printFindings(g.Stdout, findings, g.ColourMode())
			}
			if err == nil && bundle != "" {
				err = fetchBundle(cmd.Context(), g, bundle)
			}
			if err == nil && countFindings(findings, "fail") > 0 {
				return exit.Code(3)
			}
			return err
		},
	}
	c.Flags().StringVar(&bundle, "bundle", "", "also write a support bundle (tar.gz) to `FILE`")
	g.AddConfigFlags(c)
	g.AddReplicaFlags(c)
	return c
}

// runChecks asks the replica to run its checks. If no replica is listening, it checks the local
// host itself.
func runChecks(ctx context.Context, g *cmdutil.Globals) ([]api.Finding, error) {
	g.Client.HTTP.Timeout = doctor.Timeout
	p := textfmt.NewProgress(g.Stderr)
	if g.StderrTerminal() {
		p.Say("running checks, which can take up to %s", textfmt.Duration(doctor.Timeout))
	}
	defer p.End()
	all, _, err := api.RunDoctor.Call(ctx, g.Client, endpoint.None{})
	if !oserr.Is(err, syscall.ECONNREFUSED) {
		return all.Findings, err
	}
	conf, err := g.LoadConfig()
	if err != nil {
		return nil, err
	}
	noReplica := api.Finding{Result: "warn", What: "replica", Detail: fmt.Sprintf("not running at %s; this command ran the checks itself", g.Client.Addr)}
	return append([]api.Finding{noReplica}, doctor.ExamineHost(ctx, conf)...), nil
}

func fetchBundle(ctx context.Context, g *cmdutil.Globals, file string) error {
	g.Client.HTTP.Timeout = doctor.Timeout
	raw, err := g.Client.Do(ctx, api.GetBundle.Request(endpoint.None{}))
	if err != nil {
		return fmt.Errorf("bundle: %w", err)
	}
	if err := fsutil.WritePrivate(file, raw); err != nil {
		return cmdutil.WithMkdirHint(fmt.Errorf("bundle: %w", err), file)
	}
	fmt.Fprintf(g.Stderr, "%s written, %s. Review it before sharing: it contains names, addresses and the cluster state.\n", file, textfmt.Size(int64(len(raw))))
	return nil
}

func countFindings(findings []api.Finding, result string) (n int) {
	for _, f := range findings {
		if f.Result == result {
			n++
		}
	}
	return n
}

func printFindings(w io.Writer, findings []api.Finding, c textfmt.Colour) {
	for _, f := range findings {
		mark := fmt.Sprintf("%-4s", f.Result)
		switch f.Result {
		case "ok":
			mark = c.Green(mark)
		case "warn":
			mark = c.Yellow(mark)
		default:
			mark = c.Red(mark)
		}
		fmt.Fprintf(w, "%s  %s\n", mark, textfmt.Fold(w, f.What+": "+f.Detail, "      "))
	}
	var sums []string
	if n := countFindings(findings, "fail"); n > 0 {
		sums = append(sums, fmt.Sprintf("%d failed", n))
	}
	if n := countFindings(findings, "warn"); n > 0 {
		sums = append(sums, textfmt.Plural(n, "warning", "warnings"))
	}
	fmt.Fprintln(w, strings.Join(append(sums, fmt.Sprintf("%d ok", countFindings(findings, "ok"))), ", "))
}
