package admin

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// Moment is a place in the history.
type Moment struct {
	At    string    `json:"at"`    // as parameters take it: an index, or a time in UTC. It never means another moment
	Index uint64    `json:"index"` // of the state then
	Time  time.Time `json:"time"`
}

// PastQuestion asks what happened. The zero one asks for the last 100 things.
type PastQuestion struct {
	Until string // moment; "" is now
	Since string // moment; "" is as far back as needed
	About string // a worker, a replica, or an application: app-1, lb2, /shop; "" is all
	By    string // operator, worker or quorate; "" is all
	Loads bool   // also that a worker has another load
	Limit int    // how many at most; 0: 100
}

// Past is the answer to GET /api/v1/history.
type Past struct {
	Until   Moment      `json:"until"`
	Events  []Happening `json:"events"`  // the newest first
	Since   time.Time   `json:"since"`   // all was looked at that happened after this time
	Earlier string      `json:"earlier"` // asks for what happened before, as until; "": there is nothing before
	Next    string      `json:"next"`    // the first moment after until at which something happened; "": nothing yet
	Leaders []Span      `json:"leaders"` // who led in this time, as far as this replica knows
	Lost    []Span      `json:"lost"`    // workers and replicas that this replica did not reach
	Notes   []string    `json:"notes"`   // what is not certain, or missing
}

// Happening is one thing that happened: an event, or several that belong together. It reads "WORKERS WHAT: DETAIL", or
// "CONTEXTS WHAT on WORKERS: DETAIL" if it has contexts.
type Happening struct {
	At     string    `json:"at"` // the moment of the last event
	Index  uint64    `json:"index"`
	Time   time.Time `json:"time"`
	Began  time.Time `json:"began"`  // time of the first event
	Events int       `json:"events"` // how many

	Op           string   `json:"op"`
	Workers      []string `json:"workers"` // the first ones
	MoreWorkers  int      `json:"more_workers"`
	Peer         string   `json:"peer,omitempty"` // a replica that it is about
	What         string   `json:"what"`           // "stopped"
	Contexts     []string `json:"contexts"`       // the first ones
	MoreContexts int      `json:"more_contexts"`
	Detail       string   `json:"detail"`
	Who          string   `json:"who"` // "ops (command line)"
	By           string   `json:"by"`  // operator, worker, quorate
}

// Span is a time in which something lasted.
type Span struct {
	Name   string     `json:"name"` // of a worker or replica; "": no replica led
	Detail string     `json:"detail"`
	From   time.Time  `json:"from"`
	To     *time.Time `json:"to"` // null: it still lasts
}

// Changes is the answer to GET /api/v1/changes: what differs between two moments.
type Changes struct {
	From    Moment       `json:"from"`
	To      Moment       `json:"to"`
	Changes []Difference `json:"changes"`
	Loads   int          `json:"loads"` // how many workers have another load; they are left out if not asked for
	Notes   []string     `json:"notes"`
}

// Difference is one thing that differs between two moments.
type Difference struct {
	Change  string     `json:"change"` // added, removed, changed
	Route   string     `json:"route"`  // "" for a setting, and for an application on all workers
	Context string     `json:"context"`
	Detail  string     `json:"detail"`
	Cause   *Happening `json:"cause"` // the last event that made it so; null if it was not found
}

// history answers GET /api/v1/history.
func (s *Server) history(w http.ResponseWriter, r *http.Request) {
	answerPast(w, r, s.c.History != nil, func(v url.Values) (Past, error) {
		q, err := readPastQuestion(v)
		if err != nil {
			return Past{}, err
		}
		return s.c.History(q)
	})
}

// changes answers GET /api/v1/changes.
func (s *Server) changes(w http.ResponseWriter, r *http.Request) {
	answerPast(w, r, s.c.Changes != nil, func(v url.Values) (Changes, error) {
		if v.Get("from") == "" {
			return Changes{}, Wrong{Field: "from", Err: errors.New("query parameter from is required: the point in time to compare with")}
		}
		return s.c.Changes(v.Get("from"), v.Get("to"), boolOr(v, "loads", false))
	})
}

// nowOrThen answers with what is now, or for ?at= with what was then.
func nowOrThen[T any](now func() T, then func(moment string) (T, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if at := r.URL.Query().Get("at"); at != "" {
			answerPast(w, r, then != nil, func(url.Values) (T, error) { return then(at) })
			return
		}
		answer(w, http.StatusOK, now())
	}
}

// answerPast answers a question about the past. known: this server has a history.
func answerPast[T any](w http.ResponseWriter, r *http.Request, known bool, ask func(url.Values) (T, error)) {
	if !known {
		refuse(w, http.StatusNotFound, "no history", "this server does not keep a history")
		return
	}
	body, err := ask(r.URL.Query())
	if err != nil {
		failed(w, "history not readable", err)
		return
	}
	answer(w, http.StatusOK, body)
}

// MostHappenings is the largest Limit of a PastQuestion.
const MostHappenings = 1000

func readPastQuestion(v url.Values) (PastQuestion, error) {
	q := PastQuestion{Until: v.Get("until"), Since: v.Get("since"), About: v.Get("about"), By: v.Get("by"), Loads: boolOr(v, "loads", false)}
	if !slices.Contains([]string{"", "operator", "worker", "quorate"}, q.By) {
		return q, Wrong{Field: "by", Err: fmt.Errorf("query parameter by is %q: must be operator, worker or quorate", q.By)}
	}
	if limit := v.Get("limit"); limit != "" {
		var err error
		if q.Limit, err = strconv.Atoi(limit); err != nil || q.Limit < 1 || q.Limit > MostHappenings {
			return q, Wrong{Field: "limit", Err: fmt.Errorf("query parameter limit is %q: must be a number from 1 to %d", limit, MostHappenings)}
		}
	}
	return q, nil
}
