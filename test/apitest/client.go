package apitest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// A Client calls a handler directly. It uses no connections, and so also works in virtual time.
type Client struct {
	T       *testing.T
	Handler http.Handler
	Cluster *Cluster
}

// Reply is the response to a request, and the commands that the request has proposed.
type Reply struct {
	*httptest.ResponseRecorder
	T        *testing.T
	Request  string // for messages
	Commands []fsm.Command
}

// Call sends a request such as "GET /api/v1/status" as the command line of the user ops would. The
// header arguments are pairs of a name and a value.
func (a *Client) Call(request, body string, header ...string) Reply {
	ctx, cancel := context.WithCancel(a.T.Context())
	defer cancel()
	method, target, _ := strings.Cut(request, " ")
	r := httptest.NewRequestWithContext(ctx, method, "http://localhost"+target, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:50000"
	r.Header.Set("X-Quorate-Request", "1")
	r.Header.Set("Sec-Quorate-User", "ops")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	before := len(a.Cluster.Commands())
	a.Handler.ServeHTTP(w, r)
	return Reply{w, a.T, fmt.Sprintf("%.100s %.100s", request, body), a.Cluster.Commands()[before:]}
}

// CallAs is like Call, with a bearer token.
func (a *Client) CallAs(token, request, body string) Reply {
	return a.Call(request, body, "Authorization", "Bearer "+token)
}

// WantStatus stops the test unless the response has the given status.
func (r Reply) WantStatus(status int) Reply {
	r.T.Helper()
	if r.Code != status {
		r.T.Fatalf("%s: status %d, want %d: %s", r.Request, r.Code, status, r.Body)
	}
	return r
}

// ErrorBody is the body of an error response.
type ErrorBody struct {
	Error, Detail, Field, Hint, Earliest string
	Notes                                []string
}

// WantError checks the status and the invalid field of an error response, and returns its body.
func (r Reply) WantError(status int, field string) ErrorBody {
	r.T.Helper()
	body := Decode[ErrorBody](r, status)
	if body.Field != field {
		r.T.Errorf("%s: the invalid field is %q, want %q: %s", r.Request, body.Field, field, body.Detail)
	}
	return body
}

// WantRejected is like WantError, and also checks that no command was proposed.
func (r Reply) WantRejected(status int, field string) ErrorBody {
	r.T.Helper()
	if len(r.Commands) > 0 {
		r.T.Errorf("%s: proposed %+v, want nothing", r.Request, r.Commands)
	}
	return r.WantError(status, field)
}

// Decode returns the JSON body of a response, which must have the given status.
func Decode[T any](r Reply, status int) (body T) {
	r.T.Helper()
	r.WantStatus(status)
	if err := json.Unmarshal(r.Body.Bytes(), &body); err != nil {
		r.T.Fatalf("%s: %v: %s", r.Request, err, r.Body)
	}
	return body
}

// WantBody checks that a request has succeeded with the given result.
func WantBody[T any](r Reply, want T) {
	r.T.Helper()
	WantEqual(r.T, r.Request, Decode[T](r, 200), want)
}

func WantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func WantContains(t *testing.T, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) {
		t.Errorf("%q does not contain %q", text, part)
	}
}

// InvalidFieldOf returns the field that an InvalidRequestError names, or "" if err is nil.
func InvalidFieldOf(t *testing.T, err error) string {
	t.Helper()
	invalid, ok := errors.AsType[api.InvalidRequestError](err)
	if err != nil && (!ok || invalid.Field == "") {
		t.Errorf("the error names no field: %v", err)
	}
	return invalid.Field
}
