package admin

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"
)

// Settings is the response to POST /api/v1/settings. It lists the shared settings that change.
// Index is the log index of the change, or 0 if nothing was changed.
type Settings struct {
	Index   uint64          `json:"index"`
	Changes []SettingChange `json:"changes"`
	Diff    string          `json:"diff"` // the complete change, as a unified diff of YAML with secrets masked
	// BaseIndex is the index of the state that the change builds on. Pass that of a dry run as if_index.
	BaseIndex uint64 `json:"base_index"`
	// Unmet lists what the new rules require but the responding replica does not provide, such as a
	// listener port.
	Unmet []string `json:"unmet"`
	// Doubts lists probably unintended effects of the resulting settings on the cluster's workers.
	Doubts []string `json:"doubts"`
	// Unconfirmed lists the replicas that are not known to have applied the change and may still
	// use the old settings.
	Unconfirmed []string `json:"unconfirmed"`
}

// SettingChange is a setting with its old and new values, formatted as in the configuration file.
type SettingChange struct {
	Key  string `json:"key"`
	From string `json:"from"`
	To   string `json:"to"`
}

// SharedKeys is the response to GET /api/v1/settings. It lists the cluster's values for the shared
// section.
type SharedKeys struct {
	Index uint64      `json:"index"`
	Keys  []SharedKey `json:"keys"`
}

// SharedKey describes one shared setting. Each secret in its value is replaced with an asterisk.
type SharedKey struct {
	Key     string   `json:"key"`   // for example shared.no_context_status
	Value   string   `json:"value"` // lists have one item per line, as in the file
	Default string   `json:"default"`
	Takes   string   `json:"takes"`           // human-readable description of the valid values
	Words   []string `json:"words,omitempty"` // all valid values, if the setting is an enumeration
	Meaning string   `json:"meaning"`
	List    bool     `json:"list,omitempty"`
	Secrets bool     `json:"secrets,omitempty"` // Value has masked secrets and cannot be sent back
	// Files maps the name of each replica whose configuration file has a different value to a
	// description of the difference.
	Files map[string]string `json:"files,omitempty"`
}

// Restored is the response to POST /api/v1/restore. It lists the changes to the state.
type Restored struct {
	Index   uint64   `json:"index"`   // log index of the change; 0 if nothing was changed
	Changes []string `json:"changes"` // one line per change: "+ app-3 …" (added), "~ app-1 …" (changed), "- app-9" (removed)
	Skipped []string `json:"skipped"` // one line per part of the backup that cannot be restored, with the reason
	Diff    string   `json:"diff"`    // the change of the shared settings, as in Settings
	// Unconfirmed has the same meaning as in Settings.
	Unconfirmed []string `json:"unconfirmed"`
}

// longCommandTimeout replaces commandTimeout for restores and settings changes, which can involve
// the whole state or thousands of rules.
const longCommandTimeout = 30 * time.Second

// handleGetSettings serves GET /api/v1/settings.
func (s *Server) handleGetSettings(w http.ResponseWriter, r *http.Request) {
	if s.cfg.Settings == nil {
		writeError(w, http.StatusNotFound, "not found", "this server has no shared settings")
		return
	}
	keys, err := s.cfg.Settings(r.URL.Query().Get("at"))
	if err != nil {
		writeQueryError(w, "history not readable", err)
		return
	}
	writeJSON(w, http.StatusOK, keys)
}

// handleBackup serves GET /api/v1/backup. If no quorum has confirmed the state, the Age header
// gives an upper bound on its age in seconds.
func (s *Server) handleBackup(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), commandTimeout)
	defer cancel()
	write, age, err := s.cfg.Operate.Backup(ctx)
	if err != nil {
		writeQueryError(w, "not available", err)
		return
	}
	if age > 0 {
		w.Header().Set("Age", strconv.Itoa(int(age.Seconds())))
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	if err := write(w); err != nil { // the client detects the truncated backup by its missing checksum
		s.cfg.Log.InfoContext(ctx, "failed to send the backup", "error", err)
	}
}

// handleRestore serves POST /api/v1/restore. The request body is a backup.
func (s *Server) handleRestore(w http.ResponseWriter, r *http.Request) {
	who := callerOf(r).name
	ctx, cancel := context.WithTimeout(r.Context(), longCommandTimeout)
	defer cancel()
	out, err := s.cfg.Operate.Restore(ctx, r.Body, who, changeSource(r, who), isDryRun(r))
	if no, ok := errors.AsType[*Refused](err); ok {
		writeError(w, http.StatusConflict, "incomplete", no.Detail)
		return
	}
	if err != nil {
		writeQueryError(w, "not available", err)
		return
	}
	out.Changes, out.Skipped, out.Unconfirmed = append([]string{}, out.Changes...), append([]string{}, out.Skipped...), []string{}
	if out.Index > 0 {
		out.Unconfirmed = s.cfg.Operate.Unconfirmed(r.Context(), out.Index)
	}
	writeJSON(w, http.StatusOK, out)
}
