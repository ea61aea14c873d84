package console

import (
	"context"
	"crypto/sha256"
	"errors"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestRequestsRequireTheDrainRole(t *testing.T) {
	list := func(context.Context, url.Values) (requestlog.Result, error) {
		return requestlog.Result{Requests: []requestlog.Request{{ID: "1", Path: "/private"}}}, nil
	}
	one := func(context.Context, string) (api.RequestReport, error) {
		return api.RequestReport{Request: &requestlog.Request{Path: "/private"}}, nil
	}
	pages := New(Config{Log: slog.New(slog.DiscardHandler), Status: sampleStatus, Requests: list, Request: one,
		HeadlineParts: emptyHeadline, Counters: noCounters, Traffic: func(context.Context) (h api.TrafficHistory) { return h }}).Pages()
	var tokens []admin.Token
	for _, role := range []string{"view", "drain"} {
		tokens = append(tokens, admin.Token{Name: role, Role: role, Hash: sha256.Sum256([]byte(role))})
	}
	base := startAdmin(t, admin.Config{Console: pages, Tokens: tokens})
	for _, token := range tokens {
		for _, path := range []string{"/requests", "/requests/1"} {
			code, body := get(t, strings.Replace(base, "//", "//user:"+token.Name+"@", 1)+path)
			if want := token.Role == "drain"; (code == 200) != want || strings.Contains(body, "/private") != want {
				t.Errorf("%s with the %s role: %d %s", path, token.Role, code, body)
			}
		}
	}
}

func TestFiltersReachTheSearchTheFormAndTheCommand(t *testing.T) {
	q := requestFor("/requests?status=+5xx+&worker=&other=1", api.Status{}, api.Workers{})
	q.Requests = func(_ context.Context, query url.Values) (requestlog.Result, error) {
		wantEqual(t, "query", query.Encode(), "status=5xx")
		return requestlog.Result{}, api.InvalidRequestError{Field: "status", Err: errors.New("the reason")}
	}
	page := mustLoad[*requestsPage](t, q, q.loadRequests)
	wantEqual(t, "form", page.Asked, map[string]string{"status": "5xx"})
	wantEqual(t, "command", page.Command, "quorate requests --status 5xx")
	wantEqual(t, "field", page.Field, "status")
	wantEqual(t, "error", page.Wrong, "the reason")
}

func TestSourceOfFailuresRequiresTheDrainRoleAndAWorkersFault(t *testing.T) {
	failure := requestlog.Request{Method: "GET", Path: "/shop/poll", Status: 500, Kind: outcome.WorkerError}
	for name, c := range map[string]struct {
		role  string
		cause outcome.Kind
		err   error
		want  bool
	}{
		"found":            {"drain", outcome.WorkerError, nil, true},
		"the view role":    {"view", outcome.WorkerError, nil, false},
		"an unknown cause": {"drain", outcome.Unknown, nil, false},
		"the search fails": {"drain", outcome.WorkerError, errors.ErrUnsupported, false},
	} {
		q := requestFor("/", api.Status{}, api.Workers{})
		q.Role = c.role
		q.Requests = func(context.Context, url.Values) (requestlog.Result, error) {
			return requestlog.Result{Requests: slices.Repeat([]requestlog.Request{failure}, errorrate.MinFailures)}, c.err
		}
		source := q.findFailureSource(&verdict{Context: "/shop", Cause: c.cause})
		wantEqual(t, name, source != nil && strings.Contains(source.Finding, "/shop/poll"), c.want)
	}
}

func TestRequestShowsItsCacheResult(t *testing.T) {
	c := startConsole(t, func(c *Config) {
		c.Request = func(context.Context, string) (api.RequestReport, error) {
			return api.RequestReport{Request: &requestlog.Request{Cache: "miss", CacheReason: "set_cookie"}}, nil
		}
	})
	assertPageContains(t, c.URL+"/requests/1", "<dt>Cache</dt><dd>miss: set_cookie</dd>")
}
