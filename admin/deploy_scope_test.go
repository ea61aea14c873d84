package admin

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/test/testenv"
)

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

// This is what protects an endpoint that admits the deploy role, but whose handler checks nothing.
func TestProposeRefusesCommandsBeyondTheBalancer(t *testing.T) {
	f := newFakeCluster(t)
	s := runServer(t, f.wireOperations)
	balancer := f.state().Node("app-1").Config.Balancer
	c := &call{server: s, request: httptest.NewRequest("POST", "/", nil), ctx: t.Context(), state: f.state(),
		user: caller{name: "ci", role: api.RoleDeploy, balancer: balancer}}
	before := len(f.commands())
	own := fsm.Command{Op: fsm.OpDrain, Route: "app-1"}
	for want, command := range map[string]fsm.Command{
		"the whole cluster":       fsm.SetWeight("app-1", 50),
		"its balancer is unknown": {Op: fsm.OpRelease, Route: "gone"},
	} {
		_, err := c.propose("", own, command)
		if endpoint.CodeOf(err) != endpoint.Forbidden || !strings.Contains(err.Error(), want) || len(f.commands()) > before {
			t.Errorf("%s: %v after %d commands, want %q", command.Op, err, len(f.commands())-before, want)
		}
	}
	if _, err := c.propose("", own); err != nil {
		t.Error(err)
	}
}

func TestRevokedDeployTokenEndsItsEventStream(t *testing.T) {
	s := runServer(t, func(c *Config) {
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

func TestDeployRoleCoversTheTCPApplicationOfItsBalancer(t *testing.T) {
	scope := deployScope{state: fsm.New(), balancer: "db"}
	if why := scope.checkCommand(&fsm.Command{Op: fsm.OpHold, Context: "/tcp:db"}); why != "" {
		t.Error(why)
	}
	if why := scope.checkCommand(&fsm.Command{Op: fsm.OpHold, Context: "/tcp:mqtt"}); !strings.Contains(why, "belongs to the balancer mqtt") {
		t.Errorf("got %q", why)
	}
}
