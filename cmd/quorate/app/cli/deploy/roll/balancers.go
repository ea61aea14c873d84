package roll

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

// selectBalancers determines the balancer of the deployment, and finds the record of an earlier run in it. Only
// a list of workers, or an earlier run that this one continues, can span several balancers.
func (d *Deployment) selectBalancers(s *snapshot, rolls []api.Roll, continues bool) error {
	d.balancers, d.earlier = textfmt.NonEmpty(fsm.Lower(d.Balancer)), nil
	selected, _ := d.selectFrom(s) // addWorkers reports an ambiguous site
	if d.Balancer == "" {
		d.balancers = d.withoutDestination(balancersOf(selected))
	}
	wanted := d.balancers
	selectsAll := d.Balancer == "" && d.Domain == "" && d.Workers == nil
	if continues && selectsAll {
		wanted = nil // the workers of the earlier run can be absent
	}
	records := d.findRecords(s, rolls, wanted)
	if len(records) > 0 {
		d.earlier = &records[0]
	}
	recorded := recordedBalancers(s, records...)
	switch {
	case !continues || len(recorded) == 0:
		if len(d.balancers) > 1 && d.Workers == nil {
			return d.ambiguityError(d.balancers)
		}
	case len(recorded) > 1 && len(records) > 1:
		return d.ambiguityError(recorded)
	case len(recorded) > 1 && d.Balancer != "":
		return SelectorError{fmt.Errorf("--balancer: the earlier run has workers in %s; continue or abandon it without this flag", strings.Join(recorded, ", "))}
	default:
		d.balancers = recorded
	}
	isOther := func(name string) bool { return !slices.Contains(d.balancers, name) }
	if len(d.balancers) == 1 && slices.ContainsFunc(d.balancersWithApplication(s), isOther) {
		d.Balancer = d.balancers[0] // for the commands in the advice
	}
	return nil
}

// findRecords returns the records of the application that can be in one of the balancers, or all if none is given.
func (d *Deployment) findRecords(s *snapshot, rolls []api.Roll, balancers []string) (found []api.Roll) {
	isWanted := func(name string) bool { return slices.Contains(balancers, name) }
	for _, r := range rolls {
		known := recordedBalancers(s, r)
		if r.ToBalancer != "" {
			known = append(known, r.ToBalancer)
		}
		if len(balancers) > 0 && len(known) > 0 && !slices.ContainsFunc(known, isWanted) {
			continue
		}
		if slices.ContainsFunc(r.Workers, func(w api.RollWorker) bool { return d.isSameApplication(r.ID(), w.Route, s) }) {
			found = append(found, r)
		}
	}
	return found
}

// recordedBalancers returns the sorted balancers of records. For one that names none, those of its workers count.
func recordedBalancers(s *snapshot, records ...api.Roll) (names []string) {
	for _, r := range records {
		if r.Balancer != "" {
			names = append(names, r.Balancer)
			continue
		}
		for _, w := range r.Workers {
			if x := s.byName[w.Route]; x != nil {
				names = append(names, x.Balancer)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func balancersOf(workers []*api.Worker) (names []string) {
	for _, w := range workers {
		names = append(names, w.Balancer)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// balancersWithApplication returns the balancers in which the selector alone matches a worker.
func (d *Deployment) balancersWithApplication(s *snapshot) []string {
	var workers []*api.Worker
	for _, w := range s.byName {
		if len(d.Application.Receivers(deploymentsAt(d.path(), w))) > 0 {
			workers = append(workers, w)
		}
	}
	return balancersOf(workers)
}

// isInBalancer reports whether w, which is nil if it is not registered, can be in a balancer of the deployment.
func (d *Deployment) isInBalancer(w *api.Worker) bool {
	return w == nil || len(d.balancers) == 0 || slices.Contains(d.balancers, d.homeOf(w))
}

func (d *Deployment) ambiguityError(balancers []string) error {
	var choices []string
	for _, name := range balancers {
		choices = append(choices, appid.Choice(d.Application.String(), name))
	}
	return SelectorError{fmt.Errorf("--context: %w", appid.Ambiguous(d.Application, choices))}
}

// title names the application in messages.
func (d *Deployment) title() string { return appid.InBalancer(d.Application.String(), d.Balancer) }
