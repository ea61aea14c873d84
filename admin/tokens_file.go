package admin

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfile"
)

// Token is one line of admin.tokens_file.
type Token struct {
	Name     string
	Role     string   // view, deploy, drain or admin
	Hash     [32]byte // SHA-256 of the token
	Balancer string   // the only balancer that the deploy role can change, in lower case

	expires    time.Time // zero for never
	replicated bool
}

// ReadTokens reads admin.tokens_file. Each line has the form "NAME ROLE HASH", where HASH is the
// hex-encoded SHA-256 of the token, or "NAME deploy HASH balancer=BALANCER". Empty lines and # comments
// are skipped. A file without tokens is an error, because it would disable authentication.
func ReadTokens(path string) ([]Token, error) {
	text, err := textfile.Text(path)
	if err != nil {
		return nil, err
	}
	var tokens []Token
	for n, line := range textfile.Lines(text) {
		t, err := parseTokenLine(line)
		if err == nil && slices.ContainsFunc(tokens, t.conflictsWith) {
			err = errors.New("an earlier line has the same hash, but a token with the deploy role can have no other role or balancer: generate a token for each line")
		}
		if err != nil {
			return nil, &textfile.ContentError{Path: path, Line: n, Err: err}
		}
		tokens = append(tokens, t)
	}
	if len(tokens) == 0 {
		return nil, &textfile.ContentError{Path: path, Err: errors.New("the file contains no tokens")}
	}
	return tokens, nil
}

func parseTokenLine(line string) (Token, error) {
	const balancerPrefix = "balancer="
	fields := strings.Fields(line)
	hasBalancer := len(fields) == 4 && strings.HasPrefix(fields[3], balancerPrefix) && fields[3] != balancerPrefix
	isDeploy := len(fields) > 1 && fields[1] == api.RoleDeploy
	switch {
	case isDeploy && !hasBalancer:
		return Token{}, errors.New("expected NAME deploy HASH balancer=BALANCER")
	case len(fields) != 3 && !hasBalancer:
		return Token{}, errors.New("expected NAME ROLE HASH")
	}
	t := Token{Name: fields[0], Role: fields[1]}
	if !api.IsRole(t.Role) {
		return Token{}, fmt.Errorf("role %q: must be view, deploy, drain or admin", t.Role)
	}
	hash, err := hex.DecodeString(fields[2])
	if err != nil || len(hash) != len(t.Hash) {
		return Token{}, errors.New("hash: must be 64 hex digits")
	}
	copy(t.Hash[:], hash)
	if !hasBalancer {
		return t, nil
	}
	t.Balancer = fsm.Lower(strings.TrimPrefix(fields[3], balancerPrefix))
	return t, api.CheckTokenBalancer(t.Role, t.Balancer)
}

// conflictsWith reports whether two lines list the same token for different balancers, or for one and for all.
func (t *Token) conflictsWith(other Token) bool {
	return t.Hash == other.Hash && t.Balancer != other.Balancer
}
