package admin

// Settings is the response to POST /api/v1/settings. It lists the shared settings that change.
// Index is the log index of the change, or 0 if nothing was changed.
type Settings struct {
	Index   uint64          `json:"index"`   // the log index of the change
	Changes []SettingChange `json:"changes"` // the settings that differ
	Diff    string          `json:"diff"`    // the complete change, as a unified diff of YAML with secrets masked
	// BaseIndex is the log index of the state that the change builds on. Pass that of a dry run as
	// `if_index`.
	BaseIndex uint64 `json:"base_index"`
	// Unmet lists what the changed rules need but this replica lacks, such as a listener on a port
	// that a rule matches, or a file that it cannot use.
	Unmet []string `json:"unmet"`
	// Doubts lists effects of the settings that are probably unintended, for example an application
	// that is blocked under one host name but still reachable under another, or an item of
	// `shared.applications` that matches no worker.
	Doubts      []string `json:"doubts"`
	Unconfirmed []string `json:"unconfirmed"` // the replicas that are [not known to have applied](#unconfirmed-changes) the change
	// Impact lists the [applications](sites.md#naming-an-application) that the change makes unavailable.
	Impact []string `json:"impact,omitempty"`
	// NeedsForce is set in a dry run if the change [is refused](sites.md#changes-that-are-refused) without
	// `force`. The reasons are in `doubts`.
	NeedsForce bool `json:"needs_force,omitempty"`
	// Warnings lists what `quorate config check` finds in the body alone: probable mistakes in `shared`, and
	// invalid keys and values in the other sections, which are not applied.
	Warnings []string `json:"warnings,omitempty"`
}

// SettingChange is a setting with its old and new values, formatted as in the configuration file.
type SettingChange struct {
	Key  string `json:"key"`  // the name of the setting
	From string `json:"from"` // the old value, with `*` in place of secrets such as URL passwords
	To   string `json:"to"`   // the new value, masked in the same way
}

// SharedKeys is the response to GET /api/v1/settings. It lists the cluster's values for the shared
// section.
type SharedKeys struct {
	Index uint64      `json:"index"` // the log index of the state
	Keys  []SharedKey `json:"keys"`  // all shared settings
}

// SharedKey describes one shared setting. Each secret in its value is replaced with an asterisk.
type SharedKey struct {
	Key     string   `json:"key"`               // the name, such as `shared.no_context_status`
	Value   string   `json:"value"`             // the value, as in the configuration file
	Default string   `json:"default"`           // the default value
	Takes   string   `json:"takes"`             // a description of the valid values
	Words   []string `json:"words,omitempty"`   // all valid values, if the setting has a fixed set
	Meaning string   `json:"meaning"`           // a description of the setting
	List    bool     `json:"list,omitempty"`    // the value has one item on each line
	Secrets bool     `json:"secrets,omitempty"` // the value has `*` in place of secrets, so it cannot be sent back
	// Files maps the name of each replica whose configuration file has a different value to a
	// description of the difference.
	Files map[string]string `json:"files,omitempty"`
}

func (s *Server) getSettings(c *call, q *AtRequest) (SharedKeys, error) {
	keys, err := s.cfg.Settings(q.At, c.disclosure())
	return keys, historyError(err)
}
