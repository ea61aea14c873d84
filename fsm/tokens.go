package fsm

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// A Token grants access to the admin API. It is immutable, and requires schema version 5.
type Token struct {
	Name    string
	Role    string // view, deploy, drain or admin; in a command, "" revokes the token
	Hash    string // SHA-256 of the token, in hexadecimal
	Expires int64  // Unix time in milliseconds, or 0 for never
	Since   int64  // leader time at which it was added
	By      string

	Balancer string // the only balancer that the deploy role can change; requires schema version 9
}

// deployTokenSchema is the first schema version that has the deploy role.
const deployTokenSchema = 9

// maxTokens is the maximum number of tokens.
const maxTokens = 1000

// Tokens returns the tokens, sorted by name. The caller must not modify them.
func (s *State) Tokens() []*Token { return s.tokens }

func (s *State) findToken(name string) (int, bool) {
	return slices.BinarySearchFunc(s.tokens, name, func(t *Token, name string) int { return cmp.Compare(t.Name, name) })
}

// putToken stores t, or deletes the token with its name if it has no role.
func (s *State) putToken(t *Token) {
	at, had := s.findToken(t.Name)
	s.tokens = replaceRecord(s, s.tokens, at, had, kindToken, t.Name, (*Token).write, t, t.Role != "")
}

// From tokenExpirySchema on, a token is deleted expiredTokenMillis after it has expired. Until then, its
// user can find out why it is refused, and a clock that is some hours ahead destroys nothing.
const (
	tokenExpirySchema  = 7
	expiredTokenMillis = 24 * 3600_000
)

// firstExpiringToken returns the token that is next to be deleted and the time of its expiry, or nil and 0.
func (s *State) firstExpiringToken() (first *Token, at int64) {
	if s.Schema() < tokenExpirySchema {
		return nil, 0
	}
	for _, t := range s.tokens {
		expiry := max(t.Expires, t.Since) // Expires comes from the clock of any replica, which can be behind
		if t.Expires != 0 && (first == nil || expiry < at) {
			first, at = t, expiry
		}
	}
	return first, at
}

// dropExpiredTokens deletes the tokens that had expired at the given time.
func (s *State) dropExpiredTokens(by int64) {
	for t, at := s.firstExpiringToken(); t != nil && at <= by; t, at = s.firstExpiringToken() {
		s.putToken(&Token{Name: t.Name})
	}
}

// skipTokens reports the tokens that only the backup has. They may have been revoked, even in a
// cluster that has since been lost.
func (r *restorePlanner) skipTokens() {
	for _, t := range r.backup.tokens {
		if _, exists := r.state.findToken(t.Name); !exists {
			r.skipIf("token "+t.Name, "it may have been revoked; add a new one if it is needed")
		}
	}
}

var userCodec = stringCodec.withRename(func(n Names, v string) string { return n("user", v) })

// tokenFields lists the fields of a token in encoding order.
var tokenFields = fieldTable[Token]{
	newField("name", func(t *Token) *string { return &t.Name }, userCodec, "", validator("A name has bad value", func(v string) bool { return v != "" && isShortName(v) })),
	newField("role", func(t *Token) *string { return &t.Role }, stringCodec, "", validator("The role is unknown", oneOf("", "view", "deploy", "drain", "admin"))),
	newField("hash", func(t *Token) *string { return &t.Hash }, textCodec, "", validator("The hash has bad value", isShortName)),
	newField("expires", func(t *Token) *int64 { return &t.Expires }, millisCodec, 0, nil),
	newField("since", func(t *Token) *int64 { return &t.Since }, millisCodec, 0, nil),
	newField("by", func(t *Token) *string { return &t.By }, userCodec, "", nil),
	sinceSchema(deployTokenSchema, fieldTable[Token]{
		newField("balancer", func(t *Token) *string { return &t.Balancer }, balancerCodec, "", validator("Balancer field has bad value", isRolloutName)),
	}),
}

func (t *Token) write(w *canonical.Writer) { tokenFields.write(w, t) }
func (t *Token) read(r *canonical.Reader)  { tokenFields.read(r, t) }
