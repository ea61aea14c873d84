package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// testAPI is a server whose handler is called directly. It uses no connections, and so also works
// in virtual time.
type testAPI struct {
	*Server
	t       *testing.T
	cluster *fakeCluster
}

// newTestAPI returns a server with the workers of newFakeCluster and the newest log schema.
func newTestAPI(t *testing.T, change func(*Config)) *testAPI {
	t.Helper()
	return newFakeCluster(t).openAPI(t, change)
}

// openAPI returns a server that applies its changes to f. Every change gets the index 7, and is not
// confirmed by lb3.
func (f *fakeCluster) openAPI(t *testing.T, change func(*Config)) *testAPI {
	t.Helper()
	s := openServer(t, func(c *Config) {
		f.wireOperations(c)
		c.ReplicatedTokens = func() []*fsm.Token { return f.state().Tokens() }
		c.Rollout = describeRollout
		if change != nil {
			change(c)
		}
	})
	t.Cleanup(func() { s.Close() })
	return &testAPI{Server: s, t: t, cluster: f}
}

// unconfirmed is the list of replicas that do not confirm a change of a testAPI.
var unconfirmed = []string{"lb3"}

// addWorker registers another available worker with one application.
func (f *fakeCluster) addWorker(t *testing.T, route fsm.JVMRoute, balancer, alias string, path fsm.Path) {
	t.Helper()
	node := fsm.NodeConfig{Balancer: balancer, Type: "http", Host: string(route) + ".example", Port: 8080}
	f.mustApply(t, fsm.Command{Op: fsm.OpConfig, Route: route, Config: &node})
	f.mustApply(t, fsm.Command{Op: fsm.OpEnable, Route: route, Aliases: []string{alias}, Contexts: []fsm.Path{path}})
	f.mustApply(t, fsm.Command{Op: fsm.OpStatus, Route: route, Load: 100})
}

// editSettings applies a change of the shared settings.
func (f *fakeCluster) editSettings(t *testing.T, edit func(*fsm.Settings)) {
	t.Helper()
	settings := *f.state().Settings()
	edit(&settings)
	f.mustApply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
}

// reply is the response to a request, and the commands that the request has proposed.
type reply struct {
	*httptest.ResponseRecorder
	t        *testing.T
	request  string // for messages
	commands []fsm.Command
}

// call sends a request such as "GET /api/v1/status" as the command line of the user ops would. The
// header arguments are pairs of a name and a value.
func (a *testAPI) call(request, body string, header ...string) reply {
	ctx, cancel := context.WithCancel(a.t.Context())
	defer cancel()
	method, target, _ := strings.Cut(request, " ")
	r := httptest.NewRequestWithContext(ctx, method, "http://localhost"+target, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:50000"
	r.Header.Set("X-Quorate-Request", "1")
	r.Header.Set(userHeader, "ops")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	before := len(a.cluster.commands())
	a.http.Handler.ServeHTTP(w, r)
	return reply{w, a.t, fmt.Sprintf("%.100s %.100s", request, body), a.cluster.commands()[before:]}
}

// callAs is like call, with a bearer token.
func (a *testAPI) callAs(token, request, body string) reply {
	return a.call(request, body, "Authorization", "Bearer "+token)
}

// wantStatus stops the test unless the response has the given status.
func (r reply) wantStatus(status int) reply {
	r.t.Helper()
	if r.Code != status {
		r.t.Fatalf("%s: status %d, want %d: %s", r.request, r.Code, status, r.Body)
	}
	return r
}

// errorBody is the body of an error response.
type errorBody struct {
	Error, Detail, Field, Hint, Earliest string
	Notes                                []string
}

// wantError checks the status and the invalid field of an error response, and returns its body.
func (r reply) wantError(status int, field string) errorBody {
	r.t.Helper()
	body := decodeReply[errorBody](r, status)
	if body.Field != field {
		r.t.Errorf("%s: the invalid field is %q, want %q: %s", r.request, body.Field, field, body.Detail)
	}
	return body
}

// wantRejected is like wantError, and also checks that no command was proposed.
func (r reply) wantRejected(status int, field string) errorBody {
	r.t.Helper()
	if len(r.commands) > 0 {
		r.t.Errorf("%s: proposed %+v, want nothing", r.request, r.commands)
	}
	return r.wantError(status, field)
}

// decodeReply returns the JSON body of a response, which must have the given status.
func decodeReply[T any](r reply, status int) (body T) {
	r.t.Helper()
	r.wantStatus(status)
	if err := json.Unmarshal(r.Body.Bytes(), &body); err != nil {
		r.t.Fatalf("%s: %v: %s", r.request, err, r.Body)
	}
	return body
}

// wantBody checks that a request has succeeded with the given result.
func wantBody[T any](r reply, want T) {
	r.t.Helper()
	wantEqual(r.t, r.request, decodeReply[T](r, 200), want)
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func wantContains(t *testing.T, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) {
		t.Errorf("%q does not contain %q", text, part)
	}
}
