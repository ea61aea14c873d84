package server

import (
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
)

// sharedNow answers GET /api/v1/settings. at is a moment, "" is now.
func (s *Server) sharedNow(at string) (admin.SharedKeys, error) {
	if at != "" {
		t, err := s.then("at", at)
		if err != nil {
			return admin.SharedKeys{}, err
		}
		return admin.SharedKeys{Index: t.Index, Keys: keysOf(t.state)}, nil
	}
	now := s.replica.State()
	out := admin.SharedKeys{Index: now.Index, Keys: s.shown.keys(now.State)}
	for _, m := range s.replica.Members() {
		differ := m.Report.Shared
		if m.Self {
			differ = s.sharedKeys()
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

// keysOf describes the shared keys of a state. It shows no secrets.
func keysOf(state *fsm.State) []admin.SharedKey {
	settings := state.Settings()
	hidden := settings.Redacted()
	shared := sharedOf(hidden)
	shared.Workers = byName(fixedWorkers(state, settings.DefaultBalancer))
	var list []admin.SharedKey
	for _, k := range shared.Keys() {
		list = append(list, admin.SharedKey{Key: k.Name, Value: k.Value, Default: k.Default, Takes: k.Takes, Words: k.Words, Meaning: k.Doc,
			List: k.List, Secrets: hidden != settings && k.Name == "shared.rules"}) // only rules can have some
	}
	return list
}

// shownKeys remembers the last answer of keysOf: people look at it once a second, and the text of thousands of rules
// takes long.
type shownKeys struct {
	sync.Mutex
	settings *fsm.Settings
	workers  string
	list     []admin.SharedKey
}

// keys returns a list that the caller may change.
func (k *shownKeys) keys(state *fsm.State) []admin.SharedKey {
	var workers strings.Builder
	for _, w := range byName(fixedWorkers(state, state.Settings().DefaultBalancer)) {
		workers.WriteString(w.String())
	}
	k.Lock()
	defer k.Unlock()
	if k.settings != state.Settings() || k.workers != workers.String() {
		k.settings, k.workers, k.list = state.Settings(), workers.String(), keysOf(state)
	}
	return slices.Clone(k.list)
}
