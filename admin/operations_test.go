package admin

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/apitest"
)

// This file tests the handlers that only translate between HTTP and a callback.

// logTo makes a server write its log to a buffer.
func logTo(log *bytes.Buffer) func(*testConfig) {
	return func(c *testConfig) { c.Log = slog.New(slog.NewTextHandler(log, nil)) }
}

func TestBackupStatesItsAgeOnlyWithoutAQuorum(t *testing.T) {
	for err, want := range map[error]string{nil: "", raftnode.ErrNoLeader: "42"} {
		a := newTestAPI(t, nil)
		a.Cluster.ReadError = err
		r := a.Call("GET /api/v1/backup", "").WantStatus(200)
		apitest.WantEqual(t, "the age", r.Header().Get("Age"), want)
		backup, err := raftnode.ReadApplied(r.Body)
		if err != nil || backup.State.Hash() != a.Cluster.Current().Hash() {
			t.Errorf("the backup has another state, or the error %v", err)
		}
	}
}

func TestReloadFailsWithAConflict(t *testing.T) {
	a := newTestAPI(t, nil)
	result := api.ReloadResult{Changed: []string{"log.level"}}
	a.cfg.Reload = func(context.Context) (api.ReloadResult, error) { return result, nil }
	a.cfg.ReopenLogs = func(context.Context) error { return errors.New("no such directory") }
	apitest.WantBody(a.Call("POST /api/v1/reload", ""), result)
	apitest.WantEqual(t, "the error", a.Call("POST /api/v1/logs/reopen", "").WantError(409, ""), apitest.ErrorBody{Error: "not reopened", Detail: "no such directory"})
}

func TestIncompleteBundleAbortsTheResponse(t *testing.T) {
	a := newTestAPI(t, func(c *testConfig) {
		c.Bundle = func(context.Context, io.Writer) error { return errors.New("disk error") }
	})
	defer func() { apitest.WantEqual[any](t, "the panic", recover(), http.ErrAbortHandler) }()
	a.Call("GET /api/v1/bundle", "")
}

func TestJoinedRequiresReadinessFirst(t *testing.T) {
	for _, c := range []struct{ notReady, notJoined, want []string }{
		{nil, nil, nil},
		{nil, []string{"not a voter"}, []string{"not a voter"}},
		{[]string{"starting"}, []string{"not a voter"}, []string{"starting"}},
	} {
		a := newTestAPI(t, func(cfg *testConfig) {
			cfg.NotReady = func() []string { return c.notReady }
			cfg.NotJoined = func(context.Context) []string { return c.notJoined }
		})
		r := a.Call("GET /health/joined", "")
		if c.want == nil {
			r.WantStatus(200)
		} else {
			apitest.WantEqual(t, "the reasons", apitest.Decode[map[string][]string](r, 503)["reasons"], c.want)
		}
	}
}

func TestReadinessPollIsReportedWithItsSource(t *testing.T) {
	var sources []netip.Addr
	a := newTestAPI(t, func(c *testConfig) { c.ReadyPolled = func(source netip.Addr) { sources = append(sources, source) } })
	a.Call("GET /health/live", "").WantStatus(200)
	a.Call("GET /health/ready", "").WantStatus(200)
	apitest.WantEqual(t, "the sources", sources, []netip.Addr{netip.MustParseAddr("127.0.0.1")})
}

// tooEarlyError is an error about a time before the start of the history.
type tooEarlyError struct{ error }

func (tooEarlyError) EarliestMoment() string { return "812" }

func TestInterruptedDownloadsAreLogged(t *testing.T) {
	var log bytes.Buffer
	a := newTestAPI(t, logTo(&log))
	serve(a.Server, api.GetBackup, a.getBackup).handler(disconnectedWriter{httptest.NewRecorder()}, &http.Request{URL: new(url.URL), Header: http.Header{"X-Quorate-Request": {"1"}}})
	apitest.WantContains(t, log.String(), "failed to send the backup")

	a.cfg.Bundle = func(context.Context, io.Writer) error { return errors.New("broken") }
	defer func() {
		apitest.WantEqual[any](t, "the panic", recover(), http.ErrAbortHandler)
		apitest.WantContains(t, log.String(), `"failed to write the support bundle" error=broken`)
	}()
	a.Call("GET /api/v1/bundle", "")
}
