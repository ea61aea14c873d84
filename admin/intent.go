package admin

import (
	"cmp"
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
	"github.com/quorate/quorate/internal/base/drainclient"
	"github.com/quorate/quorate/internal/base/syncutil"
)

// Operations holds the callbacks that carry out operator changes. All are required and must be safe
// for concurrent use. Settle and Restore return an InvalidRequestError if the request is invalid.
type Operations struct {
	Replica string // name of this replica
	// Read returns the latest state. Without a quorum it returns the local state and an upper bound
	// on its age.
	Read func(ctx context.Context) (*fsm.State, time.Duration, error)
	// Propose appends a command to the Raft log and returns once this replica has applied it.
	Propose func(ctx context.Context, c fsm.Command) (fsm.Result, uint64, error)
	// Drained reports the drain progress of a worker or of one of its contexts.
	Drained func(ctx context.Context, r fsm.JVMRoute, p fsm.Path) Drain
	// Unconfirmed lists the replicas that are not known to have applied the entry at index. It may
	// wait briefly for them.
	Unconfirmed func(ctx context.Context, index uint64) []string
	// Settle merges the shared section of a configuration text into the current settings (the now
	// argument). It returns the new settings and the list of changes.
	Settle func(text []byte, now *fsm.Settings) (*fsm.Settings, []SettingChange, error)
	// Unmet lists what the rules require but this replica does not provide, such as a listener
	// port.
	Unmet func(*fsm.Settings) []string
	// Doubts returns warnings about probably unintended effects of the settings after the commands
	// have been applied.
	Doubts func(*fsm.State, []fsm.Command) []string
	// Backup returns a function that writes the latest state. Without a quorum it writes the local
	// state, and age is an upper bound on that state's age.
	Backup func(ctx context.Context) (write func(io.Writer) error, age time.Duration, err error)
	// Restore replaces the state with a backup. If dry is set, it only reports what would change.
	Restore func(ctx context.Context, backup io.Reader, by, source string, dry bool) (Restored, error)
	Fixed   Fixed // callbacks that manage static workers
}

// Drain is the response to POST /api/v1/workers/{route}/{drain|hold|release} and GET
// /api/v1/workers/{route}/drain. It reports the remaining traffic to the worker or context, summed
// over all replicas.
type Drain struct {
	Route    string   `json:"route"`
	Context  string   `json:"context"`
	Hold     *Hold    `json:"hold"`
	InFlight int      `json:"in_flight"`
	Idle     float64  `json:"idle"`   // seconds since the last request completed
	Silent   []string `json:"silent"` // unresponsive replicas, whose traffic is unknown
	// Unconfirmed lists the replicas that are not known to have applied the drain, hold or release,
	// because they are unresponsive or lagging. They may still route as before.
	Unconfirmed []string `json:"unconfirmed"`
	// Unserved is set in a dry run. It lists the applications that the change would leave without a
	// worker for new sessions.
	Unserved []string `json:"unserved,omitempty"`
	// Sessions is nil if none of the applications has a session_timeout.
	Sessions *DrainSessions `json:"sessions,omitempty"`
	// Clients lists the clients that delay the drain the longest. The view role does not get them.
	Clients []DrainClient `json:"clients,omitempty"`
}

// DrainClient is a client that has recently sent a request to a draining worker, or has streams open to it.
type DrainClient = drainclient.Client

// visibleTo returns d without the clients if the caller may not read their addresses.
func (d Drain) visibleTo(c caller) Drain {
	if roleRank[c.role] < roleRank[roleDrain] {
		d.Clients = nil
	}
	return d
}

// ActiveClients returns the clients that have been idle for less than the given time.
func (d Drain) ActiveClients(idle time.Duration) []DrainClient {
	return slices.DeleteFunc(slices.Clone(d.Clients), func(c DrainClient) bool { return c.Streams == 0 && c.Idle >= idle.Seconds() })
}

// commandTimeout limits the time for an operator command, including reading the state. It equals
// the timeout for MCMP messages.
const commandTimeout = 5 * time.Second

// intents maps the actions in the URL to their operations.
var intents = map[string]fsm.Op{"drain": fsm.OpDrain, "hold": fsm.OpHold, "release": fsm.OpRelease}

// changeRequest is the request body of a drain, hold or release. Durations are in seconds.
type changeRequest struct {
	Context string  `json:"context"`
	Alias   string  `json:"alias"`
	Reason  string  `json:"reason"`
	Page    string  `json:"page"`    // maintenance page; valid only when changing an application on all workers
	Timeout float64 `json:"timeout"` // drain only: how long to wait for the drain to finish
	Idle    float64 `json:"idle"`    // drain only: required time without requests; default Drain.DefaultIdle

	Keep       int      `json:"keep"`        // drain and hold: the number of available workers that each application must keep
	Without    []string `json:"without"`     // workers that are about to be drained too, and so do not count as available
	WorkerOnly bool     `json:"worker_only"` // release: keep the drains and holds of the worker's contexts
}

// maxWait is the longest timeout or idle time of a drain, in seconds. It is far from overflowing a time.Duration.
const maxWait = 1_000_000_000

// maxKeep is the largest value of keep. It exceeds any number of workers.
const maxKeep = 1_000_000

// validate returns an InvalidRequestError for values that would otherwise be ignored, resulting in
// a different change than intended.
func (q *changeRequest) validate() error {
	switch {
	case q.Alias != "" && q.Context == "":
		return InvalidRequestError{Field: "context", Err: errors.New("alias requires a context")}
	case q.Keep < 0 || q.Keep > maxKeep:
		return invalidField("keep", "keep is %d: must be 0 to %d", q.Keep, maxKeep)
	case q.Timeout < 0 || q.Timeout > maxWait:
		return InvalidRequestError{Field: "timeout", Err: fmt.Errorf("timeout is %v: must be 0 to %d seconds", q.Timeout, maxWait)}
	case q.Idle < 0 || q.Idle > maxWait:
		return InvalidRequestError{Field: "idle", Err: fmt.Errorf("idle is %v: must be 0 to %d seconds", q.Idle, maxWait)}
	}
	return nil
}

// handleIntent serves POST /api/v1/workers/{route}/{drain|hold|release} and the corresponding
// routes under /api/v1/contexts.
func (s *Server) handleIntent(w http.ResponseWriter, r *http.Request) {
	op, ok := intents[r.PathValue("intent")]
	if !ok {
		writeError(w, http.StatusNotFound, "not found", "unknown worker action: must be drain, hold or release")
		return
	}
	dry, who := isDryRun(r), callerOf(r).name
	var q changeRequest
	if !decodeBody(w, r, &q) || !checkReason(w, q.Reason) {
		return
	}
	if err := q.validate(); err != nil {
		writeBadRequest(w, err)
		return
	}
	ctx, st, ok := s.beginCommand(w, r, commandTimeout)
	if !ok {
		return
	}
	route := resolveRoute(st, r.PathValue("route"))
	if !s.checkTarget(w, st, route, op, &q) {
		return
	}
	if q.Keep > 0 && (route == "" || op == fsm.OpRelease) {
		writeBadRequest(w, invalidField("keep", "keep applies only to the drain or hold of a worker"))
		return
	}
	commands := s.intentCommands(st, route, op, &q)
	if dry {
		s.previewIntent(ctx, w, r, st, commands[0], &q)
		return
	}
	if _, ok := s.proposeAll(ctx, w, r, who, q.Reason, commands); !ok {
		return
	}
	if op == fsm.OpDrain && q.Timeout > 0 {
		// The wait can outlast the server's read timeout.
		http.NewResponseController(w).SetReadDeadline(time.Time{})
		s.awaitDrained(r.Context(), route, &q)
		if !s.stillAuthorized(w, r, roleDrain) {
			return
		}
	}
	writeJSON(w, http.StatusOK, s.cfg.Operate.Drained(r.Context(), route, fsm.Path(q.Context)))
}

// intentCommands returns the commands for a drain, hold or release.
func (s *Server) intentCommands(st *fsm.State, route fsm.JVMRoute, op fsm.Op, q *changeRequest) []fsm.Command {
	if i := st.Intent(route); i != nil && q.Reason == "" && q.Context == "" && op != fsm.OpRelease {
		// Keep the reason when a drain is repeated or followed by a hold.
		q.Reason = i.Hold.Reason
	}
	c := fsm.Command{Op: op, Route: route, Alias: q.Alias, Context: fsm.Path(q.Context), Load: q.Keep}
	switch {
	case route == "":
		c = appCommand(st, op, q)
	case q.Keep > 0:
		c.Gone = s.cfg.Failed(&c)
		for _, name := range q.Without {
			c.Gone = append(c.Gone, resolveRoute(st, name))
		}
		// A command whose Gone has its own worker would count as part of a restore.
		c.Gone = slices.DeleteFunc(c.Gone, func(r fsm.JVMRoute) bool { return r == route || st.Node(r) == nil })
	case q.Context == "" && !q.WorkerOnly:
		return workerCommands(st, route, op)
	}
	return []fsm.Command{c}
}

// previewIntent responds to the dry run of a drain, hold or release.
func (s *Server) previewIntent(ctx context.Context, w http.ResponseWriter, r *http.Request, st *fsm.State, c fsm.Command, q *changeRequest) {
	if q.Keep > 0 {
		c.Origin = fsm.FromOperator
		_, result := fsm.Preview(st, c)
		if why := cmp.Or(st.NotYet(&c), result.Mess); why != "" {
			writeError(w, http.StatusConflict, "refused", why)
			return
		}
	}
	now := s.cfg.Operate.Drained(ctx, c.Route, c.Context).visibleTo(callerOf(r))
	if c.Op != fsm.OpRelease {
		now.Unserved = s.unservedWithout(string(c.Route), q.Context, q.Alias, q.Without...)
	}
	writeJSON(w, http.StatusOK, now)
}

// awaitDrained blocks until the worker is drained or q.Timeout expires.
func (s *Server) awaitDrained(ctx context.Context, r fsm.JVMRoute, q *changeRequest) {
	ctx, cancel := context.WithTimeout(ctx, secondsToDuration(q.Timeout))
	defer cancel()
	for range syncutil.Every(ctx, time.Second) {
		now := s.cfg.Operate.Drained(ctx, r, fsm.Path(q.Context))
		if now.Over(cmp.Or(secondsToDuration(q.Idle), now.DefaultIdle())) {
			return
		}
	}
}

// DrainedAfter is the default time without requests after which a draining worker is considered
// drained, for applications without a session_timeout.
const DrainedAfter = time.Minute

// Over reports whether the drain is complete: no request is in flight, and none has been for at
// least the given idle time.
func (d Drain) Over(idle time.Duration) bool {
	return d.InFlight == 0 && secondsToDuration(d.Idle) >= idle
}

func secondsToDuration(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// resolveRoute maps a worker name as it appears in JSON to the actual route. Workers registered by
// the first release can have names that are not valid UTF-8, and JSON shows each invalid byte as
// U+FFFD.
func resolveRoute(st *fsm.State, name string) fsm.JVMRoute {
	if strings.ContainsRune(name, utf8.RuneError) && st.Node(fsm.JVMRoute(name)) == nil {
		for _, n := range st.Nodes() {
			if string([]rune(n.Route)) == name {
				return n.Route
			}
		}
	}
	return fsm.JVMRoute(name)
}

// checkTarget reports whether the worker and context of a change exist. If not, it writes the error
// response.
func (s *Server) checkTarget(w http.ResponseWriter, st *fsm.State, r fsm.JVMRoute, op fsm.Op, q *changeRequest) bool {
	if r == "" {
		return checkAppChange(w, st, q)
	}
	if q.Page != "" {
		writeFieldError(w, http.StatusBadRequest, "bad request", "a maintenance page can be set only when an application is drained or put on hold on all workers", "page")
		return false
	}
	n := st.Node(r)
	if n == nil || n.Removed != 0 {
		if op == fsm.OpRelease && st.Intent(r) != nil {
			return true // a hold outlives its worker and can still be released
		}
		writeFieldError(w, http.StatusNotFound, "not found", "no worker "+quote(string(r))+"; "+ThereAre("no workers are registered", workerNames(st)), "route")
		return false
	}
	if q.Context != "" && op != fsm.OpRelease && n.Context(q.Alias, fsm.Path(q.Context)) == nil {
		writeFieldError(w, http.StatusNotFound, "not found", string(r)+" has no context "+quote(q.Context)+"; "+ThereAre("the worker has no applications", contextPaths(n)), "context")
		return false
	}
	return true
}

// handleDrainStatus serves GET /api/v1/workers/{route}/drain and GET /api/v1/contexts/drain.
func (s *Server) handleDrainStatus(w http.ResponseWriter, r *http.Request) {
	q := changeRequest{Context: r.URL.Query().Get("context")}
	ctx, st, ok := s.beginCommand(w, r, commandTimeout)
	if !ok {
		return
	}
	if route := resolveRoute(st, r.PathValue("route")); s.checkTarget(w, st, route, fsm.OpDrain, &q) {
		writeJSON(w, http.StatusOK, s.cfg.Operate.Drained(ctx, route, fsm.Path(q.Context)).visibleTo(callerOf(r)))
	}
}

// Dropped is the response to DELETE /api/v1/workers/{route}.
type Dropped struct {
	Index       uint64   `json:"index"`
	Route       string   `json:"route"`
	Unconfirmed []string `json:"unconfirmed"` // replicas not known to have applied the removal
	// Unserved is set in a dry run; see Drain.Unserved.
	Unserved []string `json:"unserved,omitempty"`
}

// readReason decodes a request body whose only field is the reason for a change.
func readReason(w http.ResponseWriter, r *http.Request) (reason string, ok bool) {
	var q struct {
		Reason string `json:"reason"`
	}
	ok = decodeBody(w, r, &q) && checkReason(w, q.Reason)
	return q.Reason, ok
}

// handleRemoveWorker serves DELETE /api/v1/workers/{route}. A worker that is still running
// re-registers automatically.
func (s *Server) handleRemoveWorker(w http.ResponseWriter, r *http.Request) {
	dry, who := isDryRun(r), callerOf(r).name
	reason, ok := readReason(w, r)
	if !ok {
		return
	}
	ctx, st, ok := s.beginCommand(w, r, commandTimeout)
	if !ok {
		return
	}
	route := resolveRoute(st, r.PathValue("route"))
	if !s.checkTarget(w, st, route, fsm.OpDrop, &changeRequest{}) {
		return
	}
	if dry {
		writeJSON(w, http.StatusOK, Dropped{Route: string(route), Unconfirmed: []string{}, Unserved: s.unservedWithout(string(route), "", "")})
		return
	}
	if index, ok := s.proposeAll(ctx, w, r, who, reason, []fsm.Command{{Op: fsm.OpDrop, Route: route}}); ok {
		writeJSON(w, http.StatusOK, Dropped{Index: index, Route: string(route), Unconfirmed: s.cfg.Operate.Unconfirmed(r.Context(), index)})
	}
}

// beginCommand reads the latest state. It also returns the context for the remaining steps of the
// command, which ends after the timeout or with the request. On failure it writes the error response.
func (s *Server) beginCommand(w http.ResponseWriter, r *http.Request, timeout time.Duration) (context.Context, *fsm.State, bool) {
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	context.AfterFunc(ctx, cancel)
	st, _, err := s.cfg.Operate.Read(ctx)
	if err != nil {
		writeError(w, http.StatusServiceUnavailable, "not available", err.Error())
	}
	return ctx, st, err == nil
}

// proposeAll appends an operator's commands to the Raft log in order and returns the index of the
// last one. If a command fails, it writes the error response and returns false.
func (s *Server) proposeAll(ctx context.Context, w http.ResponseWriter, r *http.Request, who, reason string, commands []fsm.Command) (index uint64, ok bool) {
	for _, c := range commands {
		c.Origin, c.Replica, c.Source = fsm.FromOperator, s.cfg.Operate.Replica, changeSource(r, who)
		c.By, c.Reason = who, reason
		res, at, err := s.cfg.Operate.Propose(ctx, c)
		switch {
		case err != nil:
			writeError(w, http.StatusServiceUnavailable, "not agreed", err.Error())
			return 0, false
		case res.Code != fsm.OK:
			writeError(w, http.StatusConflict, "refused", res.Mess)
			return 0, false
		}
		index = at
	}
	return index, true
}

func workerNames(st *fsm.State) (names []string) {
	for _, n := range st.Nodes() {
		if n.Removed == 0 {
			names = append(names, string(n.Route))
		}
	}
	slices.Sort(names)
	return names
}

func contextPaths(n *fsm.Node) (names []string) {
	for i := range n.VHosts {
		for _, c := range n.VHosts[i].Contexts {
			names = append(names, string(c.Path))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ThereAre formats the known names for a "not found" error message. If there are no names, it
// returns its first argument.
func ThereAre(none string, names []string) string {
	const limit = 10
	switch {
	case len(names) == 0:
		return none
	case len(names) > limit:
		return "known names: " + strings.Join(names[:limit], ", ") + " and more"
	}
	return "known names: " + strings.Join(names, ", ")
}

func quote(s string) string { return strconv.Quote(s) }

// maxReason is the longest reason, in bytes, that the Raft log accepts.
const maxReason = 1024

// checkReason reports whether reason is a single line within the length limit. If not, it writes a
// 400 response.
func checkReason(w http.ResponseWriter, reason string) bool {
	switch {
	case len(reason) > maxReason:
		writeFieldError(w, http.StatusBadRequest, "bad request", fmt.Sprintf("the reason is %d bytes long; the limit is %d bytes", len(reason), maxReason), "reason")
	case strings.ContainsFunc(reason, unicode.IsControl):
		writeFieldError(w, http.StatusBadRequest, "bad request", "the reason must be one line without control characters", "reason")
	default:
		return true
	}
	return false
}
