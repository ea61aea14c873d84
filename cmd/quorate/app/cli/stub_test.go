package cli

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
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
)

// This file has the helpers of the tests that run commands against prepared responses.

// A stub gives the responses of one endpoint in turn, and then repeats the last. A number is an error
// status with the detail "refused", a string is a body, and a function is a handler. Other values are
// sent as JSON.
type stub struct {
	pattern   string
	responses []any
}

func on[Q, R any](e endpoint.Endpoint[Q, R], responses ...any) stub {
	return stub{e.Describe().Pattern(), responses}
}

// ifSent returns a response that is given only if the request's URL or body contains the text.
func ifSent(text string, response any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if !strings.Contains(r.URL.String()+string(body), text) {
			respond(w, r, http.StatusBadRequest)
			return
		}
		respond(w, r, response)
	}
}

func respond(w http.ResponseWriter, r *http.Request, response any) {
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

// resolveUndeclared responds to admin.ResolveSelector for a host that no site declares.
func resolveUndeclared(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	id := appid.Parse(q.Get("context")).WithoutFinalSlash()
	respond(w, r, api.Selector{Host: id.Host, Path: string(id.Path), Balancer: q.Get("balancer")})
}

// stubs is a replica without declared sites. It responds with 409 to the requests for which it has no stub.
type stubs []stub

func (all stubs) handler() http.Handler {
	mux := http.NewServeMux()
	for _, s := range append(stubs{{"/", []any{http.StatusConflict}}, on(api.ResolveSelector, http.HandlerFunc(resolveUndeclared))}, all...) {
		var requests atomic.Int32
		mux.HandleFunc(s.pattern, func(w http.ResponseWriter, r *http.Request) {
			respond(w, r, s.responses[min(int(requests.Add(1)), len(s.responses))-1])
		})
	}
	return mux
}

func (all stubs) start(t *testing.T) (addr string) {
	server := httptest.NewServer(all.handler())
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// connect returns globals whose client needs no network, for use with synctest, and both their outputs.
// The replica's address is lb1.
func (all stubs) connect() (*globals, *strings.Builder) {
	output, address := new(strings.Builder), adminAddress{addr: "lb1", base: "http://lb1"}
	g := &globals{stdout: output, stderr: output}
	g.client = &apiClient{adminAddress: address, addresses: []adminAddress{address}, warn: g.printWarning,
		http: &http.Client{Timeout: 10 * time.Second, Transport: handlerTransport{all.handler()}}}
	return g, output
}

type handlerTransport struct{ http.Handler }

func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r.Clone(r.Context()))
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return w.Result(), nil
}

// A stubbedCommand is a command line with the responses that it receives, and its result.
type stubbedCommand struct {
	command string
	replica stubs
	code    int
	output  string // both streams, with lb1 for the replica's address
}

func runStubbed(t *testing.T, commands []stubbedCommand) {
	t.Helper()
	for _, c := range commands {
		t.Run(c.command, func(t *testing.T) {
			addr := c.replica.start(t)
			t.Setenv("QUORATE_ADDR", addr)
			var output strings.Builder
			code := run(strings.Fields(c.command), strings.NewReader(""), &output, &output)
			if code != c.code {
				t.Errorf("exit code %d, want %d", code, c.code)
			}
			wantText(t, strings.ReplaceAll(output.String(), addr, "lb1"), c.output)
		})
	}
}

// wantText compares the whole text of got with want, in which "..." stands for any part of a line.
func wantText(t *testing.T, got any, want string) {
	t.Helper()
	pattern := strings.ReplaceAll(regexp.QuoteMeta(want), `\.\.\.`, ".*")
	if !regexp.MustCompile("^" + pattern + "$").MatchString(fmt.Sprint(got)) {
		t.Errorf("got:\n%v\nwant:\n%s", got, want)
	}
}

// shopWorker returns an available worker that has /shop on one virtual host.
func shopWorker(name string, aliases ...string) api.Worker {
	return api.Worker{Route: name, Status: "up", Usable: true, Why: "accepts new sessions",
		Contexts: []api.Context{{Path: "/shop", Aliases: aliases, Status: "ENABLED", Effective: "ENABLED"}}}
}

func listing(workers ...api.Worker) stub {
	return on(api.ListWorkers, api.Workers{Workers: workers})
}

func closedPipe() io.Writer {
	_, w := io.Pipe()
	w.Close()
	return w
}
