package sharedsettings

import (
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// Describe describes the shared settings of a state, with secrets masked.
func Describe(state *fsm.State, d fsm.Disclosure) []api.SharedKey {
	settings := state.Settings()
	hidden := d.Settings(settings)
	shared := toApplicableConfig(hidden, state)
	masked := settings.ChangedKeys(hidden)
	var list []api.SharedKey
	for _, k := range shared.Keys() {
		list = append(list, api.SharedKey{Key: k.Name, Value: k.Value, Default: k.Default, Takes: k.Takes, Words: k.Words, Meaning: k.Doc,
			List: k.List, Secrets: slices.Contains(masked, k.Name)})
	}
	return list
}

// Descriptions caches the last results of Describe. The console requests it every second,
// and formatting thousands of rules is slow.
type Descriptions struct {
	sync.Mutex
	settings *fsm.Settings
	workers  string
	lists    map[fsm.Disclosure][]api.SharedKey
}

// Get returns a copy of the settings list for state, which the caller may modify.
func (k *Descriptions) Get(state *fsm.State, d fsm.Disclosure) []api.SharedKey {
	var workers strings.Builder
	for _, w := range SortedWorkers(StaticWorkers(state, state.Settings().DefaultBalancer)) {
		workers.WriteString(w.String())
	}
	k.Lock()
	defer k.Unlock()
	if k.settings != state.Settings() || k.workers != workers.String() {
		k.settings = state.Settings()
		k.workers = workers.String()
		k.lists = map[fsm.Disclosure][]api.SharedKey{}
	}
	if k.lists[d] == nil {
		k.lists[d] = Describe(state, d)
	}
	return slices.Clone(k.lists[d])
}
