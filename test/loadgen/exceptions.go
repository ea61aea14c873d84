package loadgen

import (
	"net"
	"net/http"
	"slices"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/oserr"
)

// An exception is a kind of failed request that does not fail the test.
type exception struct {
	name    string
	covers  func(Record) bool
	retries bool
}

// Tolerate excuses the failures that match, from now on. It replaces an earlier exception of the same
// name. The function must be safe for concurrent use.
func (l *Load) Tolerate(name string, matches func(Record) bool) {
	l.addException(exception{name: name, covers: matches})
}

// Retry is like Tolerate, but the client repeats the request at the next target. The request fails
// after two attempts at each target.
func (l *Load) Retry(name string, matches func(Record) bool) {
	l.addException(exception{name: name, covers: matches, retries: true})
}

// ExpectFailures leaves it to the test to evaluate all further failures.
func (l *Load) ExpectFailures() { l.mayFail.Store(true) }

// ExpectWorkerKill tolerates status 502 for a POST, which a replica must not send to a second worker.
func (l *Load) ExpectWorkerKill() {
	l.Tolerate("POST to a killed worker", func(r Record) bool {
		return r.Status == http.StatusBadGateway && r.Request.Method == http.MethodPost
	})
}

// ExpectReplicaKill permits target to drop connections. Like a browser that knows several addresses
// of a site, a client then repeats a request elsewhere if that is safe.
func (l *Load) ExpectReplicaKill(target string) {
	l.Retry("retried after the kill of "+target, func(r Record) bool {
		isUnansweredGet := r.Stage == Unanswered && r.Request.Method == http.MethodGet
		return r.Target == target && (r.Stage == NotSent || isUnansweredGet)
	})
	l.Tolerate("in flight at the kill of "+target, func(r Record) bool { return r.Target == target && r.Stage != Complete })
}

func (l *Load) addException(x exception) {
	l.mu.Lock()
	defer l.mu.Unlock()
	others := slices.DeleteFunc(slices.Clone(l.exceptions), func(o exception) bool { return o.name == x.name })
	l.exceptions = append(others, x)
}

// exceptionFor returns the first exception that covers r, or the zero value.
func (l *Load) exceptionFor(r Record) exception {
	l.mu.Lock()
	exceptions := l.exceptions
	l.mu.Unlock()
	for _, x := range exceptions {
		if r.Err != nil && x.covers(r) {
			return x
		}
	}
	return exception{}
}

// hasMetClosedListener reports whether a request has failed because its target no longer listens.
// The kernel resets the connections in the backlog of a closed listener. A new connection
// distinguishes that from a connection that a running server has dropped.
func hasMetClosedListener(r Record) bool {
	if r.Stage != Unanswered || r.IsTimeout() {
		return r.Stage == NotSent && isRefused(r.Err)
	}
	probe, err := net.DialTimeout("tcp", r.Target, 5*time.Second)
	if err != nil {
		return isRefused(err)
	}
	probe.Close()
	return false
}

func isRefused(err error) bool {
	return oserr.Is(err, syscall.ECONNREFUSED) || oserr.Is(err, syscall.ECONNRESET)
}
