package mcmp

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/workertoken"
)

// A grant is the set of balancers whose workers a token can see and change. The zero value has all balancers.
type grant struct {
	own        []string        // the balancers to which the token is bound
	isConfined bool            // the token is not also listed as a plain one
	bound      map[string]bool // the balancers to which any token is bound
}

func (g grant) covers(balancer string) bool {
	if g.bound[balancer] {
		return slices.Contains(g.own, balancer)
	}
	return !g.isConfined
}

// hasBindings reports whether any token is bound. Otherwise, no message needs a check.
func (g grant) hasBindings() bool { return len(g.bound) > 0 }

// A tokenTable has the grant for the hash of each valid token. It is empty if no token is required.
type tokenTable map[[sha256.Size]byte]grant

// SetTokens replaces the tokens of a running Server; see Config.Tokens. It cannot enable or disable token
// authentication.
func (s *Server) SetTokens(tokens []string) error {
	if len(*s.tokens.Load()) == 0 || len(tokens) == 0 {
		return errors.New("mcmp: token authentication cannot be enabled or disabled without a restart")
	}
	return s.setTokens(tokens)
}

func (s *Server) setTokens(lines []string) error {
	table, bound := tokenTable{}, map[string]bool{}
	for i, text := range lines {
		line, err := workertoken.Parse(text)
		if err != nil {
			return fmt.Errorf("mcmp: token %d: %w", i+1, err)
		}
		if !line.CanMatch() {
			s.log.Warn("a token in mcmp.tokens_file has no effect; write TOKEN or TOKEN balancer=NAME, without / or ?", "position", i+1)
		}
		hash := sha256.Sum256([]byte(line.Token))
		g, isListed := table[hash]
		if !isListed {
			g = grant{isConfined: true, bound: bound}
		}
		if line.Balancer == "" {
			g.isConfined = false
		} else {
			g.own = append(g.own, line.Balancer)
			bound[line.Balancer] = true
		}
		table[hash] = g
	}
	s.tokens.Store(&table)
	return nil
}

// grantFor returns the grant of the token in the first path segment. The result is false if a token is
// required and that segment is none.
func (s *Server) grantFor(path string) (grant, bool) {
	table := *s.tokens.Load()
	if len(table) == 0 {
		return grant{}, true
	}
	segment, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	g, isValid := table[sha256.Sum256([]byte(segment))]
	return g, isValid
}
