package observation

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// maxOverridesPerWorker limits the applications for which a worker's overrides are recorded.
const maxOverridesPerWorker = 20

// Overrides tracks the workers' messages that a replica has applied without a quorum. The zero value is ready to
// use, and it is safe for concurrent use.
type Overrides struct {
	mu       sync.Mutex
	byWorker map[fsm.JVMRoute][]api.Event
}

// Add records a message. It replaces an earlier one about the same application.
func (o *Overrides) Add(c fsm.Command) {
	e := api.Event{Op: Override, Route: string(c.Route), Code: c.Op.String(), Detail: c.Op.String() + " applies only on this replica"}
	switch {
	case c.Op == fsm.OpStatus && c.Load > 0: // routine
		return
	case c.Op == fsm.OpStatus:
		e.Detail = fmt.Sprintf("load factor %d applies only on this replica", c.Load)
	case c.Op == fsm.OpExpire:
		e.Detail = "kept by this replica, although the cluster has expired it"
	case c.Op != fsm.OpConfig && len(c.Contexts) > 0:
		e.Context = string(c.Contexts[0])
	}
	if c.Reason != "" {
		e.Detail += ", because " + c.Reason
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	list := slices.DeleteFunc(o.byWorker[c.Route], func(old api.Event) bool { return supersedes(e, old) })
	if len(list) < maxOverridesPerWorker {
		list = append(list, e)
	}
	if o.byWorker == nil {
		o.byWorker = map[fsm.JVMRoute][]api.Event{}
	}
	o.byWorker[c.Route] = list
}

// End forgets the messages of a worker, because the replica follows the committed state again.
func (o *Overrides) End(worker fsm.JVMRoute) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.byWorker, worker)
}

// Conditions returns an observation that would begin each override.
func (o *Overrides) Conditions() (list []api.Event) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, worker := range slices.Sorted(maps.Keys(o.byWorker)) {
		list = append(list, o.byWorker[worker]...)
	}
	return list
}

// supersedes reports whether the override e outdates an earlier one of the same worker. An -APP message without
// a context applies to all applications that have no later one.
func supersedes(e, old api.Event) bool {
	ofWorker := []string{fsm.OpConfig.String(), fsm.OpStatus.String(), fsm.OpExpire.String()}
	if slices.Contains(ofWorker, e.Code) || slices.Contains(ofWorker, old.Code) {
		return e.Code == old.Code
	}
	hasReturned := old.Context == "" && old.Code == fsm.OpRemove.String() && e.Code == fsm.OpEnable.String()
	return e.Context == "" || e.Context == old.Context || hasReturned
}
