package admin

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"iter"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/apitest"
	"github.com/quorate/quorate/test/testenv"
)

// newTokenAPI returns a server whose file has the tokens view, drain and admin. Its event streams
// stay open until they are canceled.
func newTokenAPI(t *testing.T) *testAPI {
	return newTestAPI(t, func(c *testConfig) {
		withTokens(c)
		c.Events = func(ctx context.Context, _ api.Since) (iter.Seq[api.Event], error) {
			return func(func(api.Event) bool) { <-ctx.Done() }, nil
		}
	})
}

// addToken adds a replicated token, and returns its secret. A lifetime of 0 means forever.
func (a *testAPI) addToken(name, role string, lifetime time.Duration) string {
	a.T.Helper()
	body := fmt.Sprintf(`{"name": %q, "role": %q, "lifetime": %v}`, name, role, lifetime.Seconds())
	return apitest.Decode[api.TokenChange](a.CallAs("admin", "POST /api/v1/tokens", body), 200).Token
}

// revokeToken revokes a replicated token, and notifies the server as a replica would.
func (a *testAPI) revokeToken(name string) {
	a.T.Helper()
	a.CallAs("admin", "POST /api/v1/tokens/revoke", `{"name": "`+name+`"}`).WantStatus(200)
	a.TokensChanged()
}

// watchEvents opens an event stream in virtual time. The channel receives its text when it ends.
func (a *testAPI) watchEvents(token string) <-chan string {
	ended := make(chan string, 1)
	go func() { ended <- a.CallAs(token, "GET /api/v1/events", "").Body.String() }()
	synctest.Wait()
	return ended
}

const revokedComment = ": the token is no longer valid\n\n"

func TestAddedTokenIsStoredOnlyAsAHash(t *testing.T) {
	a := newTokenAPI(t)
	r := a.CallAs("admin", "POST /api/v1/tokens", `{"name": "alice", "role": "drain", "reason": "on call"}`)
	secret := apitest.Decode[api.TokenChange](r, 200).Token
	apitest.WantBody(r, api.TokenChange{Name: "alice", Token: secret, Index: 7, Required: true, Unconfirmed: apitest.Unconfirmed})
	apitest.WantEqual(t, "the reason", r.Commands[0].Reason, "on call")

	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(secret)))
	want := fsm.Token{Name: "alice", Role: "drain", Hash: hash, Since: a.Cluster.Current().Time(), By: "admin"}
	apitest.WantEqual(t, "the stored token", *a.Cluster.Current().Tokens()[0], want)
	if other := a.addToken("bob", "drain", 0); len(secret) < 26 || other == secret {
		t.Errorf("the secrets are %q and %q, want long and different ones", secret, other)
	}
	a.CallAs("admin", "POST /api/v1/tokens", `{"name": "alice", "role": "view"}`).WantError(409, "")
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
		r := newTokenAPI(t).CallAs("admin", "POST /api/v1/tokens", body)
		if c.invalid == "" {
			r.WantStatus(200)
		} else {
			r.WantRejected(400, c.invalid)
		}
	}
}

func TestReplicatedTokenHasItsRole(t *testing.T) {
	a := newTokenAPI(t)
	secrets := []string{a.addToken("v", "view", 0), a.addToken("d", "drain", 0), a.addToken("a", "admin", 0)}
	for request, statuses := range map[string][3]int{
		"GET /api/v1/status":               {200, 200, 200},
		"POST /api/v1/workers/app-1/drain": {401, 200, 200},
		"GET /api/v1/tokens":               {401, 401, 200},
		"POST /api/v1/tokens":              {401, 401, 400},
		"POST /api/v1/tokens/revoke":       {401, 401, 404},
	} {
		for i, secret := range secrets {
			a.CallAs(secret, request, "").WantStatus(statuses[i])
		}
	}
	detail := a.CallAs(secrets[0], "GET /api/v1/tokens", "").WantError(401, "").Detail
	apitest.WantEqual(t, "the detail", detail, "a token with the admin role is required: token v has the view role")
	apitest.WantEqual(t, "the author", a.CallAs(secrets[1], "POST /api/v1/workers/app-1/hold", "").Commands[0].By, "d")
	a.CallAs(a.Cluster.Current().Tokens()[0].Hash, "GET /api/v1/status", "").WantStatus(401)
}

func TestTokenExpiresAfterItsLifetime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTokenAPI(t)
		brief, lasting := a.addToken("brief", "view", time.Hour), a.addToken("lasting", "view", 0)
		briefStream, lastingStream := a.watchEvents(brief), a.watchEvents(lasting)

		time.Sleep(time.Hour - time.Millisecond)
		synctest.Wait()
		a.CallAs(brief, "GET /api/v1/status", "").WantStatus(200)
		apitest.WantEqual(t, "streams that ended early", len(briefStream), 0)

		time.Sleep(time.Millisecond)
		apitest.WantContains(t, a.CallAs(brief, "GET /api/v1/status", "").WantError(401, "").Detail, "expired at 2000-01-01T01:00:00Z")

		time.Sleep(time.Second)
		if len(briefStream) == 0 {
			t.Fatal("a stream has outlived its token")
		}
		apitest.WantEqual(t, "the end of the stream", <-briefStream, revokedComment)
		apitest.WantEqual(t, "other streams that ended", len(lastingStream), 0)
		a.CallAs(lasting, "GET /api/v1/status", "").WantStatus(200)
	})
}

func TestRevocationEndsOnlyThatToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTokenAPI(t)
		alice, bob := a.addToken("alice", "view", 0), a.addToken("bob", "view", 0)
		aliceStream, bobStream, fileStream := a.watchEvents(alice), a.watchEvents(bob), a.watchEvents("view")

		r := a.CallAs("admin", "POST /api/v1/tokens/revoke", `{"name": "alice", "reason": "left"}`)
		apitest.WantBody(r, api.TokenChange{Name: "alice", Index: 7, Required: true, Unconfirmed: apitest.Unconfirmed})
		apitest.WantEqual(t, "the reason", r.Commands[0].Reason, "left")
		a.TokensChanged()
		apitest.WantEqual(t, "the end of the stream", <-aliceStream, revokedComment)
		synctest.Wait()
		apitest.WantEqual(t, "other streams that ended", len(bobStream)+len(fileStream), 0)
		a.CallAs(alice, "GET /api/v1/status", "").WantStatus(401)
		a.CallAs(bob, "GET /api/v1/status", "").WantStatus(200)
	})
}

func TestOnlyReplicatedTokensCanBeRevoked(t *testing.T) {
	a := newTokenAPI(t)
	a.addToken("alice", "view", 0)
	for name, advice := range map[string]string{"bob": "there is no token", "drain": "admin.tokens_file"} {
		r := a.CallAs("admin", "POST /api/v1/tokens/revoke", `{"name": "`+name+`"}`)
		apitest.WantContains(t, r.WantRejected(404, "name").Detail, advice)
	}
}

func TestTokenCanRevokeItself(t *testing.T) {
	a := newTokenAPI(t)
	secret := a.addToken("self", "admin", 0)
	apply := a.Cluster.Apply
	a.Cluster.Apply = func(commands ...fsm.Command) ([]fsm.Result, error) {
		defer a.TokensChanged() // a replica does this before the proposal returns
		return apply(commands...)
	}
	a.CallAs(secret, "POST /api/v1/tokens/revoke", `{"name": "self"}`).WantStatus(200)
	a.CallAs(secret, "GET /api/v1/status", "").WantStatus(401)
}

func TestTokenListShowsBothKindsWithTheirLastUse(t *testing.T) {
	a := newTokenAPI(t)
	a.addToken("alice", "drain", time.Hour)
	a.addToken("bob", "view", 0)
	alice, bob := a.Cluster.Current().Tokens()[0], a.Cluster.Current().Tokens()[1]
	at := func(millis int64) *time.Time { return new(time.UnixMilli(millis).UTC()) }
	view := a.Cluster.Look()
	// The use of bob was by an earlier token with that name.
	view.Members[0].Report.TokensUsed = map[string]time.Time{"alice": *at(alice.Since), "bob": *at(bob.Since - 1), "drain": *at(5000), "admin": *at(1 << 45)}
	a.Cluster.Look = func() clusterstatus.View { return view }
	apitest.WantBody(a.CallAs("admin", "GET /api/v1/tokens", ""), api.Tokens{Required: true, Tokens: []api.TokenInfo{
		{Name: "alice", Role: "drain", Added: at(alice.Since), By: "admin", Expires: at(alice.Expires), LastUsed: at(alice.Since)},
		{Name: "bob", Role: "view", Added: at(bob.Since), By: "admin"},
		{Name: "view", Role: "view", File: true},
		{Name: "drain", Role: "drain", File: true, LastUsed: at(5000)},
		{Name: "admin", Role: "admin", File: true, LastUsed: at(1 << 45)},
	}})
}

func TestTokensAreNotRequiredWithoutAFile(t *testing.T) {
	a := newTestAPI(t, nil)
	apitest.WantBody(a.Call("GET /api/v1/tokens", ""), api.Tokens{Tokens: []api.TokenInfo{}})
	added := apitest.Decode[api.TokenChange](a.Call("POST /api/v1/tokens", `{"name": "alice", "role": "view"}`), 200)
	apitest.WantEqual(t, "required", added.Required, false)
	a.CallAs(added.Token, "POST /api/v1/workers/app-1/hold", "").WantStatus(200)
}

func TestLastUseIsKeptUntilTheTokenIsRevoked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTokenAPI(t)
		alice, bob := a.addToken("alice", "view", 0), a.addToken("bob", "view", 0)
		used := time.Now()
		for _, token := range []string{alice, bob, "view"} {
			a.CallAs(token, "GET /api/v1/status", "").WantStatus(200)
		}
		time.Sleep(time.Minute)
		a.CallAs(bob, "GET /api/v1/tokens", "").WantStatus(401) // a rejected request is not a use
		a.revokeToken("alice")
		apitest.WantEqual(t, "the uses", a.TokenUses(), map[string]time.Time{"bob": used, "view": used, "admin": time.Now()})
	})
}

func deployToken(name, balancer string) Token {
	token := tokenOf(name, api.RoleDeploy)
	token.Balancer = balancer
	return token
}

func TestTokensFileBindsTheDeployRoleToOneBalancer(t *testing.T) {
	read := func(content string) ([]Token, error) {
		file := filepath.Join(t.TempDir(), "tokens")
		content = strings.ReplaceAll(content, "#hash", fmt.Sprintf("%x", sha256.Sum256([]byte("ci"))))
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return ReadTokens(file)
	}
	if got, err := read("ci deploy #hash balancer=Shop"); err != nil || got[0] != deployToken("ci", "shop") {
		t.Errorf("got %+v, %v", got, err)
	}
	for content, want := range map[string]string{
		"ci deploy #hash":                                        ":1: expected NAME deploy HASH balancer=BALANCER",
		"ci deploy #hash shop":                                   ":1: expected NAME deploy HASH balancer=BALANCER",
		"ci deploy #hash balancer=":                              ":1: expected NAME deploy HASH balancer=BALANCER",
		"ci deploy #hash balancer=a,b":                           `:1: balancer is "a,b"`,
		"ci admin #hash balancer=shop":                           ":1: the admin role applies to all balancers",
		"ci admin #hash balancer=":                               ":1: expected NAME ROLE HASH",
		"ci admin #hash\nci deploy #hash balancer=a":             ":2: an earlier line has the same hash",
		"ci deploy #hash balancer=a\nci deploy #hash balancer=b": ":2: an earlier line has the same hash",
	} {
		if _, err := read(content); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", content, err, want)
		}
	}
}

func TestRevokedDeployTokenEndsItsEventStream(t *testing.T) {
	s := runServer(t, func(c *testConfig) {
		c.Tokens = []Token{deployToken("ci", "shop")}
		c.Events = func(ctx context.Context, _ api.Since) (iter.Seq[api.Event], error) {
			return func(yield func(api.Event) bool) {
				if yield(api.Event{}) {
					<-ctx.Done()
				}
			}, nil
		}
	})
	request, _ := http.NewRequest("GET", "http://"+s.Addr().String()+api.StreamEvents.Path, nil)
	request.Close = true
	request.Header.Set("Authorization", "Bearer ci")
	client := http.Client{Timeout: testenv.Timeout}
	response, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if err := s.SetTokens([]Token{tokenOf("ops", api.RoleAdmin)}); err != nil {
		t.Fatal(err)
	}
	if rest, err := io.ReadAll(response.Body); err != nil || !strings.Contains(string(rest), errTokenRevoked.Error()) {
		t.Errorf("the stream ends with %q, %v", rest, err)
	}
}
