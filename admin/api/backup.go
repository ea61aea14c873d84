package api

// Restored is the response to POST /api/v1/restore. It lists the changes to the state.
type Restored struct {
	Index   uint64   `json:"index"`   // the log index of the change; 0 if nothing was changed
	Changes []string `json:"changes"` // one line for each difference: `+ app-3 …` (added), `~ app-1 …` (changed) or `- app-9` (removed)
	// Skipped lists the parts of the backup that [cannot be restored](backup.md#incomplete-restores),
	// each with the reason.
	Skipped     []string `json:"skipped"`
	Diff        string   `json:"diff"`        // the change of the shared settings, as a unified diff of YAML with secrets masked
	Unconfirmed []string `json:"unconfirmed"` // the replicas that are [not known to have applied](#unconfirmed-changes) the change
	// Impact lists the [applications](sites.md#naming-an-application) that the change makes unavailable.
	Impact []string `json:"impact,omitempty"`
}

// RestoreRequest is the request to restore a backup.
type RestoreRequest struct {
	DryRun bool   `query:"dry_run" json:"-"`
	Backup []byte `body:"application/octet-stream" json:"-" required:"true"` // the file from `quorate backup`
}
