package console

import (
	"slices"

	"github.com/quorate/quorate/admin/api"
)

// A worker can have the same path on several sites. An action without a host name would cover all of
// them, and a release without one would also end the holds of other sites.

// releaseOf returns the drain or hold to release for a worker's application, which must have one.
func releaseOf(holds []api.Intent, w *api.Worker, c *api.Context) api.Intent {
	target := api.Intent{Route: w.Route, Context: c.Path, Alias: c.Host, Hold: *c.Hold}
	if c.Hold.AllWorkers {
		target.Route = ""
	}
	for _, h := range holds {
		switch {
		case h.Route != target.Route || h.Context != c.Path:
		case namesAny(&h, c.Aliases):
			return h
		case h.Alias == "":
			target.Alias = ""
		}
	}
	return target
}

// namesAny reports whether one of the aliases is among the host names of a drain or hold.
func namesAny(h *api.Intent, aliases []string) bool {
	return slices.ContainsFunc(aliases, func(alias string) bool { return alias == h.Alias || slices.Contains(h.OtherNames, alias) })
}

// contextAt returns the application of a worker that a request for a host and context path reaches, or
// nil. If no site has the host, it returns the first with the path.
func contextAt(w *api.Worker, host, path string) (found *api.Context) {
	for i := range w.Contexts {
		switch c := &w.Contexts[i]; {
		case c.Path != path:
		case slices.Contains(c.Aliases, host):
			return c
		case found == nil:
			found = c
		}
	}
	return found
}
