package admin

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
)

// Settings is the answer to POST /api/v1/settings: the shared keys that change. Index is that of
// the change, 0 if nothing was changed.
type Settings struct {
	Index   uint64          `json:"index"`
	Changes []SettingChange `json:"changes"`
	// Unmet says what new rules wait for and the replica that answers does not give, such as a port.
	Unmet []string `json:"unmet"`
	// Doubts says what the rules and the workers of the cluster, with the change, do that hardly anybody means.
	Doubts []string `json:"doubts"`
	// Unconfirmed names the replicas that have not applied the change, as far as is known. They do as before.
	Unconfirmed []string `json:"unconfirmed"`
}

// SettingChange is one key with its old and new value, as in the file.
type SettingChange struct {
	Key  string `json:"key"`
	From string `json:"from"`
	To   string `json:"to"`
}

// SharedKeys is the answer to GET /api/v1/settings: the keys of section `shared`, as the cluster has them.
type SharedKeys struct {
	Index uint64      `json:"index"`
	Keys  []SharedKey `json:"keys"`
}

// SharedKey is one of them. Its value has no secrets: a * stands for each.
type SharedKey struct {
	Key     string   `json:"key"`             // shared.no_context_status
	Value   string   `json:"value"`           // a list has one item a line, as in the file
	Default string   `json:"default"`         // "" if that is empty
	Takes   string   `json:"takes"`           // what it may be, for people
	Words   []string `json:"words,omitempty"` // the only values that it may have, if they are few
	Meaning string   `json:"meaning"`
	List    bool     `json:"list,omitempty"`
	Secrets bool     `json:"secrets,omitempty"` // it has some, so the value cannot be sent back
	// Files says which replicas have a file with another value, and what that has no effect on.
	Files map[string]string `json:"files,omitempty"`
}

// Restored is the answer to POST /api/v1/restore: what changes in the state.
type Restored struct {
	Index   uint64   `json:"index"`   // of the change; 0 if nothing was changed
	Changes []string `json:"changes"` // "+ app-3 …", "~ app-1 …", "- app-9"
	// Unconfirmed is that of Settings.
	Unconfirmed []string `json:"unconfirmed"`
}

// The whole state, or thousands of rules, may take longer than a worker's message.
const longBudget = 30 * time.Second

// sharedKeys answers GET /api/v1/settings?at=MOMENT.
func (s *Server) sharedKeys(w http.ResponseWriter, r *http.Request) {
	if s.c.Settings == nil {
		refuse(w, http.StatusNotFound, "not found", "this server has no shared settings")
		return
	}
	keys, err := s.c.Settings(r.URL.Query().Get("at"))
	if err != nil {
		failed(w, "history not readable", err)
		return
	}
	answer(w, http.StatusOK, keys)
}

// settings answers POST /api/v1/settings?dry_run=true&reason=WHY. The body is a configuration in YAML or
// JSON. Only the keys in its section shared are changed, all at once.
func (s *Server) settings(w http.ResponseWriter, r *http.Request) {
	dry, who := isDryRun(r), callerOf(r).name
	reason := r.URL.Query().Get("reason")
	if !listable(w, reason) {
		return
	}
	text, ok := readConfiguration(w, r)
	if !ok {
		return
	}
	// The command has all keys. A change by somebody else between reading and writing would be
	// undone.
	s.settling.Lock()
	defer s.settling.Unlock()
	ctx, cancel := context.WithTimeout(r.Context(), longBudget)
	defer cancel()
	st, ok := s.read(ctx, w)
	if !ok {
		return
	}
	// Only the admin role may know the secrets of rules. The dry run of another role is computed without them, because
	// "no change" would confirm a guess.
	redact := dry && callerOf(r).role != roleAdmin
	if redact {
		st = st.Redacted()
	}
	next, changes, err := s.c.Operate.Settle(text, st.Settings())
	if err != nil {
		failed(w, "not available", err)
		return
	}
	doubts := []string{}
	if redacted := next.Redacted(); redact && redacted != next {
		doubts = append(doubts, "the secrets in shared.rules were not compared: that requires the admin role")
		if sameRules(st.Settings(), redacted) {
			changes = slices.DeleteFunc(changes, changesRules)
		}
	}
	workers, more, err := s.c.Operate.Fixed.Arrange(text, st, next)
	if err != nil {
		failed(w, "not available", err)
		return
	}
	out := Settings{Changes: append(append([]SettingChange{}, changes...), more...), Unmet: []string{}, Doubts: doubts, Unconfirmed: []string{}}
	if slices.ContainsFunc(changes, changesRules) {
		out.Unmet = append(out.Unmet, s.c.Operate.Unmet(next)...)
	}
	if len(changes) > 0 {
		workers = append([]fsm.Command{{Op: fsm.OpSettings, Settings: next, Reason: reason}}, workers...)
	}
	if len(workers) > 0 || dry {
		out.Doubts = append(out.Doubts, s.c.Operate.Doubts(st, workers)...)
	}
	if len(workers) > 0 {
		if out.Index, err = s.c.Operate.Fixed.Together(ctx, st, workers, who, sourceOf(r, who), dry); err != nil {
			notMade(w, err)
			return
		}
	}
	if out.Index > 0 {
		out.Unconfirmed = s.c.Operate.Unconfirmed(r.Context(), out.Index)
	}
	answer(w, http.StatusOK, out)
}

func changesRules(c SettingChange) bool { return strings.HasPrefix(c.Key, "shared.rules") }

func sameRules(a, b *fsm.Settings) bool {
	return len((&fsm.Settings{Rules: a.Rules}).Differences(&fsm.Settings{Rules: b.Rules})) == 0
}

// backup answers GET /api/v1/backup with the state as a file. A header Age means that no majority
// has confirmed the state; its value is how many seconds old it may be.
func (s *Server) backup(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), budget)
	defer cancel()
	write, age, err := s.c.Operate.Backup(ctx)
	if err != nil {
		failed(w, "not available", err)
		return
	}
	if age > 0 {
		w.Header().Set("Age", strconv.Itoa(int(age.Seconds())))
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	if err := write(w); err != nil { // the client will see that the checksum is missing
		s.c.Log.InfoContext(ctx, "backup not sent", "error", err)
	}
}

// restore answers POST /api/v1/restore?dry_run=true. The body is a backup.
func (s *Server) restore(w http.ResponseWriter, r *http.Request) {
	who := callerOf(r).name
	ctx, cancel := context.WithTimeout(r.Context(), longBudget)
	defer cancel()
	out, err := s.c.Operate.Restore(ctx, r.Body, who, sourceOf(r, who), isDryRun(r))
	if err != nil {
		failed(w, "not available", err)
		return
	}
	out.Changes, out.Unconfirmed = append([]string{}, out.Changes...), []string{}
	if out.Index > 0 {
		out.Unconfirmed = s.c.Operate.Unconfirmed(r.Context(), out.Index)
	}
	answer(w, http.StatusOK, out)
}
