package admin

import (
	"context"
	"crypto/sha256"
	"fmt"
	"iter"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// newTokenAPI returns a server whose file has the tokens view, drain and admin. Its event streams
// stay open until they are canceled.
func newTokenAPI(t *testing.T) *testAPI {
	return newTestAPI(t, func(c *Config) {
		withTokens(c)
		c.Events = func(ctx context.Context, _ api.Since) (iter.Seq[api.Event], error) {
			return func(func(api.Event) bool) { <-ctx.Done() }, nil
		}
	})
}

// addToken adds a replicated token, and returns its secret. A lifetime of 0 means forever.
func (a *testAPI) addToken(name, role string, lifetime time.Duration) string {
	a.t.Helper()
	body := fmt.Sprintf(`{"name": %q, "role": %q, "lifetime": %v}`, name, role, lifetime.Seconds())
	return decodeReply[api.TokenChange](a.callAs("admin", "POST /api/v1/tokens", body), 200).Token
}

// revokeToken revokes a replicated token, and notifies the server as a replica would.
func (a *testAPI) revokeToken(name string) {
	a.t.Helper()
	a.callAs("admin", "POST /api/v1/tokens/revoke", `{"name": "`+name+`"}`).wantStatus(200)
	a.TokensChanged()
}

// watchEvents opens an event stream in virtual time. The channel receives its text when it ends.
func (a *testAPI) watchEvents(token string) <-chan string {
	ended := make(chan string, 1)
	go func() { ended <- a.callAs(token, "GET /api/v1/events", "").Body.String() }()
	synctest.Wait()
	return ended
}

const revokedComment = ": the token is no longer valid\n\n"

func TestAddedTokenIsStoredOnlyAsAHash(t *testing.T) {
	a := newTokenAPI(t)
	r := a.callAs("admin", "POST /api/v1/tokens", `{"name": "alice", "role": "drain", "reason": "on call"}`)
	secret := decodeReply[api.TokenChange](r, 200).Token
	wantBody(r, api.TokenChange{Name: "alice", Token: secret, Index: 7, Required: true, Unconfirmed: unconfirmed})
	wantEqual(t, "the reason", r.commands[0].Reason, "on call")

	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(secret)))
	want := fsm.Token{Name: "alice", Role: "drain", Hash: hash, Since: a.cluster.state().Time(), By: "admin"}
	wantEqual(t, "the stored token", *a.cluster.state().Tokens()[0], want)
	if other := a.addToken("bob", "drain", 0); len(secret) < 26 || other == secret {
		t.Errorf("the secrets are %q and %q, want long and different ones", secret, other)
	}
	a.callAs("admin", "POST /api/v1/tokens", `{"name": "alice", "role": "view"}`).wantError(409, "")
}

func TestNewTokenIsValidated(t *testing.T) {
	const tenYears = 315_360_000
	for _, c := range []struct {
		name, role string
		lifetime   int
		invalid    string // the field; empty if the token is valid
	}{
		{"", "view", 0, "name"},
		{strings.Repeat("x", 100), "view", 0, ""},
		{strings.Repeat("x", 101), "view", 0, "name"},
		{"two words", "view", 0, "name"},
		{"invisible\u200b", "view", 0, "name"},
		{"drain", "view", 0, "name"}, // the file has this name
		{"alice", "", 0, "role"},
		{"alice", "none", 0, "role"},
		{"alice", "admin", -1, "lifetime"},
		{"alice", "admin", tenYears, ""},
		{"alice", "admin", tenYears + 1, "lifetime"},
	} {
		body := fmt.Sprintf(`{"lifetime": %d, "role": %q, "name": %q}`, c.lifetime, c.role, c.name)
		r := newTokenAPI(t).callAs("admin", "POST /api/v1/tokens", body)
		if c.invalid == "" {
			r.wantStatus(200)
		} else {
			r.wantRejected(400, c.invalid)
		}
	}
}

func TestReplicatedTokenHasItsRole(t *testing.T) {
	a := newTokenAPI(t)
	a.cfg.TokenUses = a.TokenUses
	secrets := []string{a.addToken("v", "view", 0), a.addToken("d", "drain", 0), a.addToken("a", "admin", 0)}
	for request, statuses := range map[string][3]int{
		"GET /api/v1/status":               {200, 200, 200},
		"POST /api/v1/workers/app-1/drain": {401, 200, 200},
		"GET /api/v1/tokens":               {401, 401, 200},
		"POST /api/v1/tokens":              {401, 401, 400},
		"POST /api/v1/tokens/revoke":       {401, 401, 404},
	} {
		for i, secret := range secrets {
			a.callAs(secret, request, "").wantStatus(statuses[i])
		}
	}
	detail := a.callAs(secrets[0], "GET /api/v1/tokens", "").wantError(401, "").Detail
	wantEqual(t, "the detail", detail, "a token with the admin role is required: token v has the view role")
	wantEqual(t, "the author", a.callAs(secrets[1], "POST /api/v1/workers/app-1/hold", "").commands[0].By, "d")
	a.callAs(a.cluster.state().Tokens()[0].Hash, "GET /api/v1/status", "").wantStatus(401)
}

func TestTokenExpiresAfterItsLifetime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTokenAPI(t)
		brief, lasting := a.addToken("brief", "view", time.Hour), a.addToken("lasting", "view", 0)
		briefStream, lastingStream := a.watchEvents(brief), a.watchEvents(lasting)

		time.Sleep(time.Hour - time.Millisecond)
		synctest.Wait()
		a.callAs(brief, "GET /api/v1/status", "").wantStatus(200)
		wantEqual(t, "streams that ended early", len(briefStream), 0)

		time.Sleep(time.Millisecond)
		wantContains(t, a.callAs(brief, "GET /api/v1/status", "").wantError(401, "").Detail, "expired at 2000-01-01T01:00:00Z")

		time.Sleep(time.Second)
		if len(briefStream) == 0 {
			t.Fatal("a stream has outlived its token")
		}
		wantEqual(t, "the end of the stream", <-briefStream, revokedComment)
		wantEqual(t, "other streams that ended", len(lastingStream), 0)
		a.callAs(lasting, "GET /api/v1/status", "").wantStatus(200)
	})
}

func TestRevocationEndsOnlyThatToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTokenAPI(t)
		alice, bob := a.addToken("alice", "view", 0), a.addToken("bob", "view", 0)
		aliceStream, bobStream, fileStream := a.watchEvents(alice), a.watchEvents(bob), a.watchEvents("view")

		r := a.callAs("admin", "POST /api/v1/tokens/revoke", `{"name": "alice", "reason": "left"}`)
		wantBody(r, api.TokenChange{Name: "alice", Index: 7, Required: true, Unconfirmed: unconfirmed})
		wantEqual(t, "the reason", r.commands[0].Reason, "left")
		a.TokensChanged()
		wantEqual(t, "the end of the stream", <-aliceStream, revokedComment)
		synctest.Wait()
		wantEqual(t, "other streams that ended", len(bobStream)+len(fileStream), 0)
		a.callAs(alice, "GET /api/v1/status", "").wantStatus(401)
		a.callAs(bob, "GET /api/v1/status", "").wantStatus(200)
	})
}

func TestOnlyReplicatedTokensCanBeRevoked(t *testing.T) {
	a := newTokenAPI(t)
	a.addToken("alice", "view", 0)
	for name, advice := range map[string]string{"bob": "there is no token", "drain": "admin.tokens_file"} {
		r := a.callAs("admin", "POST /api/v1/tokens/revoke", `{"name": "`+name+`"}`)
		wantContains(t, r.wantRejected(404, "name").Detail, advice)
	}
}

func TestTokenCanRevokeItself(t *testing.T) {
	a := newTokenAPI(t)
	secret := a.addToken("self", "admin", 0)
	propose := a.cfg.Operate.Propose
	a.cfg.Operate.Propose = func(ctx context.Context, c fsm.Command) (fsm.Result, uint64, error) {
		result, index, _ := propose(ctx, c)
		a.TokensChanged() // a replica does this before the proposal returns
		return result, index, ctx.Err()
	}
	a.callAs(secret, "POST /api/v1/tokens/revoke", `{"name": "self"}`).wantStatus(200)
	a.callAs(secret, "GET /api/v1/status", "").wantStatus(401)
}

func TestTokenListShowsBothKindsWithTheirLastUse(t *testing.T) {
	a := newTokenAPI(t)
	a.addToken("alice", "drain", time.Hour)
	a.addToken("bob", "view", 0)
	alice, bob := a.cluster.state().Tokens()[0], a.cluster.state().Tokens()[1]
	at := func(millis int64) *time.Time { return new(time.UnixMilli(millis).UTC()) }
	a.cfg.TokenUses = func() map[string]time.Time {
		// The use of bob was by an earlier token with that name.
		return map[string]time.Time{"alice": *at(alice.Since), "bob": *at(bob.Since - 1), "drain": *at(5000)}
	}
	wantBody(a.callAs("admin", "GET /api/v1/tokens", ""), api.Tokens{Required: true, Tokens: []api.TokenInfo{
		{Name: "alice", Role: "drain", Added: at(alice.Since), By: "admin", Expires: at(alice.Expires), LastUsed: at(alice.Since)},
		{Name: "bob", Role: "view", Added: at(bob.Since), By: "admin"},
		{Name: "view", Role: "view", File: true},
		{Name: "drain", Role: "drain", File: true, LastUsed: at(5000)},
		{Name: "admin", Role: "admin", File: true},
	}})
}

func TestTokensAreNotRequiredWithoutAFile(t *testing.T) {
	a := newTestAPI(t, func(c *Config) { c.TokenUses = func() map[string]time.Time { return nil } })
	wantBody(a.call("GET /api/v1/tokens", ""), api.Tokens{Tokens: []api.TokenInfo{}})
	added := decodeReply[api.TokenChange](a.call("POST /api/v1/tokens", `{"name": "alice", "role": "view"}`), 200)
	wantEqual(t, "required", added.Required, false)
	a.callAs(added.Token, "POST /api/v1/workers/app-1/hold", "").wantStatus(200)
}

func TestLastUseIsKeptUntilTheTokenIsRevoked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTokenAPI(t)
		alice, bob := a.addToken("alice", "view", 0), a.addToken("bob", "view", 0)
		used := time.Now()
		for _, token := range []string{alice, bob, "view"} {
			a.callAs(token, "GET /api/v1/status", "").wantStatus(200)
		}
		time.Sleep(time.Minute)
		a.callAs(bob, "GET /api/v1/tokens", "").wantStatus(401) // a rejected request is not a use
		a.revokeToken("alice")
		wantEqual(t, "the uses", a.TokenUses(), map[string]time.Time{"bob": used, "view": used, "admin": time.Now()})
	})
}
