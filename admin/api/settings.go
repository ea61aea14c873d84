package api

import "time"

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

	// UnchangedSince is the earliest log index at which this replica knows the setting to have had its current
	// secrets. It is set only with Secrets, for the console.
	UnchangedSince uint64 `json:"-"`
}

// SettingsHistory is the response to GET /api/v1/settings/history.
type SettingsHistory struct {
	Changes  []SettingsEntry `json:"changes"`  // the changes, newest first
	Complete bool            `json:"complete"` // false if there may be earlier changes
	// Start is where this replica's history starts. It is present only if the list is incomplete for
	// another reason than `limit`, and the history does not reach back to the formation of the cluster.
	Start *Moment `json:"start,omitempty"`
}

// SettingsEntry is a log entry that changed the shared settings.
type SettingsEntry struct {
	Index   uint64    `json:"index"`          // the log index of the change
	Time    time.Time `json:"time"`           // when it was made
	Source  string    `json:"source"`         // the sender, as in an event
	Reason  string    `json:"reason"`         // the reason that the operator gave
	Summary string    `json:"summary"`        // what changed, for people
	Diff    string    `json:"diff,omitempty"` // the change as a unified diff of YAML; only with `diff=true`
}

// SettingsHistoryRequest selects the changes that GET /api/v1/settings/history lists.
type SettingsHistoryRequest struct {
	Limit int  `query:"limit" json:"-" min:"1" max:"1000"` // the maximum number of changes; the default is 20
	Diff  bool `query:"diff" json:"-"`                     // includes each change as a diff
}

// SettingsRequest is the request to change the shared settings.
type SettingsRequest struct {
	DryRun bool   `query:"dry_run" json:"-"`
	Reason string `query:"reason" json:"-"`
	Prune  bool   `query:"prune" json:"-"` // resets the settings that the body omits
	Force  bool   `query:"force" json:"-"` // applies a change even if its dry run has `needs_force`
	// IfIndex is the `base_index` of a dry run. If the settings have changed since, the response is 409 with
	// their diff.
	IfIndex *string `query:"if_index" json:"-"`
	// RevertTo applies the settings at this point in time, instead of a body. It requires the `admin` role, even in a dry run.
	RevertTo *string `query:"revert_to" json:"-"`
	// KeepSecrets restores the secrets in each line of the body that is an unchanged list item from
	// `GET /api/v1/settings`. It requires `if_index` and the `admin` role.
	KeepSecrets bool `query:"keep_secrets" json:"-"`

	// Configuration has the settings to change in its `shared` section. All others keep their values.
	Configuration []byte `body:"application/yaml,application/json" json:"-"`
}

func (q *SettingsRequest) Validate() error {
	if q.IfIndex != nil && *q.IfIndex == "" {
		return InvalidField("if_index", "if_index is empty: must be the index from a dry run")
	}
	if q.RevertTo != nil && (*q.RevertTo == "" || len(q.Configuration) > 0) {
		return InvalidField("revert_to", "revert_to requires an index or a time, and no body")
	}
	if q.KeepSecrets && q.IfIndex == nil {
		return InvalidField("keep_secrets", "keep_secrets requires if_index: pass the index from GET /api/v1/settings")
	}
	return checkReason(q.Reason)
}
