package sharedsettings

import (
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

// Recent remembers the last versions of the settings with their secrets, which the history lacks.
type Recent struct {
	mu       sync.Mutex
	versions []settingsVersion // oldest first; the settings had the first one already before its index
	current  *fsm.Settings     // those of the last version
	noted    uint64            // index of the last state that Note has seen

	started uint64            // index of the first state after the last jump in the log
	changed map[string]uint64 // index of the last change since then, by key
}

// A settingsVersion holds settings as a log entry, because decoded rules take about 20 times the memory.
type settingsVersion struct {
	index uint64
	entry []byte
}

func newSettingsVersion(a raftnode.Applied) settingsVersion {
	command := fsm.Command{Op: fsm.OpSettings, Settings: a.State.Settings()}
	entry, _ := fsm.EncodeEntry(fsm.Entry{Schema: fsm.SchemaVersion, Commands: []fsm.Command{command}}) // they came from an entry
	return settingsVersion{a.Index, entry}
}

// settings returns the settings, or nil if they are not known.
func (v settingsVersion) settings() *fsm.Settings {
	e, err := fsm.DecodeEntry(v.entry)
	if err != nil {
		return nil
	}
	return e.Commands[0].Settings
}

const maxRecentSettings = 10

// Note records the settings after an entry or, with reset, after a jump in the log.
func (r *Recent) Note(a raftnode.Applied, reset bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.noted = a.Index
	if n := len(r.versions); reset || n == 0 {
		r.versions = []settingsVersion{newSettingsVersion(a)}
		r.started = a.Index
		r.changed = map[string]uint64{}
	} else if r.current != a.State.Settings() {
		r.versions = append(slices.Clone(r.versions[max(0, n+1-maxRecentSettings):]), newSettingsVersion(a))
		for _, key := range r.current.ChangedKeys(a.State.Settings()) {
			r.changed[key] = a.Index
		}
	}
	r.current = a.State.Settings()
}

// UnchangedSince returns the earliest index at which a setting is known to have had the value that it has in now,
// including its secrets.
func (r *Recent) UnchangedSince(key string, now raftnode.Applied) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current == nil || slices.Contains(r.current.ChangedKeys(now.State.Settings()), key) {
		return now.Index
	}
	return max(r.started, r.changed[key])
}

// At returns the settings at an index, or nil if they are not known.
func (r *Recent) At(index uint64) *fsm.Settings {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, v := range slices.Backward(r.versions) {
		if v.index <= index && index <= r.noted {
			return v.settings()
		}
	}
	return nil
}

// Oldest returns the oldest known settings, and the first index at which they are known.
func (r *Recent) Oldest() (*fsm.Settings, uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.versions) == 0 {
		return nil, 0
	}
	return r.versions[0].settings(), r.versions[0].index
}

// DescribeEntry describes the events of an entry, which are newest first. The summary is empty if none
// concerns the shared settings. mayBeStatic means that they do only if the workers in them are static.
func DescribeEntry(events []api.Event) (entry api.SettingsEntry, mayBeStatic bool) {
	var parts []string
	mayBeStatic = true
	for _, e := range slices.Backward(events) {
		kind, _, _ := strings.Cut(e.Source, ":")
		switch byOperator := kind == "cli" || kind == "console" || kind == "api" || kind == "manager"; {
		case e.Refused:
			continue
		case e.Op == fsm.EventForm:
			parts = append(parts, "cluster formed")
			mayBeStatic = false
		case e.Op == fsm.EventSettings:
			reasonSuffix := " (" + strconv.Quote(e.Reason) + ")"
			parts = append(parts, strings.TrimSuffix(e.Detail, reasonSuffix))
			mayBeStatic = false
		case e.Op == fsm.EventConfig && byOperator:
			parts = append(parts, "worker "+e.Route+" set")
		case e.Op == fsm.EventDrop && byOperator && !slices.Contains(parts, "worker "+e.Route+" set"):
			parts = append(parts, "worker "+e.Route+" removed")
		default:
			continue
		}
		if entry.Index == 0 {
			entry = api.SettingsEntry{Index: e.Index, Time: e.Time, Source: e.Source, Reason: e.Reason}
		}
	}
	entry.Summary = strings.Join(parts, ", ")
	return entry, mayBeStatic
}
