package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// Event is one line of the history: what one command did. GET /api/v1/events sends it as data.
type Event struct {
	Index   uint64    `json:"index"`
	Term    uint64    `json:"term"`
	Time    time.Time `json:"time"`
	Replica string    `json:"replica"` // the one that received the command
	Source  string    `json:"source"`
	Op      string    `json:"op"`
	Route   string    `json:"route"`
	Context string    `json:"context"`
	Alias   string    `json:"alias"`
	Detail  string    `json:"detail"`
	Hash    string    `json:"hash"`           // of the state after all commands of this index
	Peer    string    `json:"peer,omitempty"` // name of another replica that it is about

	Position int `json:"-"` // place among the events of one index, from 0; -1: it is not in the log

	Refused bool   `json:"-"` // the command was refused and changed nothing
	Brief   string `json:"-"` // replaces Detail where a sentence already describes the operation; "" if Detail fits
}

// Since says where the events begin.
type Since struct {
	Moment string // an index or a time, as the client wrote it; "" is now
	ID     string // INDEX.POSITION of the last event that the client has; it counts more than Moment
	Follow bool   // also send what is applied from now on
	Seen   bool   // also send what the replica has seen and the log does not have
}

// Why is a decision about a request, step by step: the answer to GET /api/v1/why.
type Why struct {
	Index  uint64 `json:"index"`
	Steps  []Step `json:"steps"`
	Worker string `json:"worker"` // "": no worker gets the request
	Status *int   `json:"status"` // of the answer, if quorate gives it; null: the worker answers

	Context string `json:"context,omitempty"` // path of the application that the request is for

	At   string  `json:"at,omitempty"`   // time of the state that decided, as in Workers
	Hold *Intent `json:"hold,omitempty"` // the drain or hold on all workers that applies to the request

	// The parts of the step "answer", for the console.
	NoContext   bool   `json:"-"` // no worker has an application for the path
	Failover    string `json:"-"` // "session moved from app-1"
	Problem     string `json:"-"` // of the worker: "cannot be reached"
	Consequence string `json:"-"` // of that problem: "503 unless it is back"
}

// Step is what was looked at, and what was found. The first one, "at", says how old the state is.
// The last one, "answer", says what the client gets.
type Step struct {
	Step   string `json:"step"`
	Detail string `json:"detail"`

	// The parts of Detail in a step "worker".
	Worker string `json:"worker,omitempty"`
	Status string `json:"status,omitempty"`
	Why    string `json:"why,omitempty"`

	Setting string `json:"setting,omitempty"` // in a step "setting": the configuration key that restricts the request
}

// EarliestMoment returns the start of the history if err is about a moment before it, and "" otherwise.
func EarliestMoment(err error) string {
	var early interface{ EarliestMoment() string }
	if errors.As(err, &early) {
		return early.EarliestMoment()
	}
	return ""
}

// Wrong is a mistake in a request. It is answered with 400 and the parameter or key that is wrong.
type Wrong struct {
	Field string // "": the whole body
	Err   error
}

func (w Wrong) Error() string { return w.Err.Error() }
func (w Wrong) Unwrap() error { return w.Err }

func (s *Server) why(w http.ResponseWriter, r *http.Request) {
	q, err := ReadQuestion(r.URL.Query())
	var why Why
	if err == nil {
		why, err = s.c.Why(q)
	}
	if err != nil {
		failed(w, "history not readable", err)
		return
	}
	answer(w, http.StatusOK, why)
}

// StreamStops is the comment at the end of a stream whose replica stops.
const StreamStops = "this replica stops"

// failed answers with an error: 400 for a Wrong, else 503.
func failed(w http.ResponseWriter, what string, err error) {
	if _, wrong := errors.AsType[Wrong](err); wrong {
		badRequest(w, err)
		return
	}
	if first := EarliestMoment(err); first != "" {
		answer(w, http.StatusServiceUnavailable, map[string]string{"error": what, "detail": err.Error(), "earliest": first})
		return
	}
	refuse(w, http.StatusServiceUnavailable, what, err.Error())
}

// events sends events as they are applied, until the client closes the connection or the server
// ends. With follow=false it sends only those that are there already.
func (s *Server) events(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(s.streams, cancel)()

	q := r.URL.Query()
	events, err := s.c.Events(ctx, Since{Moment: q.Get("since"), ID: r.Header.Get("Last-Event-ID"), Follow: boolOr(q, "follow", true), Seen: boolOr(q, "seen", false)})
	if err != nil {
		failed(w, "history not readable", err)
		return
	}
	// This answer may take longer than the server's time-out for reading a request.
	control := http.NewResponseController(w)
	control.SetReadDeadline(time.Time{})
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(http.StatusOK)
	if r.Method == http.MethodHead {
		return
	}

	data := json.NewEncoder(w)
	data.SetEscapeHTML(false)
	quiet := false // nothing was sent since the last flush
	for e := range events {
		if ctx.Err() != nil {
			break
		}
		if e.Index != 0 {
			if e.Position >= 0 {
				fmt.Fprintf(w, "id: %d.%d\n", e.Index, e.Position)
			}
			fmt.Fprint(w, "data: ")
			data.Encode(&e) // Encode adds the end of the line
			_, err = fmt.Fprintln(w)
			quiet = false
		} else {
			if quiet {
				_, err = fmt.Fprint(w, ":\n\n") // a comment, to find out whether the client is still there
			}
			err = errors.Join(err, control.Flush())
			quiet = true
		}
		if err != nil {
			return
		}
	}
	// A comment says why a stream ends that the client has not closed.
	switch {
	case context.Cause(r.Context()) == errTokenOver:
		fmt.Fprintf(w, ": %v\n\n", errTokenOver)
	case s.streams.Err() != nil:
		fmt.Fprintf(w, ": %s\n\n", StreamStops)
	}
}
