package agent

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/grpcwire"
)

// watch returns an agent that only checks the application.
func (f *fixture) watch() *agent {
	a := f.connect()
	f.tasks.Go(func() { a.watchReadiness(f.Context()) })
	return a
}

func TestReadinessFallsAfterThreeChecksAndRisesAfterTwo(t *testing.T) {
	const (
		checks = "+--+---+-++-------++++-"
		want   = "++++++----+++------++++"
	)
	withFixture(t, 0, func(f *fixture) {
		responses := []http.HandlerFunc{reply("")} // ends the start
		for _, result := range checks {
			if result == '+' {
				responses = append(responses, reply(""))
			} else {
				responses = append(responses, replyWith(503, ""))
			}
		}
		f.app.script("/shop/ready", responses...)
		a, got := f.watch(), ""
		f.pass(time.Second)
		for range checks {
			if a.ready.Load() {
				got += "+"
			} else {
				got += "-"
			}
			f.pass(f.cfg.CheckInterval)
		}
		if got != want {
			f.Errorf("got %s, want %s", got, want)
		}
		f.wantLog("the application is ready", "0s 20s 38s")
		f.wantLog(`receives no requests" error="status 503"`, "12s 26s")
	})
}

func TestStartingApplicationIsCheckedOftenForAMinute(t *testing.T) {
	withFixture(t, 0, func(f *fixture) {
		f.app.always(anyRequest, replyWith(503, ""))
		a := f.watch()
		f.pass(59*time.Second + 500*time.Millisecond)
		f.forget()
		f.pass(3 * time.Second)
		f.wantTimes("/shop/ready", "250ms 500ms 2.5s")
		if a.ready.Load() {
			f.Error("the application counts as ready")
		}
		f.app.always(anyRequest, nil)
		f.pass(2 * time.Second)
		f.wantLog("the application is ready", "4.5s")
	})
}

func TestFailedStartGetsOneWarningWithTheFlag(t *testing.T) {
	const notReady = `is not ready; if it has started, check --ready" url=http://127.0.0.1:8080/shop/ready`
	for _, c := range []struct {
		name, ready string
		response    http.HandlerFunc
		noCommand   bool
		want, at    string
	}{
		{"client error", "/shop/ready", replyWith(499, ""), false, notReady, "0s"},
		{"server error", "/shop/ready", replyWith(500, ""), false, notReady, "15s"},
		{"no response", "/shop/ready", disconnect, false, "check --port, --host and --scheme", "15s"},
		{"no command", "/shop/ready", disconnect, true, "check --port, --host and --scheme", "0s"},
		{"URL", "http://127.0.0.1:8080/up", disconnect, false, "does not respond; if it has started, check --ready", "15s"},
		{"gRPC", ReadyByGRPC, replyWith(404, ""), false, "the gRPC health check fails", "15s"},
	} {
		runCase(t, c.name, 0, func(f *fixture) {
			f.cfg.Ready = c.ready
			if !c.noCommand {
				f.newCommand()
			}
			f.app.always(anyRequest, c.response)
			f.watch()
			f.pass(16 * time.Second)
			f.wantLog(c.want, c.at)
			f.wantLog("level=WARN", c.at)
		})
	}
}

func TestCanceledCheckIsNoFailure(t *testing.T) {
	failure := replyWith(503, "")
	for name, c := range map[string]struct {
		responses []http.HandlerFunc
		lasts     time.Duration
		wantReady bool
	}{
		"during the start": {[]http.HandlerFunc{hang}, time.Second, false},
		"later":            {[]http.HandlerFunc{nil, failure, failure, hang}, 5 * time.Second, true},
	} {
		runCase(t, name, 0, func(f *fixture) {
			f.app.script("/shop/ready", c.responses...)
			ctx, cancel := context.WithCancel(f.Context())
			time.AfterFunc(c.lasts, cancel)
			a := f.connect()
			a.watchReadiness(ctx)
			if a.ready.Load() != c.wantReady {
				f.Errorf("ready is %t", !c.wantReady)
			}
			f.wantNoWarning()
		})
	}
}

func TestCheckOfAPageAcceptsStatusesBelow400(t *testing.T) {
	for _, c := range []struct {
		interval time.Duration
		response http.HandlerFunc
		want     string
	}{
		{time.Second, reply(""), "<nil>"},
		{time.Second, http.RedirectHandler("/login", http.StatusFound).ServeHTTP, "<nil>"},
		{time.Second, replyWith(399, ""), "<nil>"},
		{time.Second, replyWith(400, ""), "status 400"},
		{time.Millisecond, hang, "no response within 1s"},
		{3 * time.Second, hang, "no response within 3s"},
	} {
		withFixture(t, 0, func(f *fixture) {
			f.cfg.CheckInterval = c.interval
			f.app.always(anyRequest, c.response)
			err := f.connect().check(f.Context())
			if fmt.Sprint(err) != c.want {
				f.Errorf("got %v, want %s", err, c.want)
			}
			f.app.wantReceived("/shop/ready")
		})
	}
}

func TestCheckWithoutAPageOnlyConnects(t *testing.T) {
	for port, wantReady := range map[int]bool{8080: true, 8081: false} {
		withFixture(t, 0, func(f *fixture) {
			f.cfg.Ready, f.cfg.Host, f.cfg.Port = "", "", port
			err := f.connect().check(f.Context())
			if (err == nil) != wantReady {
				f.Errorf("port %d: got %v", port, err)
			}
			f.app.wantReceived("")
		})
	}
}

func TestGRPCCheckNamesTheService(t *testing.T) {
	serving := func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 2 {
			w.Header().Set("Grpc-Status", "0")
			w.Write([]byte("\x00\x00\x00\x00\x02\x08\x01"))
		}
	}
	for service, want := range map[string]string{"": "\x00\x00\x00\x00\x00", "shop": "\x00\x00\x00\x00\x06\x0a\x04shop"} {
		withFixture(t, 0, func(f *fixture) {
			f.cfg.Ready = ReadyByGRPC + service
			f.app.always(grpcwire.HealthMethod, serving)
			err := f.connect().check(f.Context())
			if err != nil {
				f.Error(err)
			}
			f.wantBodies(grpcwire.HealthMethod, want)
		})
	}
}

func TestContextWithoutAPageGetsAWarning(t *testing.T) {
	for _, c := range []struct {
		name, scheme, ready string
		wantPages, warnedAt string
	}{
		{"no readiness page", "http", "", "/shop/ /private/ /missing/", "0s"},
		{"readiness page in a context", "http", "/shop/ready", "/private/ /missing/", "0s"},
		{"AJP", "ajp", "", "", ""},
		{"TCP", "tcp", "", "", ""},
		{"gRPC", "http", ReadyByGRPC, "", ""},
	} {
		runCase(t, c.name, 0, func(f *fixture) {
			f.cfg.Scheme, f.cfg.Ready = c.scheme, c.ready
			f.cfg.Contexts = []string{"/", "/shop", "/private", "/missing"}
			f.app.always("/private/", replyWith(403, ""))
			f.app.always("/missing/", replyWith(404, ""))
			f.connect().checkContexts(f.Context())
			f.app.wantReceived(c.wantPages)
			f.wantLog(`change --context" context=/missing`, c.warnedAt)
			f.wantLog("level=WARN", c.warnedAt)
		})
	}
}

func TestTCPServerGetsOneConnectionFromItsAgent(t *testing.T) {
	for scheme, isOnlyOnce := range map[string]bool{"tcp": true, "ajp": false} {
		runCase(t, scheme, 0, func(f *fixture) {
			f.cfg.Scheme, f.cfg.Ready = scheme, ""
			a, connections := f.connect(), 0
			dial := a.dialApp
			a.dialApp = func(ctx context.Context, network, address string) (net.Conn, error) {
				connections++
				return dial(ctx, network, address)
			}
			ctx, cancel := context.WithTimeout(f.Context(), 10*f.cfg.CheckInterval)
			defer cancel()
			a.watchReadiness(ctx)
			if !a.ready.Load() || (connections == 1) != isOnlyOnce {
				f.Errorf("ready: %t, after %d connections", a.ready.Load(), connections)
			}
		})
	}
}
