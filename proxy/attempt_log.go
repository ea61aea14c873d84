package proxy

import (
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/tracing"
)

// This file maintains exchange.attempts, from which the request log and traces describe a request.

// logAttempt adds an attempt that starts now. The result is valid until the next call.
func (x *exchange) logAttempt(worker, address string) *requestlog.Attempt {
	x.attempts = append(x.attempts, requestlog.Attempt{})
	a := &x.attempts[len(x.attempts)-1]
	if a.Worker, a.Address = worker, address; x.running.awaits.Load() != awaitsAdmission { // otherwise only microseconds have passed
		a.Start = requestlog.Seconds(time.Since(x.timing.start))
	}
	if x.startTrace(); x.trace.Enabled() {
		a.Span = tracing.NewSpanID()
	}
	return a
}

func (a *attempt) logStart(u *upstream) {
	a.x.result.attempts++
	a.x.logAttempt(a.decision.Node.Route, u.address)
}

// logged returns the entry of the current attempt.
func (a *attempt) logged() *requestlog.Attempt { return &a.x.attempts[len(a.x.attempts)-1] }

// logEnd completes the entry of an attempt that has failed with f, or else ended at x.timing.ended.
func (a *attempt) logEnd(f *attemptError) {
	x, entry := a.x, a.logged()
	end, cause := x.timing.ended, x.result.cause
	if f != nil {
		end, cause = x.timing.now(), f.err
	}
	entry.Duration = requestlog.Seconds(end.Sub(x.timing.start)) - entry.Start
	if entry.Status != 0 && x.timing.firstByte >= 0 { // a discarded response has its time already
		entry.Response = requestlog.Seconds(x.timing.firstByte)
	}
	if cause != nil && cause != errNoFile { // the status says that, and the attempt has not failed
		entry.Error = cause.Error()
	}
}

func (c authClient) LogAttempt(service string, header http.Header) func(int, error) {
	x := c.x
	_, address, _ := strings.Cut(service, "://")
	if i := strings.IndexAny(address, "/?"); i >= 0 {
		address = address[:i]
	}
	entry := x.logAttempt("", requestlog.SafeHost(address))
	if x.trace.Enabled() {
		header.Set("Traceparent", string(x.trace.AppendParent(nil, entry.Span)))
	}
	return func(status int, err error) {
		entry.Status = status
		entry.Duration = requestlog.Seconds(time.Since(x.timing.start)) - entry.Start
		if err != nil {
			entry.Error = err.Error()
		}
	}
}
