package requestlog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// This file has the wording that the CLI and the web console share.

// Cause explains in a few words what went wrong, or returns "" if nothing did.
func (r *Request) Cause() string {
	switch failedAttempt := slices.IndexFunc(r.Attempts, hasError); {
	case r.Status == statusClientLeft:
		return "the client disconnected before the response"
	case r.Cache == "stale" && r.CacheReason == "outage":
		return "a stale response has replaced a failure: " + cmp.Or(r.Error, r.Kind.Meaning())
	case r.Error != "":
		return r.Error
	case r.lacksFile() && r.Status < 400:
		return r.Worker + " supplied a file that " + r.Attempts[r.discardedAttempt()].Worker + " lacks"
	case r.lacksFile() && r.Status == 404:
		return "no other worker supplied the file"
	case failedAttempt >= 0:
		return "retried after " + r.Attempts[failedAttempt].Target() + " failed: " + r.Attempts[failedAttempt].Error
	case r.Kind == outcome.Vanished:
		return r.Kind.Meaning()
	case outcome.OfStatus(r.Status) == outcome.WorkerError && r.ClosedBy == "": // also for the access log, which has no outcomes
		return "the worker's own response"
	case r.Status == 404 && r.Context == "":
		return "no application or file is at this path"
	case r.Failover && r.SessionRoute != "":
		return "the session's worker " + r.SessionRoute + " was not available"
	case r.Failover:
		return "the session's route names no known worker"
	case r.Queued >= slowDuration:
		return "waited " + r.Queued.String() + " for a worker"
	}
	return ""
}

// lacksFile reports whether a worker's 404 has made the replica ask other workers for the file.
func (r *Request) lacksFile() bool { return r.discardedAttempt() >= 0 }

// discardedAttempt returns the index of the first 404 of a worker after which the request went on, or -1.
func (r *Request) discardedAttempt() int {
	earlier := r.Attempts[:max(0, len(r.Attempts)-1)]
	return slices.IndexFunc(earlier, func(a Attempt) bool { return a.Worker != "" && a.Status == 404 && !hasError(a) })
}

// Outcome describes how the request ended, or what it is waiting for.
func (r *Request) Outcome() string {
	var text string
	switch {
	case r.IsConnection():
		return strings.Join(textfmt.NonEmpty(r.connectionOutcome(), r.Cause()), ": ")
	case r.Waiting != "":
		return fmt.Sprintf("in flight for %s, waiting for: %s", r.Duration, r.Awaited())
	case r.Status == statusClientLeft:
		text = "no response"
	case r.IsFromCache():
		text = fmt.Sprintf("%d from the cache", r.Status)
	case r.ClosedBy == "quorate" && r.Status >= 300 && !r.isFromWorker(), r.Worker == "":
		text = fmt.Sprintf("%d from quorate", r.Status)
	default:
		text = fmt.Sprintf("%d from %s", r.Status, r.Worker)
	}
	if text += " after " + r.Duration.String(); r.Error != "" && r.isFromWorker() && r.ClosedBy != "" {
		text += ", then closed by " + r.ClosedBy
	}
	return strings.Join(textfmt.NonEmpty(text, r.Cause()), ": ")
}

func (r *Request) connectionOutcome() string {
	switch {
	case r.Waiting != "":
		return fmt.Sprintf("open for %s, waiting for: %s", r.Duration, r.Awaited())
	case r.Status != 200:
		return fmt.Sprintf("not forwarded (logged as %d)", r.Status)
	case r.ClosedBy != "":
		return fmt.Sprintf("forwarded to %s, and closed by %s after %s", r.Worker, r.ClosedBy, r.Duration)
	}
	return fmt.Sprintf("forwarded to %s, and closed after %s", r.Worker, r.Duration)
}

// IsFromCache reports whether the client has got a stored response, and no worker has confirmed it for this request.
func (r *Request) IsFromCache() bool { return r.Cache == "hit" || r.Cache == "stale" }

// CacheResult returns what the cache has done and why, such as "miss: set_cookie", or "" if no rule enables the cache.
func (r *Request) CacheResult() string {
	return strings.Join(textfmt.NonEmpty(r.Cache, r.CacheReason), ": ")
}

// isFromWorker reports whether the client received a worker's status code.
func (r *Request) isFromWorker() bool {
	n := len(r.Attempts)
	return n > 0 && r.Attempts[n-1].Worker != "" && r.Attempts[n-1].Status == r.Status
}

// Awaited describes what a running request is waiting for, such as "response (app-1)".
func (r *Request) Awaited() string {
	if r.Worker == "" {
		return r.Waiting
	}
	return r.Waiting + " (" + r.Worker + ")"
}

// Target names the worker or the service.
func (a Attempt) Target() string { return cmp.Or(a.Worker, "the authentication service") }

// Outcome describes the result of the attempt.
func (a Attempt) Outcome() string {
	if a.Status == 0 {
		return cmp.Or(a.Error, "no response")
	}
	return strings.Join(textfmt.NonEmpty(strconv.Itoa(a.Status), a.Error), ", then ")
}

// Notes lists the limits of a result that its reader must know about.
func (res *Result) Notes(zone *time.Location) (notes []string) {
	for _, m := range res.Missing {
		notes = append(notes, fmt.Sprintf("%s did not respond, so its requests are missing: %s", m.Replica, m.Error))
	}
	notes = append(notes, res.describeLimits(zone)...)
	if res.Estimated {
		notes = append(notes, "The figures are estimates, partly from a sample of 1 in "+strconv.Itoa(sampleEvery)+" requests")
	}
	return notes
}

// describeLimits says how far back the replicas have searched, with one note for each reason.
func (res *Result) describeLimits(zone *time.Location) (notes []string) {
	var latest time.Time
	byReason := map[string][]Limit{}
	for _, l := range res.Limits {
		byReason[l.Reason] = append(byReason[l.Reason], l)
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		var names []string
		for _, l := range byReason[reason] {
			names = append(names, l.Replica)
		}
		slices.SortFunc(names, textfmt.Natural)
		since := slices.MaxFunc(byReason[reason], func(a, b Limit) int { return a.Since.Compare(b.Since) }).Since
		extent := "Searched only back to " + textfmt.Time(since, zone)
		if since.IsZero() {
			extent = "Not searched"
		} else if since.After(latest) {
			latest = since
		}
		notes = append(notes, extent+" on "+strings.Join(names, ", ")+": "+reason)
	}
	if res.CompleteSince.After(latest) { // a replica of 0.9.0 gives no reason
		notes = append(notes, "Requests before "+textfmt.Time(res.CompleteSince, zone)+" may no longer be in memory")
	}
	return notes
}

// IsConnection reports whether r is a connection to a TCP listener, which has no method, host or path.
func (r *Request) IsConnection() bool { return r.Protocol == "TCP" }

// Title returns the method, the host and the path, or the listener of a connection. It is "" if nothing is known.
func (r *Request) Title() string {
	if r.IsConnection() {
		return "TCP " + r.Listener
	}
	return strings.Join(textfmt.NonEmpty(r.Method, r.Host+r.Path), " ")
}

// rankedPath returns the path by which r is ranked and searched. For a connection, that is the name of its application.
func (r *Request) rankedPath() string {
	if r.IsConnection() {
		return string(fsm.TCPPath(r.Balancer))
	}
	return r.Path
}
