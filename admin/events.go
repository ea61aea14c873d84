package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"

	"github.com/quorate/quorate/admin/api"
)

// An eventSource is the part of *query.Service that a stream of events needs.
type eventSource interface {
	Events(context.Context, api.Since) (iter.Seq[api.Event], error)
	HistoryStart() *api.Moment
}

// streamEvents streams events as they are applied, until the client disconnects or the server shuts
// down.
func (s *Server) streamEvents(c *call, q *api.EventsRequest) (api.Event, error) {
	ctx, cancel := context.WithCancel(c.request.Context())
	defer cancel()
	defer context.AfterFunc(s.streams, cancel)()

	events, err := s.events.Events(ctx, api.Since{Moment: q.Since, ID: q.LastEventID, Follow: q.Follow == nil || *q.Follow, Seen: q.Seen})
	if err != nil {
		return api.Event{}, api.HistoryError(err)
	}
	c.allowLongResponse()
	w := c.response
	w.Header().Set("Content-Type", c.spec.MediaType)
	w.Header().Set("Cache-Control", "no-store")
	s.setHistoryStart(w.Header())
	w.WriteHeader(http.StatusOK)
	if c.request.Method == http.MethodHead {
		return api.Event{}, nil
	}
	writeEvents(ctx, w, events)
	// If the server ends the stream, it sends the reason as a final SSE comment.
	switch {
	case context.Cause(c.request.Context()) == errTokenRevoked:
		fmt.Fprintf(w, ": %v\n\n", errTokenRevoked)
	case s.streams.Err() != nil:
		fmt.Fprintf(w, ": %s\n\n", api.StreamStops)
	}
	return api.Event{}, nil
}

// setHistoryStart tells the client where the history starts, if earlier entries are missing. An
// event or a comment would change the documented stream of events.
func (s *Server) setHistoryStart(headers http.Header) {
	start := s.events.HistoryStart()
	if start != nil {
		text, _ := json.Marshal(start) // cannot fail for the time of an entry
		headers.Set("History-Start", string(text))
	}
}

// writeEvents writes server-sent events until they end, ctx is done or a write fails.
func writeEvents(ctx context.Context, w http.ResponseWriter, events iter.Seq[api.Event]) {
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
