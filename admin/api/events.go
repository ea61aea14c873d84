package api

import "time"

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
