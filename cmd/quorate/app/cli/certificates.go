package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
)

func certificatesCommand(g *cmdutil.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:   "certificates",
		Short: "List the TLS certificates and their expiry, or renew one",
		Long: `The list has the cluster's ACME certificates with their last errors, and the
certificates that the queried replica has loaded from files.`,
		GroupID: cmdutil.GroupInspect,
		Example: "  quorate certificates\n  quorate certificates renew shop.example.org",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, _, err := fetchStatus(cmd.Context(), g, 0)
			switch {
			case err != nil:
			case g.Format == "json":
				err = json.NewEncoder(g.Stdout).Encode(api.Certificates{Certificates: append([]api.Certificate{}, s.Certificates...)})
			case len(s.Certificates) == 0:
				fmt.Fprintln(g.Stdout, "No certificates. Set shared.acme.hosts, or cert_file on a listener.")
			default:
				printCertificates(g.Stdout, s.Certificates, time.Now())
				printCertificateErrors(g.Stdout, s.Certificates, s.Problems)
			}
			return err
		},
	}
	g.AddClientFlags(c)
	c.AddCommand(renewCertificateCommand(g), rotateAccountKeyCommand(g))
	return c
}

func printCertificates(w io.Writer, list []api.Certificate, now time.Time) {
	t := textfmt.Table{Head: []string{"CERTIFICATE", "STATE", "EXPIRES", "RENEWAL", "SOURCE"}}
	for _, c := range list {
		expires, renewal := "-", "-"
		if c.NotAfter != nil && c.NotAfter.Before(now) {
			expires = textfmt.Duration(now.Sub(*c.NotAfter)) + " ago"
		} else if c.NotAfter != nil {
			expires = "in " + textfmt.Duration(c.NotAfter.Sub(now))
		}
		if next := cmp.Or(c.RetryAt, c.RenewAt); next != nil && next.After(now) {
			renewal = "in " + textfmt.Duration(next.Sub(now))
		} else if c.Source == api.CertificateFromACME {
			renewal = "now"
		}
		t.Add(textfmt.Some(c.Names, 2), c.Label(), expires, renewal, cmp.Or(c.File, "ACME"))
	}
	t.Print(w)
}

func printCertificateErrors(w io.Writer, list []api.Certificate, problems []api.Problem) {
	printNote := func(note string) { fmt.Fprintln(w, "- "+strings.Join(textfmt.Wrap(note, 78), "\n  ")) }
	for _, c := range list {
		if c.Error != "" {
			printNote(fmt.Sprintf("%s, after %s: %s", c.Names[0], textfmt.Plural(c.Failures, "failed attempt", "failed attempts"), c.Error))
		}
	}
	for _, p := range problems {
		if p.Code == problem.ACMEAccountFailing {
			printNote(p.Detail)
		}
	}
}

// printACMESummary prints the first ACME certificates for `quorate status`, whose problems include
// the errors.
func printACMESummary(w io.Writer, all []api.Certificate, now time.Time) {
	const limit = 10
	list := slices.DeleteFunc(slices.Clone(all), func(c api.Certificate) bool { return c.Source != api.CertificateFromACME })
	if len(list) == 0 {
		return
	}
	fmt.Fprintln(w)
	printCertificates(w, list[:min(len(list), limit)], now)
	if len(list) > limit {
		fmt.Fprintf(w, "Run `quorate certificates` to see %d more.\n", len(list)-limit)
	}
}

func renewCertificateCommand(g *cmdutil.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:   "renew HOST",
		Short: "Order a new ACME certificate for a host now",
		Long: `Use it to retry without waiting for the backoff, or to replace a private key.
Each order counts against the CA's rate limits.`,
		Example: "  quorate certificates renew shop.example.org\n  quorate certificates renew shop.example.org --output json",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return requestACMEWork(cmd, g, api.RenewCertificate.Request(api.RenewalRequest{Host: args[0]}),
				"Ordering a certificate for "+args[0]+".\nRun `quorate certificates` to see the result.")
		},
	}
	g.AddClientFlags(c)
	return c
}

func rotateAccountKeyCommand(g *cmdutil.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:   "rotate-account-key",
		Short: "Replace the private key of the ACME account",
		Long: `Use it if the key may have leaked. The CA then rejects the old key. The
certificates and their keys stay the same.`,
		Example: "  quorate certificates rotate-account-key\n  quorate certificates rotate-account-key --output json",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return requestACMEWork(cmd, g, api.RotateAccountKey.Request(endpoint.None{}),
				"Replacing the key of the ACME account.\nRun `quorate events` to see the result.")
		},
	}
	g.AddClientFlags(c)
	return c
}

// requestACMEWork posts a request that the leader carries out later, and prints the confirmation.
func requestACMEWork(cmd *cobra.Command, g *cmdutil.Globals, request endpoint.Request, confirmation string) error {
	raw, err := g.Client.Do(cmd.Context(), request)
	if err != nil {
		return fmt.Errorf("certificates %s: %w", cmd.Name(), err)
	}
	return g.PrintResult(raw, "%s", confirmation)
}
