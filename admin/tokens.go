package admin

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/workertoken"
)

// Tokens is the response to GET /api/v1/tokens.
type Tokens struct {
	Tokens []TokenInfo `json:"tokens"` // the tokens of the cluster and of this replica's file
	// Required is false if this replica has no `admin.tokens_file`, and so checks no tokens.
	Required bool `json:"required"`
}

// TokenInfo describes a token without its secret.
type TokenInfo struct {
	Name     string     `json:"name"`      // the name of the token
	Role     string     `json:"role"`      // `view`, `deploy`, `drain` or `admin`
	File     bool       `json:"file"`      // it is in this replica's `admin.tokens_file`
	Added    *time.Time `json:"added"`     // when it was added; null for a token of the file
	By       string     `json:"by"`        // who added it; empty for a token of the file
	Expires  *time.Time `json:"expires"`   // when it expires; null if it does not
	LastUsed *time.Time `json:"last_used"` // its last use since the replicas started; null if there was none

	Balancer string `json:"balancer,omitempty"` // the balancer of a token with the `deploy` role
}

// TokenChange is the response to adding or revoking a token.
type TokenChange struct {
	Name        string   `json:"name"`            // the name of the token
	Token       string   `json:"token,omitempty"` // the new token, which is not stored; absent after a revocation
	Index       uint64   `json:"index"`           // the log index of the change
	Required    bool     `json:"required"`        // false if this replica has no `admin.tokens_file`, and so checks no tokens
	Unconfirmed []string `json:"unconfirmed"`     // the replicas that are [not known to have applied](#unconfirmed-changes) the change

	Warning string `json:"warning,omitempty"` // why the new token is probably not what was intended
}

func timeOrNil(millis int64) *time.Time {
	if millis == 0 {
		return nil
	}
	return new(time.UnixMilli(millis).UTC())
}

func (s *Server) fileTokens() []Token {
	if all := s.tokens.Load(); all != nil {
		return *all
	}
	return nil
}

func (s *Server) listTokens(c *call, _ *endpoint.None) (Tokens, error) {
	st, err := c.latestState()
	if err != nil {
		return Tokens{}, err
	}
	out := Tokens{Tokens: []TokenInfo{}, Required: s.tokens.Load() != nil}
	uses := s.cfg.TokenUses()
	lastUse := func(name string, since int64) *time.Time {
		if used := uses[name]; used.UnixMilli() >= since { // an earlier token may have had this name
			return new(used.UTC())
		}
		return nil
	}
	for _, t := range st.Tokens() {
		out.Tokens = append(out.Tokens, TokenInfo{Name: t.Name, Role: t.Role, Balancer: t.Balancer, Added: timeOrNil(t.Since), By: t.By, Expires: timeOrNil(t.Expires), LastUsed: lastUse(t.Name, t.Since)})
	}
	for _, t := range s.fileTokens() {
		out.Tokens = append(out.Tokens, TokenInfo{Name: t.Name, Role: t.Role, Balancer: t.Balancer, File: true, LastUsed: lastUse(t.Name, 0)})
	}
	return out, nil
}

// maxTokenLifetime is ten years, in seconds.
const maxTokenLifetime = 10 * 365 * 24 * 3600

// AddTokenRequest is the request to create a token.
type AddTokenRequest struct {
	Name     string  `json:"name" required:"true"`                                // the name of the token: one word of at most 100 bytes
	Role     string  `json:"role" required:"true" enum:"view,deploy,drain,admin"` // the [role](security.md#authentication-and-roles) of the token
	Balancer string  `json:"balancer,omitempty"`                                  // the balancer that the token can change; required for the `deploy` role, and only allowed there
	Lifetime float64 `json:"lifetime,omitempty"`                                  // in seconds; by default, the token does not expire
	Reason   string  `json:"reason,omitempty"`
}

func (q *AddTokenRequest) validate() error {
	isInvisible := func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) }
	switch {
	case q.Name == "" || len(q.Name) > 100 || strings.ContainsFunc(q.Name, isInvisible):
		return invalidField("name", "name is %q: must be one word of at most 100 bytes", q.Name)
	case !isRole(q.Role):
		return invalidField("role", "role is %q: must be view, deploy, drain or admin", q.Role)
	case q.Lifetime < 0 || q.Lifetime > maxTokenLifetime:
		return invalidField("lifetime", "lifetime is %v: must be 0 to %d seconds", q.Lifetime, maxTokenLifetime)
	}
	if err := checkTokenBalancer(q.Role, q.Balancer); err != nil {
		return err
	}
	return checkReason(q.Reason)
}

func isRole(name string) bool { return roleRank[name] > 0 || name == roleDeploy }

// checkTokenBalancer returns an error unless a token has a valid balancer if, and only if, it has the deploy role.
func checkTokenBalancer(role, balancer string) error {
	switch {
	case role == roleDeploy && balancer == "":
		return invalidField("balancer", "the deploy role requires a balancer")
	case role != roleDeploy && balancer != "":
		return invalidField("balancer", "the %s role applies to all balancers: omit the balancer, or use the deploy role", role)
	case balancer != "" && !workertoken.IsBalancerName(balancer):
		return invalidField("balancer", "balancer is %q: %s", balancer, workertoken.BalancerNameRule)
	}
	return nil
}

func (s *Server) addToken(c *call, q *AddTokenRequest) (TokenChange, error) {
	if s.isFileToken(q.Name) {
		return TokenChange{}, invalidField("name", "%s is already in admin.tokens_file: choose another name", q.Name)
	}
	secret := rand.Text()
	hash := sha256.Sum256([]byte(secret))
	token := fsm.Token{Name: q.Name, Role: q.Role, Balancer: fsm.Lower(q.Balancer), Hash: hex.EncodeToString(hash[:])}
	if q.Lifetime > 0 {
		token.Expires = time.Now().Add(secondsToDuration(q.Lifetime)).UnixMilli()
	}
	change, err := s.changeToken(c, q.Name, q.Reason, fsm.AddToken(token))
	change.Token = secret
	change.Warning = unknownBalancerWarning(c.state, token.Balancer)
	return change, err
}

// unknownBalancerWarning returns a warning if the balancer of a token may be misspelled, or else "".
func unknownBalancerWarning(st *fsm.State, balancer string) string {
	if balancer == "" || st.Balancer(balancer) != nil || len(st.SitesOf(balancer)) > 0 {
		return ""
	}
	return "no worker or site has the balancer " + balancer + " yet; check its spelling with `quorate workers`"
}

func (s *Server) isFileToken(name string) bool {
	return slices.ContainsFunc(s.fileTokens(), func(t Token) bool { return t.Name == name })
}

// RevokeTokenRequest is the request to revoke a token.
type RevokeTokenRequest struct {
	Name   string `json:"name" required:"true"` // the name of the token
	Reason string `json:"reason,omitempty"`
}

func (q *RevokeTokenRequest) validate() error { return checkReason(q.Reason) }

func (s *Server) revokeToken(c *call, q *RevokeTokenRequest) (TokenChange, error) {
	switch {
	case slices.ContainsFunc(c.state.Tokens(), func(t *fsm.Token) bool { return t.Name == q.Name }):
		return s.changeToken(c, q.Name, q.Reason, fsm.RevokeToken(q.Name))
	case s.isFileToken(q.Name):
		return TokenChange{}, endpoint.Errorf(endpoint.NotFound, "%s is in admin.tokens_file: remove its line on every replica, and run `quorate reload` there", q.Name).In("name")
	}
	return TokenChange{}, endpoint.Errorf(endpoint.NotFound, "there is no token %q", q.Name).In("name")
}

func (s *Server) changeToken(c *call, name, reason string, command fsm.Command) (TokenChange, error) {
	c.ignoreCancellation() // revoking the caller's own token cancels the request
	index, err := c.propose(reason, command)
	return TokenChange{Name: name, Index: index, Required: s.tokens.Load() != nil, Unconfirmed: c.unconfirmed(index)}, err
}

// TokensChanged ends the requests, such as event streams, whose replicated token has been revoked.
func (s *Server) TokensChanged() {
	s.active.Lock()
	defer s.active.Unlock()
	s.cancelRevoked()
	for name := range s.uses.Range {
		if !s.isFileToken(name.(string)) && !slices.ContainsFunc(s.cfg.ReplicatedTokens(), func(t *fsm.Token) bool { return t.Name == name }) {
			s.uses.Delete(name)
		}
	}
}

// TokenUses returns when each token was last used on this replica.
func (s *Server) TokenUses() map[string]time.Time {
	uses := map[string]time.Time{}
	for name, used := range s.uses.Range {
		uses[name.(string)] = used.(time.Time)
	}
	return uses
}
