package cli

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/workertoken"
)

func tokensGenerateCommand(g *cmdutil.Globals) *cobra.Command {
	var rights tokenRights
	var out string
	c := &cobra.Command{
		Use:        "generate NAME --role ROLE",
		SuggestFor: []string{"token"},
		Short:      "Generate a token for admin.tokens_file",
		Long: `Prints the token, which is not stored, and a line with its hash. Add that line
to admin.tokens_file and reload the replica. The "view" role is read-only,
"drain" can also drain, hold and release workers, set weights, read requests,
purge the cache, and pause or roll back a rollout, and "admin" has full access.
The "deploy" role can read, and can drain, hold, release, purge, roll and roll
out in one balancer. The history attributes changes to NAME.

With --out, the token goes to a new file, and only the line is printed.`,
		Example: `  quorate tokens generate ops --role drain
  quorate tokens generate ops --role admin --out ops.token >> tokens
  quorate tokens generate shop-ci --role deploy --balancer shop
  quorate tokens generate ci --role view -o json`,
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			name := args[0]
			isSeparator := func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }
			isOneWord := name != "" && !strings.ContainsFunc(name, isSeparator)
			if !isOneWord || len(name) > 255 || strings.HasPrefix(name, "#") {
				return exit.Usagef("tokens generate: %q: must be one word", name)
			}
			if err := rights.validate(); err != nil {
				return err
			}
			token := rand.Text()
			line := fmt.Sprintf("%s %s %x", name, rights.role, sha256.Sum256([]byte(token)))
			fields := map[string]string{"name": name, "role": rights.role, "token": token}
			if balancer := fsm.Lower(rights.balancer); balancer != "" {
				line += " balancer=" + balancer
				fields["balancer"] = balancer
			}
			fields["line"] = line
			text := fmt.Sprintf("Token (shown only once):\n%s\nLine for admin.tokens_file:\n%s", token, line)
			if out != "" {
				if err := writeNewToken(out, token); err != nil {
					return err
				}
				delete(fields, "token")
				text = line
			}
			if g.Format == "json" {
				return json.NewEncoder(g.Stdout).Encode(fields)
			}
			_, err := fmt.Fprintln(g.Stdout, text)
			return err
		},
	}
	rights.addFlags(c)
	c.Flags().StringVar(&out, "out", "", "write the token to a new `FILE` (mode 0600) instead of printing it")
	g.AddOutputFlag(c)
	return c
}

// writeNewToken refuses an existing file, which can be the only copy of a token in use.
func writeNewToken(file, token string) error {
	f, err := fsutil.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if os.IsExist(err) {
		return exit.Usagef("--out: %s already exists; delete it, or name another file", file)
	} else if err != nil {
		return cmdutil.WithMkdirHint(err, file)
	}
	_, err = fmt.Fprintln(f, token)
	return errors.Join(err, f.Sync(), f.Close())
}

// tokenRights holds the flags that say what a new token can do.
type tokenRights struct {
	role     string
	balancer string
}

func (r *tokenRights) addFlags(c *cobra.Command) {
	c.Flags().StringVar(&r.role, "role", "", "`ROLE` of the token: view, deploy, drain or admin")
	c.Flags().StringVar(&r.balancer, "balancer", "", "`NAME` of the only balancer that the deploy role can change")
}

func (r *tokenRights) validate() error {
	isDeploy := r.role == "deploy"
	switch {
	case !slices.Contains([]string{"view", "deploy", "drain", "admin"}, r.role):
		return exit.Usagef("--role: must be view, deploy, drain or admin")
	case isDeploy && r.balancer == "":
		return exit.Usagef("--role deploy requires --balancer NAME")
	case !isDeploy && r.balancer != "":
		return exit.Usagef("--balancer requires --role deploy: the %s role applies to all balancers", r.role)
	case isDeploy && !workertoken.IsBalancerName(r.balancer):
		return exit.Usagef("--balancer: %q: %s", r.balancer, workertoken.BalancerNameRule)
	}
	return nil
}
