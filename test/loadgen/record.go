package loadgen

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// A Stage is how far a request has come.
type Stage int

// The stages, in their order.
const (
	NotSent    Stage = iota // there was no connection
	Unanswered              // no part of the response has arrived
	Truncated               // a part of the response has arrived
	Complete                // the whole response has arrived
)

func (s Stage) String() string {
	return [...]string{"not sent", "no response", "truncated response", "complete response"}[s]
}

// A Record is what a client saw of one request.
type Record struct {
	Request Request
	Client  int // the client's ID
	Target  string
	Sent    time.Time
	Took    time.Duration
	Stage   Stage
	Reused  bool // the connection had carried an earlier request
	Resumed bool // the connection had resumed a TLS session

	// These fields are set only for a complete response.
	Status int
	Header http.Header
	Body   string // at most maxBodyBytes
	Worker string // the X-Worker header

	Session    string // the JSESSIONID cookie of the request
	NewSession string // the JSESSIONID cookie of the response
	Moved      bool   // the session has changed its worker or its cookie
	Lost       bool   // the count of a Counted request has restarted in another session

	Err    error  // nil if the request was served
	Excuse string // the name of the exception that covers Err
}

// IsServed reports whether the request has succeeded.
func (r Record) IsServed() bool { return r.Err == nil }

// IsFailed reports whether the request has an error that no exception covers.
func (r Record) IsFailed() bool { return r.Err != nil && r.Excuse == "" }

// IsTimeout reports whether the client has given up.
func (r Record) IsTimeout() bool { return errors.Is(r.Err, context.DeadlineExceeded) }

// Count parses a body of the form "session ID count N". The ID is empty for any other body.
func (r Record) Count() (id string, requests int) {
	_, err := fmt.Sscanf(r.Body, "session %s count %d", &id, &requests)
	if err != nil {
		return "", 0
	}
	return id, requests
}

func (r Record) String() string {
	result := fmt.Sprintf("%.200q", r.Body)
	if r.Err != nil {
		result = r.Err.Error()
	}
	return fmt.Sprintf("%s %s %s%s at %s, session %q, worker %q, after %s: %s", r.Sent.UTC().Format("15:04:05.000"),
		r.Request.Method, r.Request.Host, r.Request.Path, r.Target, r.Session, r.Worker, r.Took.Round(time.Millisecond), result)
}

// Records lists requests in the order of their completion.
type Records []Record

// Where returns the records that match.
func (list Records) Where(matches func(Record) bool) (found Records) {
	for _, r := range list {
		if matches(r) {
			found = append(found, r)
		}
	}
	return found
}

// Served returns the requests that have succeeded.
func (list Records) Served() Records { return list.Where(Record.IsServed) }

// Failed returns the failures that no exception covers.
func (list Records) Failed() Records { return list.Where(Record.IsFailed) }

// Excused returns the failures that an exception covers.
func (list Records) Excused() Records {
	return list.Where(func(r Record) bool { return r.Excuse != "" })
}

// Moved returns the requests whose session has changed its worker or its cookie.
func (list Records) Moved() Records { return list.Where(func(r Record) bool { return r.Moved }) }

// Lost returns the requests whose session has lost its count.
func (list Records) Lost() Records { return list.Where(func(r Record) bool { return r.Lost }) }

// Started returns the served requests that had no session.
func (list Records) Started() Records {
	return list.Where(func(r Record) bool { return r.IsServed() && r.Session == "" })
}

// ServedBy returns the requests that a worker has served.
func (list Records) ServedBy(worker string) Records {
	return list.Where(func(r Record) bool { return r.IsServed() && r.Worker == worker })
}

// WithStatus returns the complete responses with a status code.
func (list Records) WithStatus(status int) Records {
	return list.Where(func(r Record) bool { return r.Status == status })
}

// Between returns the requests that were sent in the interval [from, to).
func (list Records) Between(from, to time.Time) Records {
	return list.Where(func(r Record) bool { return !r.Sent.Before(from) && r.Sent.Before(to) })
}

// ShareOf returns the fraction of the requests that a worker has served.
func (list Records) ShareOf(worker string) float64 {
	return float64(len(list.ServedBy(worker))) / float64(len(list))
}

// Durations returns how long each request took.
func (list Records) Durations() (durations []time.Duration) {
	for _, r := range list {
		durations = append(durations, r.Took)
	}
	return durations
}

// Slowest returns the longest duration, or 0 for an empty list.
func (list Records) Slowest() time.Duration { return slices.Max(append(list.Durations(), 0)) }

func (list Records) String() string {
	workers, excuses := map[string]int{}, map[string]int{}
	for _, r := range list {
		if r.Excuse != "" {
			excuses[r.Excuse]++
		} else if r.IsServed() && r.Worker != "" {
			workers[r.Worker]++
		}
	}
	failed := list.Failed()
	text := fmt.Sprintf("%d requests, %d failed, %d sessions moved, slowest %s",
		len(list), len(failed), len(list.Moved()), list.Slowest().Round(time.Millisecond))
	if len(workers) > 0 {
		text += fmt.Sprint("; by worker: ", workers)
	}
	if len(excuses) > 0 {
		text += fmt.Sprint("; tolerated: ", excuses)
	}
	if len(failed) > 0 {
		text += fmt.Sprint("; first failure: ", failed[0])
	}
	return text
}
