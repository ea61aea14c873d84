package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/quorate/quorate/fsm"
)

// Operate is what operators need to change something. All funcs are required, and are called from
// many goroutines at once. Settle and Restore return a Wrong for a mistake in the request.
type Operate struct {
	Replica string // name of this replica
	// Read returns the newest state. Without a majority it returns the replica's own state,
	// and how old that may be.
	Read func(ctx context.Context) (*fsm.State, time.Duration, error)
	// Propose writes a command to the log and returns when this replica has applied it.
	Propose func(ctx context.Context, c fsm.Command) (fsm.Result, uint64, error)
	// Drained says how far the drain of a worker, or of one of its contexts, is.
	Drained func(ctx context.Context, r fsm.JVMRoute, p fsm.Path) Drain
	// Unconfirmed names the replicas that have not applied the entry with this index, as far as is known. It may wait
	// a moment for them.
	Unconfirmed func(ctx context.Context, index uint64) []string
	// Settle applies the shared keys in the text of a configuration to now. It returns the new
	// settings and what changed.
	Settle func(text []byte, now *fsm.Settings) (*fsm.Settings, []SettingChange, error)
	// Unmet says what the rules of settings wait for and this replica does not give.
	Unmet func(*fsm.Settings) []string
	// Doubts says what rules and workers do after some commands that hardly anybody means.
	Doubts func(*fsm.State, []fsm.Command) []string
	// Backup returns a func that writes the newest state. Without a majority that is
	// the replica's own, and age says how old it may be.
	Backup func(ctx context.Context) (write func(io.Writer) error, age time.Duration, err error)
	// Restore makes the state that of a backup. With dry it only says what that would change.
	Restore func(ctx context.Context, backup io.Reader, by, source string, dry bool) (Restored, error)
	Fixed   Fixed // workers that do not register by themselves
}

// Drain is the answer to POST /api/v1/workers/{route}/{drain|hold|release} and GET
// /api/v1/workers/{route}/drain. It says which requests still go to the worker or context, through
// all replicas.
type Drain struct {
	Route    string   `json:"route"`
	Context  string   `json:"context"`
	Hold     *Hold    `json:"hold"`
	InFlight int      `json:"in_flight"`
	Idle     float64  `json:"idle"`   // seconds since the last request ended
	Silent   []string `json:"silent"` // replicas that do not answer; whether they send requests is not known
	// Unconfirmed names the replicas that have not applied the drain, hold or release, as far as is known:
	// the silent ones, and those that cannot follow the log. They may still do as before.
	Unconfirmed []string `json:"unconfirmed"`
	// Unserved is there if a change was only tried: the applications that new users would not reach after it.
	Unserved []string `json:"unserved,omitempty"`
}

// budget is how long a command and what it reads may take, the same as for a worker's message.
const budget = 5 * time.Second

// drainIdle is the default of idle in wish.
const drainIdle = 60 * time.Second

// intents are the operator's commands for workers.
var intents = map[string]fsm.Op{"drain": fsm.OpDrain, "hold": fsm.OpHold, "release": fsm.OpRelease}

// wish is the body of a change. Durations are in seconds.
type wish struct {
	Context string  `json:"context"`
	Alias   string  `json:"alias"`
	Reason  string  `json:"reason"`
	Page    string  `json:"page"`    // for an application on all workers: what users get meanwhile
	Timeout float64 `json:"timeout"` // for drain: how long the answer may wait until the worker is drained
	Idle    float64 `json:"idle"`    // for drain: how long no request may have come; default 60
}

// maxWait is the longest timeout or idle time of a drain, in seconds. It is far from overflowing a time.Duration.
const maxWait = 1_000_000_000

// check returns a Wrong for values that would otherwise be ignored, so that the change would not be the intended one.
func (q *wish) check() error {
	switch {
	case q.Alias != "" && q.Context == "":
		return Wrong{Field: "context", Err: errors.New("alias requires a context")}
	case q.Timeout < 0 || q.Timeout > maxWait:
		return Wrong{Field: "timeout", Err: fmt.Errorf("timeout is %v: must be 0 to %d seconds", q.Timeout, maxWait)}
	case q.Idle < 0 || q.Idle > maxWait:
		return Wrong{Field: "idle", Err: fmt.Errorf("idle is %v: must be 0 to %d seconds", q.Idle, maxWait)}
	}
	return nil
}

// intend answers POST /api/v1/workers/{route}/{drain|hold|release}?dry_run=true, and the same below /api/v1/contexts.
func (s *Server) intend(w http.ResponseWriter, r *http.Request) {
	op, ok := intents[r.PathValue("intent")]
	if !ok {
		refuse(w, http.StatusNotFound, "not found", "unknown worker action: must be drain, hold or release")
		return
	}
	dry, who := isDryRun(r), callerOf(r).name
	var q wish
	if !decodeBody(w, r, &q) || !listable(w, q.Reason) {
		return
	}
	if err := q.check(); err != nil {
		badRequest(w, err)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), budget)
	defer cancel()
	st, ok := s.read(ctx, w)
	if !ok {
		return
	}
	route := shown(st, r.PathValue("route"))
	if !s.knows(w, st, route, op, &q) {
		return
	}
	if dry {
		now := s.c.Operate.Drained(r.Context(), route, fsm.Path(q.Context))
		if op != fsm.OpRelease {
			list := s.c.Workers()
			now.Unserved = list.Without(string(route), q.Context, q.Alias)
		}
		answer(w, http.StatusOK, now)
		return
	}
	if i := st.Intent(route); i != nil && q.Reason == "" && q.Context == "" && op != fsm.OpRelease {
		q.Reason = i.Hold.Reason // the same drain again, or a hold at its end
	}
	commands := []fsm.Command{{Op: op, Route: route, Alias: q.Alias, Context: fsm.Path(q.Context)}}
	switch {
	case route == "":
		commands[0] = wishForAll(st, op, &q)
	case q.Context == "":
		commands = whole(st, route, op)
	}
	if _, ok := s.propose(ctx, w, r, who, q.Reason, commands); !ok {
		return
	}
	if op == fsm.OpDrain && q.Timeout > 0 {
		http.NewResponseController(w).SetReadDeadline(time.Time{}) // the server's time-out is for the request, not for the answer
		s.awaitDrained(r.Context(), route, &q)
		if !s.stillAuthorized(w, r, roleDrain) {
			return
		}
	}
	answer(w, http.StatusOK, s.c.Operate.Drained(r.Context(), route, fsm.Path(q.Context)))
}

// awaitDrained returns when a worker is drained, or q.Timeout is over.
func (s *Server) awaitDrained(ctx context.Context, r fsm.JVMRoute, q *wish) {
	ctx, cancel := context.WithTimeout(ctx, seconds(q.Timeout))
	defer cancel()
	idle := drainIdle
	if q.Idle > 0 {
		idle = seconds(q.Idle)
	}
	look := time.NewTicker(time.Second)
	defer look.Stop()
	for !s.c.Operate.Drained(ctx, r, fsm.Path(q.Context)).Over(idle) {
		select {
		case <-look.C:
		case <-ctx.Done():
			return
		}
	}
}

// DrainedAfter is how long no request must have come to a drained worker, if nobody says otherwise.
const DrainedAfter = time.Minute

// Over says whether the worker can be stopped: no request is in flight, and none has ended for a
// time.
func (d Drain) Over(idle time.Duration) bool { return d.InFlight == 0 && seconds(d.Idle) >= idle }

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// shown finds a worker by its name as JSON has it: with a replacement character for each byte that is
// not UTF-8. A worker of the first release may have such a name.
func shown(st *fsm.State, name string) fsm.JVMRoute {
	if strings.ContainsRune(name, utf8.RuneError) && st.Node(fsm.JVMRoute(name)) == nil {
		for _, n := range st.Nodes() {
			if string([]rune(n.Route)) == name {
				return n.Route
			}
		}
	}
	return fsm.JVMRoute(name)
}

// knows says whether the worker and context of a wish exist. If not, it has sent the 404.
func (s *Server) knows(w http.ResponseWriter, st *fsm.State, r fsm.JVMRoute, op fsm.Op, q *wish) bool {
	if r == "" {
		return allows(w, st, q)
	}
	if q.Page != "" {
		refuseField(w, http.StatusBadRequest, "bad request", "a maintenance page can be set only when an application is drained or put on hold on all workers", "page")
		return false
	}
	n := st.Node(r)
	if n == nil || n.Removed != 0 {
		if op == fsm.OpRelease && st.Intent(r) != nil {
			return true // a hold outlives the worker, so it can be released without it
		}
		refuseField(w, http.StatusNotFound, "not found", "no worker "+quote(string(r))+"; "+ThereAre("no workers are registered", routes(st)), "route")
		return false
	}
	if q.Context != "" && op != fsm.OpRelease && n.Context(q.Alias, fsm.Path(q.Context)) == nil {
		refuseField(w, http.StatusNotFound, "not found", string(r)+" has no context "+quote(q.Context)+"; "+ThereAre("the worker has no applications", paths(n)), "context")
		return false
	}
	return true
}

// drained answers GET /api/v1/workers/{route}/drain?context=PATH, and GET /api/v1/contexts/drain?context=PATH.
func (s *Server) drained(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), budget)
	defer cancel()
	q := wish{Context: r.URL.Query().Get("context")}
	st, ok := s.read(ctx, w)
	if !ok {
		return
	}
	if route := shown(st, r.PathValue("route")); s.knows(w, st, route, fsm.OpDrain, &q) {
		answer(w, http.StatusOK, s.c.Operate.Drained(ctx, route, fsm.Path(q.Context)))
	}
}

// Dropped is the answer to DELETE /api/v1/workers/{route}.
type Dropped struct {
	Index       uint64   `json:"index"`
	Route       string   `json:"route"`
	Unconfirmed []string `json:"unconfirmed"` // replicas that have not applied it, as far as is known
	// Unserved is there if the removal was only tried, as in Drain.
	Unserved []string `json:"unserved,omitempty"`
}

// readReason reads a body that has only the reason of a change.
func readReason(w http.ResponseWriter, r *http.Request) (reason string, ok bool) {
	var q struct {
		Reason string `json:"reason"`
	}
	ok = decodeBody(w, r, &q) && listable(w, q.Reason)
	return q.Reason, ok
}

// drop answers DELETE /api/v1/workers/{route}?dry_run=true. A worker that runs registers again.
func (s *Server) drop(w http.ResponseWriter, r *http.Request) {
	dry, who := isDryRun(r), callerOf(r).name
	reason, ok := readReason(w, r)
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), budget)
	defer cancel()
	st, ok := s.read(ctx, w)
	if !ok {
		return
	}
	route := shown(st, r.PathValue("route"))
	if !s.knows(w, st, route, fsm.OpDrop, &wish{}) {
		return
	}
	if dry {
		list := s.c.Workers()
		answer(w, http.StatusOK, Dropped{Route: string(route), Unconfirmed: []string{}, Unserved: list.Without(string(route), "", "")})
		return
	}
	if index, ok := s.propose(ctx, w, r, who, reason, []fsm.Command{{Op: fsm.OpDrop, Route: route}}); ok {
		answer(w, http.StatusOK, Dropped{Index: index, Route: string(route), Unconfirmed: s.c.Operate.Unconfirmed(r.Context(), index)})
	}
}

func (s *Server) read(ctx context.Context, w http.ResponseWriter) (*fsm.State, bool) {
	st, _, err := s.c.Operate.Read(ctx)
	if err != nil {
		refuse(w, http.StatusServiceUnavailable, "not available", err.Error())
	}
	return st, err == nil
}

// propose writes an operator's commands to the log, one after the other, and returns the index of
// the last one. If one is refused, the request has been answered.
func (s *Server) propose(ctx context.Context, w http.ResponseWriter, r *http.Request, who, reason string, commands []fsm.Command) (index uint64, ok bool) {
	for _, c := range commands {
		c.Origin, c.Replica, c.Source = fsm.FromOperator, s.c.Operate.Replica, sourceOf(r, who)
		c.By, c.Reason = who, reason
		res, at, err := s.c.Operate.Propose(ctx, c)
		switch {
		case err != nil:
			refuse(w, http.StatusServiceUnavailable, "not agreed", err.Error())
			return 0, false
		case res.Code != fsm.OK:
			refuse(w, http.StatusConflict, "refused", res.Mess)
			return 0, false
		}
		index = at
	}
	return index, true
}

func routes(st *fsm.State) (names []string) {
	for _, n := range st.Nodes() {
		if n.Removed == 0 {
			names = append(names, string(n.Route))
		}
	}
	slices.Sort(names)
	return names
}

func paths(n *fsm.Node) (names []string) {
	for i := range n.VHosts {
		for _, c := range n.VHosts[i].Contexts {
			names = append(names, string(c.Path))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ThereAre lists the names that exist, for somebody who gave another one.
func ThereAre(none string, names []string) string {
	const most = 10
	switch {
	case len(names) == 0:
		return none
	case len(names) > most:
		return "known names: " + strings.Join(names[:most], ", ") + " and more"
	}
	return "known names: " + strings.Join(names, ", ")
}

func quote(s string) string { return strconv.Quote(s) }

// maxReason is what the log takes.
const maxReason = 1024

// listable says whether a reason can be shown in a list. If not, it has sent the 400.
func listable(w http.ResponseWriter, reason string) bool {
	switch {
	case len(reason) > maxReason:
		refuseField(w, http.StatusBadRequest, "bad request", fmt.Sprintf("the reason is %d bytes long; the limit is %d bytes", len(reason), maxReason), "reason")
	case strings.ContainsFunc(reason, unicode.IsControl):
		refuseField(w, http.StatusBadRequest, "bad request", "the reason must be one line without control characters", "reason")
	default:
		return true
	}
	return false
}
