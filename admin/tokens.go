package admin

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/quorate/quorate/fsm"
)

// Tokens is the response to GET /api/v1/tokens.
type Tokens struct {
	Tokens []TokenInfo `json:"tokens"`
	// Required is false if the responding replica has no admin.tokens_file, and so checks no tokens.
	Required bool `json:"required"`
}

// TokenInfo describes a token without its secret.
type TokenInfo struct {
	Name     string     `json:"name"`
	Role     string     `json:"role"`
	File     bool       `json:"file"` // it is in the responding replica's admin.tokens_file
	Added    *time.Time `json:"added"`
	By       string     `json:"by"`
	Expires  *time.Time `json:"expires"`
	LastUsed *time.Time `json:"last_used"`
}

// TokenChange is the response to adding or revoking a token.
type TokenChange struct {
	Name        string   `json:"name"`
	Token       string   `json:"token,omitempty"` // the new token, which is not stored
	Index       uint64   `json:"index"`
	Required    bool     `json:"required"`    // as in Tokens
	Unconfirmed []string `json:"unconfirmed"` // replicas not known to have applied the change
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

func (s *Server) handleTokens(w http.ResponseWriter, r *http.Request) {
	_, st, ok := s.beginCommand(w, r, commandTimeout)
	if !ok {
		return
	}
	out, uses := Tokens{Tokens: []TokenInfo{}, Required: s.tokens.Load() != nil}, s.cfg.TokenUses()
	lastUse := func(name string, since int64) *time.Time {
		if used := uses[name]; used.UnixMilli() >= since { // an earlier token may have had this name
			return new(used.UTC())
		}
		return nil
	}
	for _, t := range st.Tokens() {
		out.Tokens = append(out.Tokens, TokenInfo{Name: t.Name, Role: t.Role, Added: timeOrNil(t.Since), By: t.By, Expires: timeOrNil(t.Expires), LastUsed: lastUse(t.Name, t.Since)})
	}
	for _, t := range s.fileTokens() {
		out.Tokens = append(out.Tokens, TokenInfo{Name: t.Name, Role: t.Role, File: true, LastUsed: lastUse(t.Name, 0)})
	}
	writeJSON(w, http.StatusOK, out)
}

// maxTokenLifetime is ten years, in seconds.
const maxTokenLifetime = 10 * 365 * 24 * 3600

func (s *Server) handleAddToken(w http.ResponseWriter, r *http.Request) {
	var q struct {
		Name     string  `json:"name"`
		Role     string  `json:"role"`
		Lifetime float64 `json:"lifetime"` // in seconds; 0 means forever
		Reason   string  `json:"reason"`
	}
	if !decodeBody(w, r, &q) || !checkReason(w, q.Reason) {
		return
	}
	switch {
	case q.Name == "" || len(q.Name) > 100 || strings.ContainsFunc(q.Name, func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) }):
		writeBadRequest(w, invalidField("name", "name is %s: must be one word of at most 100 bytes", quote(q.Name)))
	case s.isFileToken(q.Name):
		writeBadRequest(w, invalidField("name", "%s is already in admin.tokens_file: choose another name", q.Name))
	case roleRank[q.Role] == 0:
		writeBadRequest(w, invalidField("role", "role is %s: must be view, drain or admin", quote(q.Role)))
	case q.Lifetime < 0 || q.Lifetime > maxTokenLifetime:
		writeBadRequest(w, invalidField("lifetime", "lifetime is %v: must be 0 to %d seconds", q.Lifetime, maxTokenLifetime))
	default:
		secret := rand.Text()
		hash := sha256.Sum256([]byte(secret))
		t := &fsm.Token{Name: q.Name, Role: q.Role, Hash: hex.EncodeToString(hash[:])}
		if q.Lifetime > 0 {
			t.Expires = time.Now().Add(secondsToDuration(q.Lifetime)).UnixMilli()
		}
		s.proposeToken(w, r, t, secret, q.Reason)
	}
}

func (s *Server) isFileToken(name string) bool {
	return slices.ContainsFunc(s.fileTokens(), func(t Token) bool { return t.Name == name })
}

func (s *Server) handleRevokeToken(w http.ResponseWriter, r *http.Request) {
	var q struct {
		Name   string `json:"name"`
		Reason string `json:"reason"`
	}
	if decodeBody(w, r, &q) && checkReason(w, q.Reason) {
		s.proposeToken(w, r, &fsm.Token{Name: q.Name}, "", q.Reason)
	}
}

func (s *Server) proposeToken(w http.ResponseWriter, r *http.Request, t *fsm.Token, secret, reason string) {
	r = r.WithContext(context.WithoutCancel(r.Context())) // revoking the caller's own token cancels the request
	ctx, st, ok := s.beginCommand(w, r, commandTimeout)
	if !ok {
		return
	}
	if t.Role == "" && !slices.ContainsFunc(st.Tokens(), func(x *fsm.Token) bool { return x.Name == t.Name }) {
		why := "there is no token " + quote(t.Name)
		if s.isFileToken(t.Name) {
			why = t.Name + " is in admin.tokens_file: remove its line on every replica, and run `quorate reload` there"
		}
		writeFieldError(w, http.StatusNotFound, "not found", why, "name")
		return
	}
	if index, ok := s.proposeAll(ctx, w, r, callerOf(r).name, reason, []fsm.Command{{Op: fsm.OpToken, Token: t}}); ok {
		writeJSON(w, http.StatusOK, TokenChange{Name: t.Name, Token: secret, Index: index, Required: s.tokens.Load() != nil, Unconfirmed: s.cfg.Operate.Unconfirmed(r.Context(), index)})
	}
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
