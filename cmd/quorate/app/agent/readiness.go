package agent

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/grpcwire"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/internal/syncutil"
)

const userAgent = "quorate-agent"

// ReadyByGRPC is the prefix of a Config.Ready that selects the gRPC health protocol. A service name can follow.
const ReadyByGRPC = "grpc:"

const (
	fall, rise = 3, 2 // numbers of consecutive checks that change the readiness

	startInterval = 250 * time.Millisecond // between the checks until the first success
	startPatience = 15 * time.Second       // after which a starting application may have the wrong flags
)

// watchReadiness checks the application and updates a.ready until ctx is done.
func (a *agent) watchReadiness(ctx context.Context) {
	if !a.awaitStart(ctx) {
		return
	}
	a.setReady(true)
	if a.Scheme == fsm.TypeTCP && a.Ready == "" {
		return // a server can punish connections without a login, and clients' connections show whether it runs
	}
	a.checkContexts(ctx)
	failures, successes := 0, 0 // numbers of consecutive results
	for range syncutil.Every(ctx, a.CheckInterval) {
		err := a.check(ctx)
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			failures, successes = 0, successes+1
		} else {
			failures, successes = failures+1, 0
		}
		switch {
		case successes >= rise && (!a.ready.Load() || a.slow.Load()):
			a.setReady(true)
		case failures < fall || !a.ready.Load():
		case !errors.As(err, new(timeoutError)) || a.isHung(ctx):
			a.Log.Warn("the application is not ready, and receives no requests", "error", err)
			a.setReady(false)
		case !a.slow.Load():
			// The cause can be a dependency that delays this page on all workers, while their other
			// pages work. Standby workers still serve if there is no other.
			a.Log.Warn("the readiness check times out, so the worker receives new sessions only if no other is ready", "error", err)
			a.slow.Store(true)
			notify(a.readyChanged)
		}
	}
}

// probePath is a page that the application does not have, so that its response needs no dependency.
const probePath = "/quorate-agent-probe"

// isHung reports whether the server responds to nothing, and not just slowly to its readiness page.
func (a *agent) isHung(ctx context.Context) bool {
	if !a.SpeaksHTTP() || strings.HasPrefix(a.Ready, ReadyByGRPC) {
		return false
	}
	_, err := a.get(ctx, probePath)
	return errors.As(err, new(timeoutError))
}

func (a *agent) setReady(ready bool) {
	if ready {
		a.Log.Info("the application is ready")
		a.slow.Store(false)
	}
	a.ready.Store(ready)
	notify(a.readyChanged)
}

// awaitStart waits for the first successful check. It returns false if ctx ends first.
func (a *agent) awaitStart(ctx context.Context) bool {
	began, patience := time.Now(), startPatience
	if len(a.Command) == 0 {
		patience = 0
	}
	for {
		err := a.check(ctx)
		if err == nil || ctx.Err() != nil {
			return err == nil
		}
		status, responds := errors.AsType[statusError](err)
		switch late := time.Since(began) >= patience; {
		case responds && (status < 500 || late):
			a.warn("--ready", "the application is not ready; if it has started, check --ready", "url", a.urlOf(a.Ready), "error", err)
		case late && strings.HasPrefix(a.Ready, ReadyByGRPC):
			a.warn("--ready", "the gRPC health check fails; if the application has started, check --ready, --port and --scheme", "error", err)
		case late && strings.Contains(a.Ready, "://"):
			a.warn("start", "the application does not respond; if it has started, check --ready", "error", err)
		case late:
			a.warn("start", "the application does not respond; if it has started, check --port, --host and --scheme", "error", err)
		}
		delay := a.CheckInterval
		if time.Since(began) < time.Minute {
			delay = min(delay, startInterval)
		}
		_ = syncutil.Sleep(ctx, delay) // the next check reports the cancellation
	}
}

// checkContexts warns about a context at which the application has no page. That does not prove a
// mistake, so the context is still registered.
func (a *agent) checkContexts(ctx context.Context) {
	ready, _ := url.Parse(a.urlOf(a.Ready))
	for _, path := range a.Contexts {
		canRequestPages := a.SpeaksHTTP() && !strings.HasPrefix(a.Ready, ReadyByGRPC)
		hasReadinessPage := ready != nil && ruletext.Within(ready.Path, path)
		if path == "/" || !canRequestPages || hasReadinessPage {
			continue
		}
		if _, err := a.get(ctx, (&url.URL{Path: path + "/"}).EscapedPath()); err == statusError(http.StatusNotFound) {
			a.Log.Warn("the application responds with 404 at its context path; unless it has other pages below that path, change --context", "context", path)
		}
	}
}

func (a *agent) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, a.checkTimeout())
	defer cancel()
	if service, ok := strings.CutPrefix(a.Ready, ReadyByGRPC); ok {
		err := grpcwire.CheckHealth(ctx, a.calls, a.Scheme+"://"+a.checkAddress(), cmp.Or(service, grpcwire.WholeServer), http.Header{"User-Agent": {userAgent}})
		if err != nil && ctx.Err() == context.DeadlineExceeded {
			return timeoutError(a.checkTimeout())
		}
		return err
	} else if a.Ready != "" {
		_, err := a.get(ctx, a.Ready)
		return err
	}
	conn, err := a.dialApp(ctx, "tcp", a.checkAddress())
	if err == nil {
		conn.Close()
	}
	return err
}

func (a *agent) checkTimeout() time.Duration { return max(a.CheckInterval, time.Second) }

func (a *agent) checkAddress() string {
	return net.JoinHostPort(cmp.Or(a.Host, "127.0.0.1"), strconv.Itoa(a.Port))
}

func (a *agent) urlOf(page string) string {
	if strings.HasPrefix(page, "/") {
		return a.Scheme + "://" + a.checkAddress() + page
	}
	return page
}

// A statusError is a response with a status of 400 or more.
type statusError int

func (e statusError) Error() string { return "status " + strconv.Itoa(int(e)) }

// A timeoutError is a request to the application that got no response within this time.
type timeoutError time.Duration

func (e timeoutError) Error() string { return "no response within " + time.Duration(e).String() }

// get returns the start of the page at a path or URL. It does not follow redirects.
func (a *agent) get(ctx context.Context, page string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, a.checkTimeout())
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, a.urlOf(page), nil)
	if err != nil {
		return "", err
	}
	req.Header.Set("User-Agent", userAgent)
	resp, err := a.pages.RoundTrip(req)
	if errors.Is(err, context.DeadlineExceeded) {
		return "", timeoutError(a.checkTimeout())
	} else if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 4<<10))
	if resp.StatusCode >= 400 {
		return "", statusError(resp.StatusCode)
	}
	return string(body), err
}
