package admin

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

func (s *Server) fileTokens() []Token {
	if all := s.tokens.Load(); all != nil {
		return *all
	}
	return nil
}

func (s *Server) listTokens(c *call, _ *endpoint.None) (api.Tokens, error) {
	st := c.control.State()
	out := api.Tokens{Tokens: []api.TokenInfo{}, Required: s.tokens.Load() != nil}
	uses := s.tokenUsesOfAllReplicas()
	lastUse := func(name string, since int64) *time.Time {
		if used := uses[name]; used.UnixMilli() >= since { // an earlier token may have had this name
			return new(used.UTC())
		}
		return nil
	}
	for _, t := range st.Tokens() {
		out.Tokens = append(out.Tokens, api.TokenInfo{Name: t.Name, Role: t.Role, Balancer: t.Balancer, Added: stateview.OptionalTime(t.Since), By: t.By, Expires: stateview.OptionalTime(t.Expires), LastUsed: lastUse(t.Name, t.Since)})
	}
	for _, t := range s.fileTokens() {
		out.Tokens = append(out.Tokens, api.TokenInfo{Name: t.Name, Role: t.Role, Balancer: t.Balancer, File: true, LastUsed: lastUse(t.Name, 0)})
	}
	return out, nil
}

func (s *Server) addToken(c *call, q *api.AddTokenRequest) (api.TokenChange, error) {
	if s.isFileToken(q.Name) {
		return api.TokenChange{}, api.InvalidField("name", "%s is already in admin.tokens_file: choose another name", q.Name)
	}
	secret := rand.Text()
	hash := sha256.Sum256([]byte(secret))
	token := fsm.Token{Name: q.Name, Role: q.Role, Balancer: fsm.Lower(q.Balancer), Hash: hex.EncodeToString(hash[:])}
	if q.Lifetime > 0 {
		token.Expires = time.Now().Add(api.Seconds(q.Lifetime)).UnixMilli()
	}
	change, err := s.changeToken(c, q.Name, q.Reason, fsm.AddToken(token))
	change.Token = secret
	change.Warning = unknownBalancerWarning(c.control.State(), token.Balancer)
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

func (s *Server) revokeToken(c *call, q *api.RevokeTokenRequest) (api.TokenChange, error) {
	switch {
	case slices.ContainsFunc(c.control.State().Tokens(), func(t *fsm.Token) bool { return t.Name == q.Name }):
		return s.changeToken(c, q.Name, q.Reason, fsm.RevokeToken(q.Name))
	case s.isFileToken(q.Name):
		return api.TokenChange{}, endpoint.Errorf(endpoint.NotFound, "%s is in admin.tokens_file: remove its line on every replica, and run `quorate reload` there", q.Name).In("name")
	}
	return api.TokenChange{}, endpoint.Errorf(endpoint.NotFound, "there is no token %q", q.Name).In("name")
}

func (s *Server) changeToken(c *call, name, reason string, command fsm.Command) (api.TokenChange, error) {
	// Revoking the caller's own token cancels the request.
	change, err := s.cfg.Control.Begin(context.WithoutCancel(c.request.Context()), c.user.Caller, c.spec)
	if err != nil {
		return api.TokenChange{}, err
	}
	index, err := change.Commit(reason, command)
	return api.TokenChange{Name: name, Index: index, Required: s.tokens.Load() != nil, Unconfirmed: change.Unconfirmed(index)}, err
}

// TokensChanged ends the requests, such as event streams, whose replicated token has been revoked.
func (s *Server) TokensChanged() {
	s.active.Lock()
	defer s.active.Unlock()
	s.cancelRevoked()
	for name := range s.uses.Range {
		if !s.isFileToken(name.(string)) && !slices.ContainsFunc(s.replicatedTokens(), func(t *fsm.Token) bool { return t.Name == name }) {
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

// tokenUsesOfAllReplicas returns when each token was last used on any replica, since that replica started.
func (s *Server) tokenUsesOfAllReplicas() map[string]time.Time {
	uses := s.TokenUses()
	for _, m := range s.cfg.Control.Raft.Members() {
		for name, used := range m.Report.TokensUsed {
			if used.After(uses[name]) {
				uses[name] = used
			}
		}
	}
	return uses
}

// replicatedTokens returns the tokens in the state, which are accepted in addition to those of the file.
func (s *Server) replicatedTokens() []*fsm.Token { return s.cfg.Control.Raft.State().State.Tokens() }

// teamTokens returns the names of a balancer's deploy tokens in the file.
func (s *Server) teamTokens(balancer string) (names []string) {
	for _, t := range s.fileTokens() {
		if balancer != "" && t.Balancer == balancer {
			names = append(names, t.Name)
		}
	}
	return names
}
