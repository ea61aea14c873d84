// Package clitest runs the code of commands against prepared responses of the admin API.
package clitest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
)

// A Stub gives the responses of one endpoint in turn, and then repeats the last. A number is an error
// status with the detail "refused", a string is a body, and a function is a handler. Other values are
// sent as JSON.
type Stub struct {
	pattern   string
	responses []any
}

// On returns a stub for an endpoint.
func On[Q, R any](e endpoint.Endpoint[Q, R], responses ...any) Stub {
	return Stub{e.Describe().Pattern(), responses}
}

// IfSent returns a response that is given only if the request's URL or body contains the text.
func IfSent(text string, response any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if !strings.Contains(r.URL.String()+string(body), text) {
			Respond(w, r, http.StatusBadRequest)
			return
		}
		Respond(w, r, response)
	}
}

// Respond sends one of a stub's responses.
func Respond(w http.ResponseWriter, r *http.Request, response any) {
	switch response := response.(type) {
	case int:
		general := slices.IndexFunc(endpoint.Kinds, func(k endpoint.Kind) bool { return k.Status == response })
		http.Error(w, fmt.Sprintf(`{"code": %q, "detail": "refused"}`, endpoint.Kinds[general].Code), response)
	case string:
		io.WriteString(w, response)
	case http.HandlerFunc:
		response(w, r)
	default:
		json.NewEncoder(w).Encode(response)
	}
}

// ResolveUndeclared responds to api.ResolveSelector for a host that no site declares.
func ResolveUndeclared(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	id := appid.Parse(q.Get("context")).WithoutFinalSlash()
	Respond(w, r, api.Selector{Host: id.Host, Path: string(id.Path), Balancer: q.Get("balancer")})
}

// Stubs is a replica without declared sites. It responds with 409 to the requests for which it has no stub.
type Stubs []Stub

// Handler returns the replica's HTTP handler.
func (all Stubs) Handler() http.Handler {
	mux := http.NewServeMux()
	for _, s := range append(Stubs{{"/", []any{http.StatusConflict}}, On(api.ResolveSelector, http.HandlerFunc(ResolveUndeclared))}, all...) {
		var requests atomic.Int32
		mux.HandleFunc(s.pattern, func(w http.ResponseWriter, r *http.Request) {
			Respond(w, r, s.responses[min(int(requests.Add(1)), len(s.responses))-1])
		})
	}
	return mux
}

// Start serves the replica on the loopback interface until the test ends.
func (all Stubs) Start(t *testing.T) (addr string) {
	server := httptest.NewTestServer(t, all.Handler())
	server.Start()
	return server.Listener.Addr().String()
}

// Connect returns globals whose client needs no network, for use with synctest, and both their outputs.
// The replica's address is lb1.
func (all Stubs) Connect() (*cmdutil.Globals, *strings.Builder) {
	output := new(strings.Builder)
	g := &cmdutil.Globals{Stdout: output, Stderr: output, Addr: "lb1:7302", Transport: HandlerTransport{all.Handler()}}
	g.Client, _ = g.NewClient(&g.Streams) // it reads no file
	g.Client.Addr = "lb1"
	return g, output
}

// HandlerTransport sends requests to a handler without a network.
type HandlerTransport struct{ http.Handler }

// RoundTrip implements http.RoundTripper.
func (h HandlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r.Clone(r.Context()))
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return w.Result(), nil
}

// WantText compares the whole text of got with want, in which "..." stands for any part of a line.
func WantText(t *testing.T, got any, want string) {
	t.Helper()
	pattern := strings.ReplaceAll(regexp.QuoteMeta(want), `\.\.\.`, ".*")
	if !regexp.MustCompile("^" + pattern + "$").MatchString(fmt.Sprint(got)) {
		t.Errorf("got:\n%v\nwant:\n%s", got, want)
	}
}

// ShopWorker returns an available worker that has /shop on one virtual host.
func ShopWorker(name string, aliases ...string) api.Worker {
	return api.Worker{Route: name, Status: "up", Usable: true, Why: "accepts new sessions",
		Contexts: []api.Context{{Path: "/shop", Aliases: aliases, Status: "ENABLED", Effective: "ENABLED"}}}
}

// Listing returns a stub that lists the workers.
func Listing(workers ...api.Worker) Stub {
	return On(api.ListWorkers, api.Workers{Workers: workers})
}

// ClosedPipe returns a writer that always fails.
func ClosedPipe() io.Writer {
	_, w := io.Pipe()
	w.Close()
	return w
}
