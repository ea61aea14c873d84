package client

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/syncutil"
)

const (
	// reconnectDelay is the pause before each attempt to resume an event stream.
	reconnectDelay = 500 * time.Millisecond

	// maxStreamSilence is the time without data after which a followed stream counts as lost. A
	// replica sends a heartbeat every 15 seconds.
	maxStreamSilence = 45 * time.Second
)

// interruptedStream is an error after which another connection can resume the stream.
type interruptedStream struct{ error }

func (e interruptedStream) Unwrap() error { return e.error }

// An eventReader reads the server-sent events of api.StreamEvents, over one or more connections.
type eventReader struct {
	client  *Client
	request api.EventsRequest // LastEventID is that of the last event received
	take    func(*api.Event) error

	connected    bool // a replica has accepted the request at least once
	reconnecting bool // the user has been warned that the stream is interrupted

	laterStart *api.Moment // the start of the first replica's history, if that is later than requested

	// repeatable maps the recent observations and gaps, which a resumed stream can repeat, to their
	// log indexes.
	repeatable map[string]uint64
}

// StreamEvents passes each event to take, and nil whenever no more data is buffered. If q follows
// the stream and the first connection succeeds, it resumes after each interruption until ctx is
// done or a replica rejects the request. If the history starts later than q asks for, it warns, and
// returns that start.
func (c *Client) StreamEvents(ctx context.Context, q api.EventsRequest, take func(*api.Event) error) (*api.Moment, error) {
	r := eventReader{client: c, request: q, take: take, repeatable: map[string]uint64{}}
	err := r.run(ctx)
	return r.laterStart, err
}

func (r *eventReader) run(ctx context.Context) error {
	c := r.client
	for {
		err := r.readConnection(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if _, interrupted := errors.AsType[interruptedStream](err); !interrupted {
			return err
		}
		if err := r.take(nil); err != nil {
			return err
		}
		if !r.follows() || !r.connected {
			return err
		}
		if !r.reconnecting {
			c.out.PrintWarning(err.Error() + "; reconnecting")
			r.reconnecting = true
		}
		c.skipAddress() // a replica that is shutting down still passes the probe of selectAddress
		if err := syncutil.Sleep(ctx, reconnectDelay); err != nil {
			return err
		}
	}
}

func (r *eventReader) follows() bool { return r.request.Follow == nil || *r.request.Follow }

// readConnection opens a stream, and reads it to its end.
func (r *eventReader) readConnection(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	body, err := r.connect(ctx, cancel)
	if err != nil {
		if IsTransient(err) || endpoint.CodeOf(err) == endpoint.TokenUnverified {
			return interruptedStream{err}
		}
		return err
	}
	defer body.Close()
	if r.reconnecting {
		r.client.out.PrintWarning("reconnected to " + r.client.Addr)
	}
	r.connected, r.reconnecting = true, false
	return r.readEvents(bufio.NewReader(body), cancel)
}

// connect returns the body of a new stream. It calls cancel if the response headers are late.
func (r *eventReader) connect(ctx context.Context, cancel func()) (io.ReadCloser, error) {
	c := r.client
	limit := c.HTTP.Timeout
	c.HTTP.Timeout = 0 // it includes reading the body, which can be endless
	defer func() { c.HTTP.Timeout = limit }()
	late := time.AfterFunc(limit, cancel)
	request := api.StreamEvents.Request(r.request)
	resp, err := c.sendRequest(ctx, request)
	if !late.Stop() {
		return nil, c.timeoutError(limit)
	}
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return nil, c.StatusError(request, resp.StatusCode, body)
	}
	if !r.connected {
		r.laterStart = laterHistoryStart(resp.Header, r.request.Since)
		if r.laterStart != nil {
			c.out.PrintWarning("this replica's " + DescribeHistoryStart(r.laterStart))
		}
	}
	return resp.Body, nil
}

// readEvents parses the lines of one connection, which cancel closes.
func (r *eventReader) readEvents(lines *bufio.Reader, cancel func()) error {
	id := ""     // the ID of the next event
	reason := "" // the reason that the replica gave for closing the stream
	for {
		line, err := r.readLine(lines, cancel)
		if err == io.EOF {
			return r.endError(reason)
		}
		if err != nil {
			return interruptedStream{err}
		}
		field, value, hasColon := bytes.Cut(bytes.TrimSpace(line), []byte(":"))
		value = bytes.TrimSpace(value)
		switch {
		case !hasColon && len(field) > 0:
			return r.client.NotAdminAPIError()
		case len(field) == 0 && len(value) > 0: // a comment, other than the empty one of a heartbeat
			reason = string(value)
		case string(field) == "id":
			id = string(value)
		case string(field) == "data":
			if err := r.deliver(id, value); err != nil {
				return err
			}
			id = ""
		}
		if lines.Buffered() == 0 {
			if err := r.take(nil); err != nil {
				return err
			}
		}
	}
}

// readLine returns the next complete line, or io.EOF at the regular end of the response.
func (r *eventReader) readLine(lines *bufio.Reader, cancel func()) ([]byte, error) {
	var silence *time.Timer
	if r.follows() { // only a followed stream has heartbeats
		silence = time.AfterFunc(maxStreamSilence, cancel)
	}
	line, err := lines.ReadBytes('\n')
	switch {
	case silence != nil && !silence.Stop():
		return nil, r.client.timeoutError(maxStreamSilence)
	case err != nil && err != io.EOF:
		return nil, r.client.connectionError(err)
	}
	return line, err
}

// endError returns the error for a stream that the replica has closed, or nil if it is complete.
func (r *eventReader) endError(reason string) error {
	switch {
	case reason == api.StreamStops:
		return interruptedStream{fmt.Errorf("%s: the replica is shutting down", r.client.Addr)}
	case reason != "":
		return fmt.Errorf("%s: %s", r.client.Addr, reason)
	case r.follows():
		return interruptedStream{fmt.Errorf("%s closed the event stream", r.client.Addr)}
	}
	return nil
}

// deliver passes an event on, unless an earlier connection has delivered it. An observation has no ID.
func (r *eventReader) deliver(id string, data []byte) error {
	e := new(api.Event)
	if err := json.Unmarshal(data, e); err != nil {
		return fmt.Errorf("%s: invalid event: %w", r.client.Addr, err)
	}
	if id != "" {
		r.request.LastEventID = id
		// A resumed stream starts with the observations that were made just before this entry.
		maps.DeleteFunc(r.repeatable, func(_ string, index uint64) bool { return index+1 < e.Index })
	}
	key := ""
	switch {
	case e.Op == history.Gap: // its text depends on where the stream started
		key = id
	case id == "":
		key = string(data)
	}
	if key != "" && r.follows() {
		if _, repeated := r.repeatable[key]; repeated {
			return nil
		}
		r.repeatable[key] = e.Index
	}
	return r.take(e)
}

// laterHistoryStart returns the start of the history from the headers of an event stream, or nil if
// the history reaches back to since.
func laterHistoryStart(headers http.Header, since string) *api.Moment {
	start := new(api.Moment)
	if json.Unmarshal([]byte(headers.Get("History-Start")), start) != nil {
		return nil
	}
	m, err := history.ParseMoment(since, time.Now())
	if err != nil {
		return nil
	}
	isIndexInHistory := m.Time.IsZero() && m.Index >= start.Index
	if isIndexInHistory || !m.Time.Before(start.Time) {
		return nil
	}
	return start
}

// DescribeHistoryStart says where a replica's history starts.
func DescribeHistoryStart(start *api.Moment) string {
	return fmt.Sprintf("history starts at index %d, %s", start.Index, start.Time.Local().Format(time.DateTime+" MST"))
}
