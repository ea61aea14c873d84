// Package panics records the panics that a replica recovers from. Every place that confines a panic
// to one request reports it here, so that the process log, the metrics, `quorate status` and the
// tests see the same panics. The record belongs to the process, as the panics do.
package panics

import (
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"sync"
	"time"
)

// A Component is the part of a replica that was serving the request.
type Component string

// The components, which are also the values of a metric label.
const (
	Proxy   Component = "proxy"
	MCMP    Component = "mcmp"
	Admin   Component = "admin"
	Cluster Component = "cluster"
)

// A Total summarizes the panics of one component.
type Total struct {
	Component Component
	Count     uint64
	Last      time.Time // zero if Count is 0
}

var (
	mu       sync.Mutex
	totals   = [...]Total{{Component: Proxy}, {Component: MCMP}, {Component: Admin}, {Component: Cluster}}
	observer func(value any, stack string)
)

// Report counts and logs a panic. Call it from the deferred function that recovered the value, so
// that the stack shows where the panic occurred. The attrs identify the request in the log.
func Report(log *slog.Logger, in Component, value any, attrs ...any) {
	stack := string(debug.Stack())
	mu.Lock()
	for i := range totals {
		if t := &totals[i]; t.Component == in {
			t.Count++
			t.Last = time.Now()
		}
	}
	observe := observer
	mu.Unlock()

	message := "request panicked"
	if in == MCMP {
		message = "message panicked"
	}
	log.Error(message, append(attrs, "component", string(in), "panic", fmt.Sprint(value), "stack", stack)...)
	if observe != nil {
		observe(value, stack)
	}
}

// Totals returns a Total for every component, including those without a panic.
func Totals() []Total {
	mu.Lock()
	defer mu.Unlock()
	snapshot := totals
	return snapshot[:]
}

// Observe makes Report call f, in place of any earlier observer. It is for test harnesses that run
// components in their own process, often without reading the log.
func Observe(f func(value any, stack string)) {
	mu.Lock()
	defer mu.Unlock()
	observer = f
}

// Handler reports the panics of next, which net/http would only print to its error log. The response
// is aborted, because part of it may have been sent.
func Handler(log *slog.Logger, in Component, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			value := recover()
			if value == nil {
				return
			}
			if value != http.ErrAbortHandler {
				Report(log, in, value, "method", r.Method, "path", r.URL.Path)
			}
			panic(http.ErrAbortHandler)
		}()
		next.ServeHTTP(w, r)
	})
}
