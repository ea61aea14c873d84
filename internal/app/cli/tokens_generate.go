package cli

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
)

func tokensGenerateCommand(g *globals) *cobra.Command {
	var role string
	c := &cobra.Command{
		Use:   "generate NAME --role ROLE",
		Short: "Generate a token for admin.tokens_file",
		Long: `Prints the token, which is not stored, and a line with its hash. Add that line
to admin.tokens_file and reload the replica. The "view" role is read-only,
"drain" can also drain, hold and release workers, set weights, read requests,
and pause or roll back a rollout, and "admin" has full access.
The history attributes changes to NAME.`,
		Example: `  quorate tokens generate ops --role drain
  quorate tokens generate ci --role view -o json`,
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			name := args[0]
			if name == "" || len(name) > 255 || strings.HasPrefix(name, "#") || strings.ContainsFunc(name, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }) {
				return usageError{fmt.Errorf("tokens generate: %q: must be one word", name)}
			}
			if err := checkRole(role); err != nil {
				return err
			}
			token := rand.Text()
			line := fmt.Sprintf("%s %s %x", name, role, sha256.Sum256([]byte(token)))
			if g.output == "json" {
				return json.NewEncoder(g.stdout).Encode(map[string]string{"name": name, "role": role, "token": token, "line": line})
			}
			fmt.Fprintf(g.stdout, "Token (shown only once):\n%s\nLine for admin.tokens_file:\n%s\n", token, line)
			return nil
		},
	}
	addRoleFlag(c, &role)
	g.addOutputFlag(c)
	return c
}

func addRoleFlag(c *cobra.Command, role *string) {
	c.Flags().StringVar(role, "role", "", "`ROLE` of the token: view, drain or admin")
}

func checkRole(role string) error {
	if role != "view" && role != "drain" && role != "admin" {
		return usageError{errors.New("--role: must be view, drain or admin")}
	}
	return nil
}
