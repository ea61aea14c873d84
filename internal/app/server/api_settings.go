package server

import (
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
)

// handleSettings implements GET /api/v1/settings. The argument is a log index or a time; empty
// means now.
func (s *Server) handleSettings(at string) (admin.SharedKeys, error) {
	if at != "" {
		t, err := s.stateAt("at", at)
		if err != nil {
			return admin.SharedKeys{}, err
		}
		return admin.SharedKeys{Index: t.Index, Keys: describeSettings(t.State)}, nil
	}
	now := s.replica.State()
	out := admin.SharedKeys{Index: now.Index, Keys: s.settingsCache.get(now.State)}
	for _, m := range s.replica.Members() {
		differ := m.Report.Shared
		if m.Self {
			differ = s.sharedKeyDrift()
		}
		for i := range out.Keys {
			if what, ok := differ[out.Keys[i].Key]; ok {
				if out.Keys[i].Files == nil {
					out.Keys[i].Files = map[string]string{}
				}
				out.Keys[i].Files[m.Name] = what
			}
		}
	}
	return out, nil
}

// describeSettings describes the shared settings of a state, with secrets masked.
func describeSettings(state *fsm.State) []admin.SharedKey {
	settings := state.Settings()
	hidden := settings.Redacted()
	shared := sharedWithWorkers(hidden, state)
	masked := settings.ChangedKeys(hidden)
	var list []admin.SharedKey
	for _, k := range shared.Keys() {
		list = append(list, admin.SharedKey{Key: k.Name, Value: k.Value, Default: k.Default, Takes: k.Takes, Words: k.Words, Meaning: k.Doc,
			List: k.List, Secrets: slices.Contains(masked, k.Name)})
	}
	return list
}

// settingsCache caches the last result of describeSettings. The console requests it every second,
// and formatting thousands of rules is slow.
type settingsCache struct {
	sync.Mutex
	settings *fsm.Settings
	workers  string
	list     []admin.SharedKey
}

// get returns a copy of the settings list for state, which the caller may modify.
func (k *settingsCache) get(state *fsm.State) []admin.SharedKey {
	var workers strings.Builder
	for _, w := range sortedWorkers(staticWorkers(state, state.Settings().DefaultBalancer)) {
		workers.WriteString(w.String())
	}
	k.Lock()
	defer k.Unlock()
	if k.settings != state.Settings() || k.workers != workers.String() {
		k.settings, k.workers, k.list = state.Settings(), workers.String(), describeSettings(state)
	}
	return slices.Clone(k.list)
}
