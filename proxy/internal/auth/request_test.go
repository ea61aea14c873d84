package auth

import (
	"net/http"
	"slices"
	"testing"

	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/route"
)

type browser struct{ Client }

func (browser) CanFollowSignIn() bool { return true }

func TestDenialRelaysOnlySafeHeaders(t *testing.T) {
	denial := &Response{Status: 401, Header: http.Header{
		"Cache-Control":    {"max-age=60"},
		"Content-Length":   {"0"},
		"Set-Cookie":       {"a=1", "b=2"},
		"Www-Authenticate": {"Bearer"},
	}}
	for signInURL, want := range map[string][]string{
		"":       {"Set-Cookie: a=1", "Set-Cookie: b=2", "Www-Authenticate: Bearer"},
		"/login": {"Set-Cookie: a=1", "Set-Cookie: b=2", "Location: /login"},
	} {
		r := Request{Login: new(Login), Matched: new(route.Matched), Origin: new(forwarded.Origin), Client: browser{}}
		var rule route.Auth
		rule.SignInURL = signInURL
		if got := r.relayDenial(&rule, denial).Headers; !slices.Equal(got, want) {
			t.Errorf("sign-in URL %q: got %q, want %q", signInURL, got, want)
		}
	}
}
