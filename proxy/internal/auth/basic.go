package auth

import (
	"context"
	"encoding/base64"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
)

// The errors of Basic. Any other error means that the password file is unusable.
var (
	ErrNoCredentials = errors.New("no credentials")
	ErrDenied        = errors.New("wrong user name or password, or the user is not allowed")
	ErrBusy          = errors.New("too many passwords are waiting to be verified")
)

// maxHashWait is how long a request waits for its turn to compute a password hash.
const maxHashWait = 5 * time.Second

// Basic verifies the value of an Authorization header (RFC 7617), and returns the user name.
func (a *Authenticator) Basic(ctx context.Context, rule *fsm.Auth, authorization string) (user string, err error) {
	file, err := a.passwords.get(rule.File)
	if err != nil {
		return "", err
	}
	user, password, ok := parseBasic(authorization)
	if !ok {
		return "", ErrNoCredentials
	}
	if !file.Cached(user, password) {
		select {
		case a.hashing <- struct{}{}:
			defer func() { <-a.hashing }()
		case <-time.After(maxHashWait):
			return "", ErrBusy
		case <-ctx.Done():
			return "", ctx.Err()
		}
		// A browser sends several requests concurrently, and one of them may have been verified by now.
		if !file.Cached(user, password) && !file.Verify(user, password) {
			return "", ErrDenied
		}
	}
	if len(rule.Users) > 0 && !slices.Contains(rule.Users, user) {
		return "", ErrDenied
	}
	return user, nil
}

func parseBasic(authorization string) (user, password string, ok bool) {
	scheme, encoded, _ := strings.Cut(authorization, " ")
	decoded, err := base64.StdEncoding.DecodeString(strings.TrimLeft(encoded, " "))
	if err != nil || !strings.EqualFold(scheme, "Basic") {
		return "", "", false
	}
	return strings.Cut(string(decoded), ":")
}

// Challenge returns the value of the WWW-Authenticate header for a realm.
func Challenge(realm string) string {
	return `Basic realm="` + realmEscaper.Replace(realm) + `", charset="UTF-8"`
}

var realmEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`)
