package console

import (
	"errors"
	"strconv"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// settingsUndo is the dialog that reverts a change of the shared settings. A revert restores all of
// them, so it is offered only for the latest change.
type settingsUndo struct {
	Index  uint64             // the log index of the change
	Latest *api.SettingsEntry // nil if the history has no change
	Done   bool               // the change has just been undone
}

func (c *Console) loadSettingsUndo(q *request) (any, error) {
	v := q.URL.Query()
	index, err := strconv.ParseUint(v.Get("index"), 10, 64)
	if err != nil || index == 0 {
		return nil, api.InvalidRequestError{Field: "index", Err: errors.New("index: must be the log index of a change; select Undo on the Settings page")}
	}
	return &settingsUndo{Index: index, Latest: c.latestSettingsChange(), Done: v.Has("done")}, nil
}

// IsLatest reports whether the settings have not changed again.
func (u *settingsUndo) IsLatest() bool { return u.Latest != nil && u.Latest.Index == u.Index }

// Before returns the index of the state to restore.
func (u *settingsUndo) Before() uint64 { return u.Index - 1 }

// latestSettingsChange returns the latest change in the history, or nil. The first entry of a
// complete history is the formation of the cluster, which is no change.
func (c *Console) latestSettingsChange() *api.SettingsEntry {
	past := c.SettingsHistory(1, false, fsm.NoValues)
	if past.Complete || len(past.Changes) == 0 {
		return nil
	}
	return &past.Changes[0]
}
