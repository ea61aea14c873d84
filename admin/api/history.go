package api

import (
	"strings"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
)

// Moment is a point in the history.
type Moment struct {
	At    string    `json:"at"`    // a log index or a time, which other requests accept as a point in time
	Index uint64    `json:"index"` // the log index of the state at that time
	Time  time.Time `json:"time"`  // the same point as a timestamp
}

// HistoryQuery selects events from the history. The zero value selects the last 100.
type HistoryQuery struct {
	Until string `query:"until"` // the point in time at which the period ends; the default is now
	Since string `query:"since"` // the point in time at which it starts; by default, the search goes back until it has enough items
	// About is a worker, replica or application, such as `app-1`, `lb2` or `/shop`. For an application, the
	// result includes the events of its workers.
	About string `query:"about"`
	By    string `query:"by" enum:"operator,worker,quorate"` // the kind of author
	Loads bool   `query:"loads"`                             // includes load factor changes
	Limit int    `query:"limit" min:"1" max:"1000"`          // the maximum number of items; the default is 100
	// Observations includes all kinds of [observations](#event-operations). By default, the list has only those of
	// elections, members, starts, reachability, health and overload.
	Observations bool `query:"observations"`
}

// History is the response to GET /api/v1/history.
type History struct {
	Until   Moment      `json:"until"`   // the end of the period
	Events  []Happening `json:"events"`  // the items, newest first
	Since   time.Time   `json:"since"`   // the earliest time that was searched
	Earlier string      `json:"earlier"` // the value of `until` that fetches the next page; empty if there are no older events
	Next    string      `json:"next"`    // the point in time of the first event after the period; empty if there is none yet
	Leaders []Span      `json:"leaders"` // the leaders during the period, as observed by this replica
	Lost    []Span      `json:"lost"`    // the periods in which this replica could not reach a worker or replica
	Notes   []string    `json:"notes"`   // warnings about uncertain or missing data
}

// Happening is an event, or a group of related events. Its fields form a sentence: "<Workers>
// <What>: <Detail>", or "<Contexts> <What> on <Workers>: <Detail>" if it has contexts.
type Happening struct {
	At     string    `json:"at"`     // the point in time of the last event
	Index  uint64    `json:"index"`  // the log index of the last event
	Time   time.Time `json:"time"`   // the time of the last event
	Began  time.Time `json:"began"`  // the time of the first event
	Events int       `json:"events"` // the number of events in the group

	Op string `json:"op"` // the [operation](#event-operations)
	// Kind is `failure`, `withdrawal` (deliberately taken out of service) or `availability`. It is
	// omitted if availability is not affected.
	Kind         string   `json:"kind,omitempty"`
	Workers      []string `json:"workers"`        // the affected workers
	MoreWorkers  int      `json:"more_workers"`   // the number of affected workers that are not listed
	Peer         string   `json:"peer,omitempty"` // the replica that the event concerns
	What         string   `json:"what"`           // what happened, such as `stopped`
	Contexts     []string `json:"contexts"`       // the affected context paths
	MoreContexts int      `json:"more_contexts"`  // the number of affected contexts that are not listed
	Detail       string   `json:"detail"`         // further information, such as the operator's reason
	Who          string   `json:"who"`            // the author, such as `ops (command line)`
	By           string   `json:"by"`             // the kind of author: `operator`, `worker` or `quorate`
}

// Values of Happening.Kind.
const (
	KindFailure      = "failure"      // something has failed
	KindWithdrawal   = "withdrawal"   // something was deliberately taken out of service
	KindAvailability = "availability" // something has become available
)

// Span is a period of leadership or unreachability.
type Span struct {
	Name   string     `json:"name"`   // the worker or replica; empty for a period without a leader
	Detail string     `json:"detail"` // further information for people
	From   time.Time  `json:"from"`   // the start of the period
	To     *time.Time `json:"to"`     // its end; null if it is ongoing
}

// Changes is the response to GET /api/v1/changes. It lists the differences between two points in
// time.
type Changes struct {
	From         Moment       `json:"from"`          // the earlier point in time
	To           Moment       `json:"to"`            // the later point in time
	Changes      []Difference `json:"changes"`       // the differences between the two states
	SettingsDiff string       `json:"settings_diff"` // the change of the shared settings, as a unified diff of YAML with secrets masked
	Loads        int          `json:"loads"`         // the number of workers whose load factor change is not listed
	Notes        []string     `json:"notes"`         // warnings about uncertain or missing data
}

// Difference is a single difference between the states at two points in time.
type Difference struct {
	Change  string     `json:"change"`  // `added`, `removed` or `changed`
	Route   string     `json:"route"`   // the worker; empty for a setting or an application on all workers
	Context string     `json:"context"` // the context path, if the difference concerns an application
	Detail  string     `json:"detail"`  // the difference, for people
	Cause   *Happening `json:"cause"`   // the latest history item that caused it; null if none was found
}

// ChangesRequest selects two points in time.
type ChangesRequest struct {
	From  string `query:"from" json:"-" required:"true"` // the earlier point in time
	To    string `query:"to" json:"-"`                   // the later point in time; the default is now
	Loads bool   `query:"loads" json:"-"`                // includes load factor changes
}

// MostHappenings is the maximum value of HistoryQuery.Limit.
const MostHappenings = 1000

// Everywhere reports whether the event concerns an application on all workers.
func (h Happening) Everywhere() bool { return len(h.Workers) == 0 && len(h.Contexts) > 0 }

// Short returns the detail, truncated if it is long.
func (h Happening) Short() string {
	const limit = 200
	if r := []rune(h.Detail); len(r) > limit {
		return string(r[:limit]) + "…"
	}
	return h.Detail
}

// String describes the event in a sentence, such as "/shop stopped on app-1, app-2 · ops (command
// line)".
func (h Happening) String() string {
	workers := textfmt.AndMore(h.Workers, h.MoreWorkers) + h.Peer
	if h.Everywhere() {
		workers = "all workers"
	}
	text := workers + " " + h.What
	if len(h.Contexts) > 0 {
		text = textfmt.AndMore(h.Contexts, h.MoreContexts) + " " + h.What + " on " + workers
	}
	if h.Detail != "" {
		text += ": " + h.Short()
	}
	return strings.TrimSpace(text) + " · " + h.Who
}
