package sharedsettings

import (
	"reflect"
	"slices"
	"sync"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

// workerDrift compares shared.workers of this replica's configuration with the cluster's static
// workers. Every peer report needs the result, and comparing thousands of workers takes tens of
// milliseconds, so the result is cached until the configuration or the definition of a static
// worker changes.
type workerDrift struct {
	mu     sync.Mutex
	cfg    *config.Config
	state  *fsm.State
	static []*fsm.Node // the static workers in the cached state
	result []config.Difference
}

// differences returns how the workers of conf differ from those of state. The caller must not modify the result.
func (d *workerDrift) differences(conf *config.Config, state *fsm.State) []config.Difference {
	if !conf.Given("shared.workers") {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.cfg == conf && d.state == state {
		return d.result
	}
	balancer := state.Settings().DefaultBalancer
	static := slices.DeleteFunc(state.Nodes(), func(n *fsm.Node) bool { return n.Removed != 0 || !n.Config.Fixed })
	sameDefinition := func(a, b *fsm.Node) bool {
		return a == b || reflect.DeepEqual(StaticWorkersOf([]*fsm.Node{a}, balancer), StaticWorkersOf([]*fsm.Node{b}, balancer))
	}
	if d.cfg != conf || d.state.Settings().DefaultBalancer != balancer || !slices.EqualFunc(d.static, static, sameDefinition) {
		d.result = config.Differences(
			config.Shared{Workers: SortedWorkers(configuredWorkers(conf.Shared.Workers, balancer))},
			config.Shared{Workers: SortedWorkers(StaticWorkersOf(static, balancer))})
	}
	d.cfg = conf
	d.state = state
	d.static = static
	return d.result
}
