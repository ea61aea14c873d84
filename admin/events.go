package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"time"
)

// Event is one effect of a command in the history. GET /api/v1/events streams events as server-sent
// events.
type Event struct {
	Index   uint64    `json:"index"`          // the index of the Raft log entry
	Term    uint64    `json:"term"`           // the Raft term of that entry
	Time    time.Time `json:"time"`           // when the event occurred
	Replica string    `json:"replica"`        // the replica that received the change
	Source  string    `json:"source"`         // the sender: an IP address, `cli:USER`, `console:USER`, `api:…`, `manager:…` or `system`
	Op      string    `json:"op"`             // the [operation](#event-operations)
	Route   string    `json:"route"`          // the worker that the event concerns, if any
	Context string    `json:"context"`        // the context path that it concerns, if any
	Alias   string    `json:"alias"`          // the host name that it concerns, if any
	Detail  string    `json:"detail"`         // what changed, such as `load -1 -> 50`
	Hash    string    `json:"hash"`           // the hash of the state after the whole log entry was applied
	Peer    string    `json:"peer,omitempty"` // the replica that the event concerns

	Code     string `json:"code,omitempty"`     // the problem code of a `PROBLEM` or `SOLVED`, or the message of an `OVERRIDE` or `SETTLED`
	Flapping bool   `json:"flapping,omitempty"` // the observed condition comes and goes, and its further changes are omitted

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

// StreamStops is the text of the server-sent events comment that ends a stream when the replica
// shuts down.
const StreamStops = "this replica stops"

// EventsRequest selects the events of a stream.
type EventsRequest struct {
	Since  string `query:"since" json:"-"`  // the point in time to start from; by default, only new events are sent
	Follow *bool  `query:"follow" json:"-"` // if false, the stream ends after the past events
	// Seen includes [observations](replay.md#what-the-history-contains), such as leader changes: those of this
	// replica, and those of another for the times when it was not running.
	Seen bool `query:"seen" json:"-"`

	LastEventID string `header:"Last-Event-ID" json:"-"` // resumes a stream after the event with this `id`
}

// streamEvents streams events as they are applied, until the client disconnects or the server shuts
// down.
func (s *Server) streamEvents(c *call, q *EventsRequest) (Event, error) {
	ctx, cancel := context.WithCancel(c.request.Context())
	defer cancel()
	defer context.AfterFunc(s.streams, cancel)()

	events, err := s.cfg.Events(ctx, Since{Moment: q.Since, ID: q.LastEventID, Follow: q.Follow == nil || *q.Follow, Seen: q.Seen})
	if err != nil {
		return Event{}, historyError(err)
	}
	c.allowLongResponse()
	w := c.response
	w.Header().Set("Content-Type", c.spec.MediaType)
	w.Header().Set("Cache-Control", "no-store")
	s.setHistoryStart(w.Header())
	w.WriteHeader(http.StatusOK)
	if c.request.Method == http.MethodHead {
		return Event{}, nil
	}
	writeEvents(ctx, w, events)
	// If the server ends the stream, it sends the reason as a final SSE comment.
	switch {
	case context.Cause(c.request.Context()) == errTokenRevoked:
		fmt.Fprintf(w, ": %v\n\n", errTokenRevoked)
	case s.streams.Err() != nil:
		fmt.Fprintf(w, ": %s\n\n", StreamStops)
	}
	return Event{}, nil
}

// setHistoryStart tells the client where the history starts, if earlier entries are missing. An
// event or a comment would change the documented stream of events.
func (s *Server) setHistoryStart(headers http.Header) {
	start := s.cfg.HistoryStart()
	if start != nil {
		text, _ := json.Marshal(start) // cannot fail for the time of an entry
		headers.Set("History-Start", string(text))
	}
}

// writeEvents writes server-sent events until they end, ctx is done or a write fails.
func writeEvents(ctx context.Context, w http.ResponseWriter, events iter.Seq[Event]) {
	var err error
	control := http.NewResponseController(w)
	control.Flush() // finding the first event in a long history can take longer than clients wait for the headers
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
}
