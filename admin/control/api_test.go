package control_test

import (
	"crypto/sha256"
	"net/http"
	"testing"

	"go.uber.org/goleak"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/test/apitest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testAPI is an admin port whose handler is called directly.
type testAPI struct {
	*admin.Server
	*apitest.Client
	control *control.Control
}

func newTestAPI(t *testing.T, change func(*admin.Config)) *testAPI {
	t.Helper()
	return openAPI(t, apitest.NewCluster(t), change)
}

// openAPI returns an admin port that applies its changes to f.
func openAPI(t *testing.T, f *apitest.Cluster, change func(*admin.Config)) *testAPI {
	t.Helper()
	c := admin.Config{Address: "127.0.0.1:0", Allowed: apitest.Loopback, Control: f.Control(), NotReady: func() []string { return nil }}
	if change != nil {
		change(&c)
	}
	s, err := admin.Open(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return &testAPI{s, &apitest.Client{T: t, Handler: s, Cluster: f}, c.Control}
}

// startAPI is like openAPI, but serves connections, and returns the URL.
func startAPI(t *testing.T, f *apitest.Cluster, change func(*admin.Config)) string {
	return "http://" + apitest.Serve(t, openAPI(t, f, change), nil)
}

// commit commits commands without the checks of an endpoint.
func (a *testAPI) commit(by control.Caller, commands ...fsm.Command) error {
	call, err := a.control.Begin(a.T.Context(), by, endpoint.Spec{Method: http.MethodPost})
	if err == nil {
		_, err = call.Commit("", commands...)
	}
	return err
}

// tokenOf returns a token whose secret is its name.
func tokenOf(name, role string) admin.Token {
	return admin.Token{Name: name, Role: role, Hash: sha256.Sum256([]byte(name))}
}

func deployToken(name, balancer string) admin.Token {
	token := tokenOf(name, api.RoleDeploy)
	token.Balancer = balancer
	return token
}

func withTokens(c *admin.Config) {
	c.Tokens = []admin.Token{tokenOf("view", "view"), tokenOf("drain", "drain"), tokenOf("admin", "admin")}
}
