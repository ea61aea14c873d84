package admin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/requestlog"
)

// This file tests the handlers that only translate between HTTP and a callback.

// logTo makes a server write its log to a buffer.
func logTo(log *bytes.Buffer) func(*Config) {
	return func(c *Config) { c.Log = slog.New(slog.NewTextHandler(log, nil)) }
}

func TestMembershipChangeGetsItsRequesterAndIsLogged(t *testing.T) {
	var log bytes.Buffer
	a := newTestAPI(t, logTo(&log))
	a.cfg.Members = Membership{
		Remove: func(ctx context.Context, replica string) (api.Removed, error) {
			by, reason := Asked(ctx)
			return api.Removed{Name: replica, ID: by + " " + reason}, nil
		},
		Transfer: func(ctx context.Context, replica string) (api.TransferResult, error) {
			by, reason := Asked(ctx)
			return api.TransferResult{Name: replica, ID: by + " " + reason}, nil
		},
	}
	wantBody(a.call("DELETE /api/v1/replicas/lb2", `{"reason": "sold"}`), api.Removed{Name: "lb2", ID: "cli:ops sold"})
	wantContains(t, log.String(), `"replica removed as asked" name=lb2`)
	wantBody(a.call("POST /api/v1/transfer?to=lb3", `{"reason": "reboot"}`), api.TransferResult{Name: "lb3", ID: "cli:ops reboot"})
	wantContains(t, log.String(), `"leadership moved as asked" leader=lb3`)
}

func TestFailedMembershipChangeHasTheStatusOfItsCause(t *testing.T) {
	for _, c := range []struct {
		cause  error
		status int
		hint   string
	}{
		{&api.Refused{Detail: "the last voter", Hint: "Add one"}, 409, "Add one"},
		{&api.Refused{Detail: "no such replica", Unknown: true}, 404, ""},
		{errors.New("no leader"), 503, ""},
	} {
		var log bytes.Buffer
		a := newTestAPI(t, logTo(&log))
		a.cfg.Members = Membership{
			Remove:   func(context.Context, string) (api.Removed, error) { return api.Removed{}, c.cause },
			Transfer: func(context.Context, string) (api.TransferResult, error) { return api.TransferResult{}, c.cause },
		}
		want := errorBody{Error: "not changed", Detail: c.cause.Error(), Field: "replica", Hint: c.hint}
		for _, request := range []string{"DELETE /api/v1/replicas/lb2", "POST /api/v1/transfer"} {
			wantEqual(t, request, a.call(request, "").wantError(c.status, "replica"), want)
		}
		wantEqual(t, "the log", log.String(), "")
	}
}

func TestFloatingIPMovesOnlyToAnEligibleReplica(t *testing.T) {
	var proposed []fsm.Command
	a := newTestAPI(t, func(c *Config) {
		c.Status = floatingIPStatus
		c.Operate.Propose = func(ctx context.Context, command fsm.Command) (fsm.Result, uint64, error) {
			proposed = append(proposed, command)
			return fsm.Result{}, 7, ctx.Err()
		}
	})
	a.call("POST /api/v1/floating-ips/192.0.2.11/move", "").wantError(404, "")
	a.call("POST /api/v1/floating-ips/2001:db8::a/move?to=lb4", "").wantError(409, "")
	r := a.call("POST /api/v1/floating-ips/2001:db8::a/move", `{"reason": "reboot"}`)
	wantBody(r, api.FloatingIPMove{Address: "2001:db8::a", From: "lb1", To: "lb3", Index: 7})
	if len(proposed) != 1 || proposed[0].Op != fsm.OpAssign || proposed[0].Reason != "reboot" {
		t.Errorf("proposed %+v", proposed)
	}

	status := api.Status{FloatingIPs: []api.FloatingIP{{Address: "192.0.2.10", Replicas: []api.FloatingIPReplica{{Name: "lb1", Problem: "no link"}}}}}
	_, refusal := planMove(&status, "192.0.2.10", "lb1")
	wantContains(t, refusal.Detail, "no link")
}

func TestStaticWorkerIsConfirmedOnlyAfterAChange(t *testing.T) {
	a := newTestAPI(t, func(c *Config) {
		c.Operate.Fixed.Add = func(ctx context.Context, item []byte, replace bool, by, source string) (api.Added, error) {
			switch string(item) {
			case "same":
				return api.Added{Route: "same"}, nil
			case "taken":
				return api.Added{}, &api.Refused{Detail: "the name is taken"}
			}
			return api.Added{Index: 7, Route: by + " " + source, Replaced: replace}, ctx.Err()
		}
	})
	wantBody(a.call("POST /api/v1/workers", "new"), api.Added{Index: 7, Route: "ops cli:ops", Unconfirmed: unconfirmed})
	wantBody(a.call("POST /api/v1/workers?replace=true", "new"), api.Added{Index: 7, Route: "ops cli:ops", Replaced: true, Unconfirmed: unconfirmed})
	wantBody(a.call("POST /api/v1/workers", "same"), api.Added{Route: "same", Unconfirmed: []string{}})
	a.call("POST /api/v1/workers", "taken").wantError(409, "")
}

func TestBackupStatesItsAgeOnlyWithoutAQuorum(t *testing.T) {
	for age, want := range map[time.Duration]string{0: "", 42 * time.Second: "42"} {
		var log bytes.Buffer
		a := newTestAPI(t, logTo(&log))
		a.cfg.Operate.Backup = func(context.Context) (func(io.Writer) error, time.Duration, error) {
			return func(w io.Writer) error {
				_, err := io.WriteString(w, "state")
				return err
			}, age, nil
		}
		r := a.call("GET /api/v1/backup", "").wantStatus(200)
		wantEqual(t, "the age, the body and the log", []string{r.Header().Get("Age"), r.Body.String(), log.String()}, []string{want, "state", ""})
	}
	a := newTestAPI(t, nil)
	a.cfg.Operate.Backup = func(context.Context) (func(io.Writer) error, time.Duration, error) {
		return nil, 0, errors.New("no state")
	}
	a.call("GET /api/v1/backup", "").wantError(503, "")
}

func TestRestoreReportsItsChangesOrItsFailure(t *testing.T) {
	failures := map[string]error{"partial": &api.Refused{Detail: "half"}, "damaged": api.InvalidField("", "no checksum"), "late": errors.New("no leader")}
	a := newTestAPI(t, func(c *Config) {
		c.Operate.Restore = func(_ context.Context, backup io.Reader, by, source string, dry bool) (api.Restored, error) {
			text, _ := io.ReadAll(backup)
			if dry {
				return api.Restored{}, nil
			}
			return api.Restored{Index: 7, Changes: []string{by, source}}, failures[string(text)]
		}
	})
	none := []string{}
	wantBody(a.call("POST /api/v1/restore", "good"), api.Restored{Index: 7, Changes: []string{"ops", "cli:ops"}, Skipped: none, Unconfirmed: unconfirmed})
	wantBody(a.call("POST /api/v1/restore?dry_run=true", "good"), api.Restored{Changes: none, Skipped: none, Unconfirmed: none})
	for body, status := range map[string]int{"partial": 409, "damaged": 400, "late": 503} {
		a.call("POST /api/v1/restore", body).wantError(status, "")
	}
}

func TestReloadFailsWithAConflict(t *testing.T) {
	a := newTestAPI(t, nil)
	result := api.ReloadResult{Changed: []string{"log.level"}}
	a.cfg.Reload = func(context.Context) (api.ReloadResult, error) { return result, nil }
	a.cfg.ReopenLogs = func(context.Context) error { return errors.New("no such directory") }
	wantBody(a.call("POST /api/v1/reload", ""), result)
	wantEqual(t, "the error", a.call("POST /api/v1/logs/reopen", "").wantError(409, ""), errorBody{Error: "not reopened", Detail: "no such directory"})
}

func TestIncompleteBundleAbortsTheResponse(t *testing.T) {
	a := newTestAPI(t, func(c *Config) {
		c.Bundle = func(context.Context, io.Writer) error { return errors.New("disk error") }
	})
	defer func() { wantEqual[any](t, "the panic", recover(), http.ErrAbortHandler) }()
	a.call("GET /api/v1/bundle", "")
}

func TestJoinedRequiresReadinessFirst(t *testing.T) {
	for _, c := range []struct{ notReady, notJoined, want []string }{
		{nil, nil, nil},
		{nil, []string{"not a voter"}, []string{"not a voter"}},
		{[]string{"starting"}, []string{"not a voter"}, []string{"starting"}},
	} {
		a := newTestAPI(t, func(cfg *Config) {
			cfg.NotReady = func() []string { return c.notReady }
			cfg.NotJoined = func(context.Context) []string { return c.notJoined }
		})
		r := a.call("GET /health/joined", "")
		if c.want == nil {
			r.wantStatus(200)
		} else {
			wantEqual(t, "the reasons", decodeReply[map[string][]string](r, 503)["reasons"], c.want)
		}
	}
}

func TestReadinessPollIsReportedWithItsSource(t *testing.T) {
	var sources []netip.Addr
	a := newTestAPI(t, func(c *Config) { c.ReadyPolled = func(source netip.Addr) { sources = append(sources, source) } })
	a.call("GET /health/live", "").wantStatus(200)
	a.call("GET /health/ready", "").wantStatus(200)
	wantEqual(t, "the sources", sources, []netip.Addr{netip.MustParseAddr("127.0.0.1")})
}

func TestWorkerReadinessGetsItsParameters(t *testing.T) {
	a := newTestAPI(t, func(c *Config) {
		c.Readiness = func(_ context.Context, r fsm.JVMRoute, id appid.ID, ifReleased bool) api.Readiness {
			return api.Readiness{Route: string(r), Context: string(id.Path), Ready: ifReleased}
		}
	})
	wantBody(a.call("GET /api/v1/workers/app-9/ready", ""), api.Readiness{Route: "app-9"})
	wantBody(a.call("GET /api/v1/workers/app-1/ready?context=/shop/&if_released=true", ""), api.Readiness{Route: "app-1", Context: "/shop", Ready: true})
}

func TestRequestSearchNeedsTheDrainRole(t *testing.T) {
	found := api.RequestReport{Request: &requestlog.Request{ID: "known"}, Source: "memory"}
	a := newTestAPI(t, func(c *Config) {
		withTokens(c)
		c.Requests = func(_ context.Context, query url.Values) (requestlog.Result, error) {
			if query.Has("limit") {
				return requestlog.Result{}, api.InvalidField("limit", "too large")
			}
			return requestlog.Result{Next: query.Encode()}, nil
		}
		c.Request = func(_ context.Context, id string) (api.RequestReport, error) {
			switch id {
			case "known":
				return found, nil
			case "unknown":
				return api.RequestReport{Notes: []string{"not in memory"}}, nil
			}
			return api.RequestReport{}, api.InvalidField("id", "malformed")
		}
	})
	a.callAs("view", "GET /api/v1/requests", "").wantStatus(401)
	a.callAs("view", "GET /api/v1/requests/known", "").wantStatus(401)
	wantBody(a.callAs("drain", "GET /api/v1/requests?status=5xx", ""), requestlog.Result{Next: "status=5xx"})
	a.callAs("drain", "GET /api/v1/requests?limit=9999", "").wantError(400, "limit")
	wantBody(a.callAs("drain", "GET /api/v1/requests/known", ""), found)
	a.callAs("drain", "GET /api/v1/requests/a%20b", "").wantError(400, "id")
	missing := decodeReply[api.RequestReport](a.callAs("drain", "GET /api/v1/requests/unknown", ""), 404)
	wantEqual(t, "the notes", missing.Notes, []string{"not in memory"})
}

func TestTrafficComesFromItsCallback(t *testing.T) {
	a := newTestAPI(t, func(c *Config) {
		c.Traffic = func(context.Context) api.TrafficHistory { return api.TrafficHistory{Step: 15} }
	})
	wantBody(a.call("GET /api/v1/traffic", ""), api.TrafficHistory{Step: 15})
}

func TestHistoryLimitCanBeOneToAThousand(t *testing.T) {
	for limit, invalid := range map[string]string{"1": "", "1000": "", "0": "limit", "1001": "limit", "all": "limit"} {
		a := newTestAPI(t, func(c *Config) { c.History = func(api.HistoryQuery) (api.History, error) { return api.History{}, nil } })
		r := a.call("GET /api/v1/history?limit="+limit, "")
		if invalid == "" {
			r.wantStatus(200)
		} else {
			r.wantError(400, invalid)
		}
	}
}

// tooEarlyError is an error about a time before the start of the history.
type tooEarlyError struct{ error }

func (tooEarlyError) EarliestMoment() string { return "812" }

func TestQueryBeforeTheHistoryNamesItsStart(t *testing.T) {
	a := newTestAPI(t, func(c *Config) {
		c.StatusAt = func(moment string) (api.Status, error) {
			if moment == "1" {
				return api.Status{}, fmt.Errorf("read: %w", tooEarlyError{errors.New("too early")})
			}
			return api.Status{}, errors.New("damaged")
		}
	})
	wantEqual(t, "the start", a.call("GET /api/v1/status?at=1", "").wantError(503, "").Earliest, "812")
	if body := a.call("GET /api/v1/status?at=900", "").wantStatus(503).Body.String(); strings.Contains(body, "earliest") {
		t.Errorf("another error names a start: %s", body)
	}
}

func TestInterruptedDownloadsAreLogged(t *testing.T) {
	var log bytes.Buffer
	a := newTestAPI(t, logTo(&log))
	a.cfg.Operate.Backup = func(context.Context) (func(io.Writer) error, time.Duration, error) {
		return func(io.Writer) error { return errors.New("broken") }, 0, nil
	}
	a.call("GET /api/v1/backup", "").wantStatus(200)
	wantContains(t, log.String(), `"failed to send the backup" error=broken`)

	a.cfg.Bundle = func(context.Context, io.Writer) error { return errors.New("broken") }
	defer func() {
		wantEqual[any](t, "the panic", recover(), http.ErrAbortHandler)
		wantContains(t, log.String(), `"failed to write the support bundle" error=broken`)
	}()
	a.call("GET /api/v1/bundle", "")
}

func TestIncompleteRestoreHasItsOwnCode(t *testing.T) {
	a := newTestAPI(t, nil)
	a.cfg.Operate.Restore = func(context.Context, io.Reader, string, string, bool) (api.Restored, error) {
		return api.Restored{}, &api.Refused{Detail: "half"}
	}
	wantEqual(t, "the code", decodeReply[endpoint.Error](a.call("POST /api/v1/restore", "x"), 409).Code, endpoint.IncompleteRestore)
}

func TestNewWorkerGetsItsWholeTimeoutAfterAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTestAPI(t, nil)
		a.cfg.Operate.ReadConfirmed = func(ctx context.Context) (*fsm.State, error) {
			<-ctx.Done()
			return a.cluster.state(), nil
		}
		a.cfg.Operate.Fixed.Add = func(ctx context.Context, _ []byte, _ bool, _, _ string) (api.Added, error) {
			return api.Added{}, ctx.Err()
		}
		a.call("POST /api/v1/workers", "new").wantStatus(200)
	})
}
