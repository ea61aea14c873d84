package admin

import (
	"github.com/quorate/quorate/internal/base/endpoint"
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

func (s *Server) getSettings(_ *call, q *AtRequest) (SharedKeys, error) {
	if s.cfg.Settings == nil {
		return SharedKeys{}, endpoint.Errorf(endpoint.NotFound, "this server has no shared settings")
	}
	keys, err := s.cfg.Settings(q.At)
	return keys, historyError(err)
}
