package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// Event is one effect of a command in the history. GET /api/v1/events streams events as server-sent
// events.
type Event struct {
	Index   uint64    `json:"index"`
	Term    uint64    `json:"term"`
	Time    time.Time `json:"time"`
	Replica string    `json:"replica"` // the replica that received the command
	Source  string    `json:"source"`
	Op      string    `json:"op"`
	Route   string    `json:"route"`
	Context string    `json:"context"`
	Alias   string    `json:"alias"`
	Detail  string    `json:"detail"`
	Hash    string    `json:"hash"`           // hash of the state after the whole log entry was applied
	Peer    string    `json:"peer,omitempty"` // name of the replica that the event concerns

	Position int `json:"-"` // zero-based position within the log entry; -1 if the event is not in the Raft log

	Refused bool   `json:"-"` // the command was refused and changed nothing
	Reason  string `json:"-"` // the reason that an operator gave
	Brief   string `json:"-"` // optional short form of Detail that does not repeat the operation
}

// Since specifies where an event stream starts and what it includes.
type Since struct {
	Moment string // log index or time at which to start, unparsed; empty means now
	ID     string // INDEX.POSITION of the last event received; overrides Moment
	Follow bool   // keep the stream open for new events
	Seen   bool   // include local observations, which are not in the Raft log
}

// Why is the response to GET /api/v1/why. It explains step by step how a request is routed.
type Why struct {
	Index  uint64 `json:"index"`
	Steps  []Step `json:"steps"`
	Worker string `json:"worker"` // empty if no worker receives the request
	Status *int   `json:"status"` // status code if quorate itself responds; otherwise null

	Context string `json:"context,omitempty"` // context path of the matching application

	At   string  `json:"at,omitempty"`   // time of the state that was used; see Workers.At
	Hold *Intent `json:"hold,omitempty"` // the cluster-wide drain or hold that affects the request, if any

	// The following fields break down the final step for the console.
	NoContext   bool   `json:"-"` // no worker has an application for the path
	Failover    string `json:"-"` // for example "session moved from app-1"
	Problem     string `json:"-"` // the selected worker's problem, such as "is unreachable"
	Consequence string `json:"-"` // effect of Problem, such as "503 unless it recovers"
}

// Step is one stage of a routing decision and its result. The first step, "at", gives the index and
// time of the state. The last step, "answer", describes the response to the client.
type Step struct {
	Step   string `json:"step"`
	Detail string `json:"detail"`

	// In a "worker" step, these fields hold the components of Detail.
	Worker string `json:"worker,omitempty"`
	Status string `json:"status,omitempty"`
	Why    string `json:"why,omitempty"`

	Setting string `json:"setting,omitempty"` // in a "setting" step: the configuration key that restricts the request
}

// EarliestMoment returns the start of the history if err reports a point in time before it, and ""
// otherwise.
func EarliestMoment(err error) string {
	var early interface{ EarliestMoment() string }
	if errors.As(err, &early) {
		return early.EarliestMoment()
	}
	return ""
}

// InvalidRequestError reports an invalid request. The response has status 400 and names the invalid
// parameter or field.
type InvalidRequestError struct {
	Field string // empty if the error concerns the whole body
	Err   error
}

func (w InvalidRequestError) Error() string { return w.Err.Error() }
func (w InvalidRequestError) Unwrap() error { return w.Err }

func (s *Server) handleWhy(w http.ResponseWriter, r *http.Request) {
	q, err := ReadQuestion(r.URL.Query())
	var why Why
	if err == nil {
		why, err = s.cfg.Why(q)
	}
	if err != nil {
		writeQueryError(w, "history not readable", err)
		return
	}
	writeJSON(w, http.StatusOK, why)
}

// StreamStops is the text of the server-sent events comment that ends a stream when the replica
// shuts down.
const StreamStops = "this replica stops"

// writeQueryError responds with 400 for an InvalidRequestError and with 503 for any other error.
func writeQueryError(w http.ResponseWriter, what string, err error) {
	if _, wrong := errors.AsType[InvalidRequestError](err); wrong {
		writeBadRequest(w, err)
		return
	}
	if first := EarliestMoment(err); first != "" {
		writeJSON(w, http.StatusServiceUnavailable, map[string]string{"error": what, "detail": err.Error(), "earliest": first})
		return
	}
	writeError(w, http.StatusServiceUnavailable, what, err.Error())
}

// handleEvents streams events as they are applied, until the client disconnects or the server shuts
// down. With follow=false it sends only the existing events.
func (s *Server) handleEvents(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(s.streams, cancel)()

	q := r.URL.Query()
	events, err := s.cfg.Events(ctx, Since{Moment: q.Get("since"), ID: r.Header.Get("Last-Event-ID"), Follow: boolOr(q, "follow", true), Seen: boolOr(q, "seen", false)})
	if err != nil {
		writeQueryError(w, "history not readable", err)
		return
	}
	// The stream can outlast the server's read timeout.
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
			data.Encode(&e) // Encode appends a newline
			_, err = fmt.Fprintln(w)
			quiet = false
		} else {
			if quiet {
				_, err = fmt.Fprint(w, ":\n\n") // an empty SSE comment; writing it detects a disconnected client
			}
			err = errors.Join(err, control.Flush())
			quiet = true
		}
		if err != nil {
			return
		}
	}
	// If the server ends the stream, it sends the reason as a final SSE comment.
	switch {
	case context.Cause(r.Context()) == errTokenRevoked:
		fmt.Fprintf(w, ": %v\n\n", errTokenRevoked)
	case s.streams.Err() != nil:
		fmt.Fprintf(w, ": %s\n\n", StreamStops)
	}
}
