package view

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

// A Target is the subject of a drain, hold or release: a worker, one of its contexts, or an
// application on all workers.
type Target struct {
	Worker string // "" means all current and future workers
	Path   string
	Alias  string
}

// String describes the target for messages, such as "/shop of w1".
func (t Target) String() string {
	name := t.Alias + t.Path
	switch {
	case t.Worker == "":
		return name + " on all workers"
	case t.Path != "":
		return name + " of " + t.Worker
	}
	return t.Worker
}

// ReleaseCommandLine returns the command that ends a drain or hold of the target.
func (t Target) ReleaseCommandLine() textfmt.CommandLine { return t.CommandLine("release") }

// CommandLine returns a subcommand with the arguments that select the target.
func (t Target) CommandLine(name string) textfmt.CommandLine {
	return textfmt.Command("quorate", name).Operands(textfmt.NonEmpty(t.Worker)...).Flag("--context", t.Path).Flag("--alias", t.Alias)
}

// HoldsIn returns the drains and holds that apply to the target's worker or to all workers.
func (t Target) HoldsIn(list *api.Workers) (all []Target) {
	for _, x := range slices.Concat(list.Away, list.Applications) {
		if x.Route == "" || x.Route == t.Worker {
			all = append(all, Target{Worker: x.Route, Path: x.Context, Alias: x.Alias})
		}
	}
	for _, w := range list.Workers {
		if w.Route != t.Worker {
			continue
		}
		if w.Hold != nil {
			all = append(all, Target{Worker: w.Route})
		}
		for _, c := range w.Contexts {
			if c.Hold != nil && !c.Hold.AllWorkers {
				held := Target{Worker: w.Route, Path: c.Path}
				if t.Alias != "" && !HasApplication(w, appid.ID{Host: t.Alias, Path: fsm.Path(c.Path)}) {
					held.Alias = cmp.Or(c.Host, appid.DefaultHost)
				}
				all = append(all, held)
			}
		}
	}
	return all
}

// DeploymentsAt lists the virtual hosts of the workers that have a context at path.
func DeploymentsAt(workers []api.Worker, path string) (list []appid.Deployment) {
	for _, w := range workers {
		for _, c := range w.Contexts {
			if c.Path != path {
				continue
			}
			aliases := c.Aliases
			if c.More > 0 { // the list is truncated
				aliases = append(textfmt.NonEmpty(c.Host), aliases...)
			}
			list = append(list, appid.Deployment{Worker: fsm.JVMRoute(w.Route), Address: w.Host, Aliases: aliases, Site: c.Host})
		}
	}
	return list
}

// DescribeImpact says that a change makes an application unavailable.
func DescribeImpact(application string) string {
	return application + " becomes unavailable: no worker accepts its new sessions after this change"
}

// HasApplication reports whether id selects one of the worker's contexts.
func HasApplication(w api.Worker, id appid.ID) bool {
	return slices.ContainsFunc(DeploymentsAt([]api.Worker{w}, string(id.Path)), func(d appid.Deployment) bool { return id.Selects(d.Aliases, id.Path) })
}
