package roll

import (
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/worker/eligibility"
)

// A snapshot is the list of workers at one moment.
type snapshot struct {
	api.Workers
	byName map[string]*api.Worker
	homeOf func(*api.Worker) string // see Deployment.homeOf
}

func newSnapshot(list api.Workers) *snapshot {
	s := &snapshot{list, map[string]*api.Worker{}, func(w *api.Worker) string { return w.Balancer }}
	for i := range list.Workers {
		if w := &list.Workers[i]; !w.Provisional {
			s.byName[w.Route] = w
		}
	}
	return s
}

// separatesHosts reports whether the host of a request selects among the applications of w.
func (s *snapshot) separatesHosts(w *api.Worker) bool { return !s.AnyHost || w.HasSites }

// contextOf returns the context of a worker with a path and, unless that is "", an alias. The worker can be nil.
func contextOf(w *api.Worker, path, alias string) *api.Context {
	if w == nil {
		return nil
	}
	for i := range w.Contexts {
		if c := &w.Contexts[i]; c.Path == path && (alias == "" || slices.Contains(c.Aliases, alias)) {
			return c
		}
	}
	return nil
}

// fault returns why a context does not work, or "". Drains and holds do not count. Either argument can be nil.
func fault(w *api.Worker, c *api.Context) string {
	switch {
	case w == nil:
		return "the worker is not registered"
	case c == nil:
		return "it is not deployed"
	}
	why := c.Obstacles.WhyNot(eligibility.Obstacles.Works)
	if why != "" && c.Health != nil {
		why += ": " + c.Health.Reason
	}
	return why
}

// isAvailable reports whether a context, which can be nil, is available.
func isAvailable(w *api.Worker, c *api.Context) bool {
	return c != nil && c.Obstacles.IsAvailable()
}

// accepts reports whether a context is available, and not only because its health check is ignored.
func accepts(w *api.Worker, c *api.Context) bool {
	return isAvailable(w, c) && !c.Obstacles.Has(eligibility.CheckIgnored)
}

// serves reports whether a context, which can be nil, works and is neither an outlier nor out of service.
// Unlike accepts, it does not wait for the other replicas to report a release.
func serves(w *api.Worker, c *api.Context) bool {
	return fault(w, c) == "" && c.Health == nil && w.Hold == nil && c.Hold == nil && !c.NotLive
}

// A service is an application that a worker serves.
type service struct {
	api.Context
	balancer string
	worker   string
	isAlone  bool // the worker has no other application at that path
}

func (x *service) String() string { return x.Host + x.Path }

// on returns the context of w that serves the same requests as x, or nil.
func (s *snapshot) on(w *api.Worker, x *service) *api.Context {
	if w == nil || (w.Route != x.worker && s.homeOf(w) != x.balancer) {
		return nil
	}
	if w.Route == x.worker && x.isAlone && len(deploymentsAt(x.Path, w)) == 1 { // the update may have changed its aliases
		return contextOf(w, x.Path, "")
	}
	hosts := fsm.DistinctAliases(x.Aliases, "")
	isHost := func(alias string) bool { return alias == "*" || slices.Contains(hosts, alias) }
	for i := range w.Contexts {
		c := &w.Contexts[i]
		if c.Path != x.Path {
			continue
		}
		matchesAnyHost := !s.separatesHosts(w) || slices.Contains(hosts, "*")
		if matchesAnyHost || c.Host == x.Host || slices.ContainsFunc(c.Aliases, isHost) {
			return c
		}
	}
	return nil
}

// count returns the number of workers other than the given one on which x meets a condition, up to a limit.
func (s *snapshot) count(x *service, except string, limit int, isCounted func(*api.Worker, *api.Context) bool) (n int) {
	for _, w := range s.byName {
		if c := s.on(w, x); c != nil && w.Route != except && isCounted(w, c) {
			n++
		}
		if n == limit {
			break
		}
	}
	return n
}

// servicesOf returns the applications of a target that meet a condition.
func (s *snapshot) servicesOf(t Target, isCounted func(*api.Worker, *api.Context) bool) (list []service) {
	w := s.byName[t.Worker]
	if w == nil {
		return nil
	}
	for i := range w.Contexts {
		if c := &w.Contexts[i]; (t.Context == "" || c == contextOf(w, t.Context, t.Alias)) && isCounted(w, c) {
			list = append(list, service{Context: *c, balancer: s.homeOf(w), worker: w.Route, isAlone: len(deploymentsAt(c.Path, w)) == 1})
		}
	}
	return list
}

// deploymentsAt lists the virtual hosts of the workers that have a context at path.
func deploymentsAt(path string, workers ...*api.Worker) (list []appid.Deployment) {
	for _, w := range workers {
		for _, c := range w.Contexts {
			if c.Path == path {
				list = append(list, appid.Deployment{Worker: fsm.JVMRoute(w.Route), Address: w.Host, Aliases: c.Aliases, Site: c.Host})
			}
		}
	}
	return list
}
