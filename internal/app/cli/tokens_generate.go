package cli

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/workertoken"
	"github.com/spf13/cobra"
)

func tokensGenerateCommand(g *globals) *cobra.Command {
	var rights tokenRights
	c := &cobra.Command{
		Use:   "generate NAME --role ROLE",
		Short: "Generate a token for admin.tokens_file",
		Long: `Prints the token, which is not stored, and a line with its hash. Add that line
to admin.tokens_file and reload the replica. The "view" role is read-only,
"drain" can also drain, hold and release workers, set weights, read requests,
and pause or roll back a rollout, and "admin" has full access. The "deploy" role
can read, and can drain, hold, release, roll and roll out in one balancer.
The history attributes changes to NAME.`,
		Example: `  quorate tokens generate ops --role drain
  quorate tokens generate shop-ci --role deploy --balancer shop
  quorate tokens generate ci --role view -o json`,
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			name := args[0]
			if name == "" || len(name) > 255 || strings.HasPrefix(name, "#") || strings.ContainsFunc(name, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }) {
				return usageError{fmt.Errorf("tokens generate: %q: must be one word", name)}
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
			if g.output == "json" {
				return json.NewEncoder(g.stdout).Encode(fields)
			}
			fmt.Fprintf(g.stdout, "Token (shown only once):\n%s\nLine for admin.tokens_file:\n%s\n", token, line)
			return nil
		},
	}
	rights.addFlags(c)
	g.addOutputFlag(c)
	return c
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
		return usageError{errors.New("--role: must be view, deploy, drain or admin")}
	case isDeploy && r.balancer == "":
		return usageError{errors.New("--role deploy requires --balancer NAME")}
	case !isDeploy && r.balancer != "":
		return usageError{fmt.Errorf("--balancer requires --role deploy: the %s role applies to all balancers", r.role)}
	case isDeploy && !workertoken.IsBalancerName(r.balancer):
		return usageError{fmt.Errorf("--balancer: %q: %s", r.balancer, workertoken.BalancerNameRule)}
	}
	return nil
}
