package roll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

// A worker takes part in the deployment.
type worker struct {
	api.RollWorker
	reason string    // of the drain or hold that the deployment has set on it, or "" if there is none
	began  time.Time // when it was drained
	served []service // the applications that accepted new sessions on it before that

	balancer string // its balancer before that, or "" if an earlier run has drained it
}

func namesOf(workers []*worker) (names []string) {
	for _, w := range workers {
		names = append(names, w.Route)
	}
	return names
}

// all returns the workers in natural order.
func (d *Deployment) all() []*worker {
	return slices.SortedFunc(maps.Values(d.workers), func(a, b *worker) int { return textfmt.Natural(a.Route, b.Route) })
}

// inStage returns the workers in one of the stages, in natural order.
func (d *Deployment) inStage(stages ...string) []*worker {
	return slices.DeleteFunc(d.all(), func(w *worker) bool { return !slices.Contains(stages, w.Stage) })
}

// withdrawn returns the workers that the deployment has drained or held. After harm, they can include
// updated ones.
func (d *Deployment) withdrawn() []*worker {
	return slices.DeleteFunc(d.all(), func(w *worker) bool { return w.reason == "" })
}

func (d *Deployment) path() string { return string(d.Application.Path) }

// targetOf returns what the deployment drains on a worker.
func (d *Deployment) targetOf(w *worker) Target {
	if d.OnlyContext {
		return Target{w.Route, d.path(), w.Alias}
	}
	return Target{Worker: w.Route}
}

// A SelectorError means that Options.Application matches several applications.
type SelectorError struct{ error }

func (e SelectorError) Unwrap() error { return e.error }

// ErrNoWorker means that no worker has the application.
var ErrNoWorker = errors.New("no worker has the application")

// plan finds the workers, and the progress of an earlier run. It changes nothing.
func (d *Deployment) plan(ctx context.Context) (*snapshot, error) {
	s, err := d.snapshot(ctx)
	if err != nil {
		return nil, err
	}
	holds, err := d.Cluster.Holds(ctx)
	if err != nil {
		return nil, err
	}
	d.workers, d.hosts = map[string]*worker{}, nil
	if err := d.loadProgress(ctx, s, holds); err != nil {
		return nil, err
	}
	if _, err := d.addWorkers(s); err != nil {
		return nil, err
	}
	for _, name := range d.Workers {
		wasSelected := d.takesOver() && d.findRecorded(name) != nil // resumeRecord has warned if it is absent
		if d.workers[name] == nil && !wasSelected {
			return nil, fmt.Errorf("--worker: %q is not a worker of %s", name, d.title())
		}
	}
	switch {
	case len(d.workers) == 0 && d.Domain != "":
		return nil, fmt.Errorf("no worker in the domain %q has %s", d.Domain, d.title())
	case len(d.workers) == 0 && d.Balancer != "":
		return nil, fmt.Errorf("%w in the balancer %q; %s", ErrNoWorker, d.Balancer, api.ThereAre("no balancer has it", d.balancersWithApplication(s)))
	case len(d.workers) == 0:
		return nil, ErrNoWorker
	}
	d.hosts = d.findHosts(s)
	d.adoptAbandoned(holds)
	pending := d.inStage(api.RollPending)
	if err := d.checkRollouts(s, pending); err != nil {
		return nil, textfmt.WithHint(err, d.offerRemedy(err)+offer("To continue", d.repeatCommand())+
			"To keep the rollout, select the workers of its new version with --domain or --worker")
	}
	return s, cmp.Or(d.checkHolds(s, pending, holds), d.checkSubstitutes(s, pending))
}

// selectFrom returns the workers that the options select.
func (d *Deployment) selectFrom(s *snapshot) ([]*api.Worker, error) {
	selected := slices.DeleteFunc(slices.Collect(maps.Values(s.byName)), func(w *api.Worker) bool {
		isInOtherDomain := d.Domain != "" && w.Domain != d.Domain
		isUnlisted := d.Workers != nil && !slices.Contains(d.Workers, w.Route)
		return isInOtherDomain || isUnlisted
	})
	selected = slices.DeleteFunc(selected, func(w *api.Worker) bool { return !d.isInBalancer(w) || !d.isOfSameSite(w) })
	deployments := deploymentsAt(d.path(), selected...)
	if d.Application.Host != "" || slices.ContainsFunc(selected, s.separatesHosts) {
		matched, err := d.Application.Select(deployments)
		machines := workersNamedByMachine(deployments)
		// A deployment that changes the aliases has two identities until it is complete.
		isUnderWay := len(d.workers) > 0
		switch {
		case err != nil && machines != nil && d.Workers != nil && d.acceptsOutage():
			// Each machine's name is an application, and the operator has selected them all.
		case err != nil && !isUnderWay:
			return nil, SelectorError{d.adviseOnMachineNames(fmt.Errorf("--context: %w", err), machines)}
		default:
			deployments = matched
		}
	}
	serves := map[string]bool{}
	for _, x := range deployments {
		serves[string(x.Worker)] = true
	}
	return slices.DeleteFunc(selected, func(w *api.Worker) bool { return !serves[w.Route] }), nil
}

// acceptsOutage reports whether the deployment may take the last worker of its application.
func (d *Deployment) acceptsOutage() bool {
	return d.Keep == 0 || slices.Contains(d.Expendable, d.path())
}

// workersNamedByMachine returns the workers whose deployment lists only the name of its machine, in natural
// order. It returns nil if any deployment lists the name of a site, or if a worker has several.
func workersNamedByMachine(deployments []appid.Deployment) (names []string) {
	isSeen := map[fsm.JVMRoute]bool{}
	for _, x := range deployments {
		x.Site = "" // a replica reports the machine's name if there is no other
		if isSeen[x.Worker] || len(x.SiteNames()) > 0 {
			return nil
		}
		isSeen[x.Worker] = true
		if fsm.ListsNames(x.Aliases) {
			names = append(names, string(x.Worker))
		}
	}
	slices.SortFunc(names, textfmt.Natural)
	return names
}

// adviseOnMachineNames adds the command that updates the given workers, if any, to the error for an ambiguous
// path. No other worker serves a machine's name, so that command must accept an outage.
func (d *Deployment) adviseOnMachineNames(err error, workers []string) error {
	if workers == nil {
		return err
	}
	listed := Deployment{Options: d.Options, Invocation: d.Invocation}
	listed.Workers = workers
	command := listed.repeatCommand()
	if !d.acceptsOutage() {
		command = command.Flag("--allow-outage", d.path())
	}
	return textfmt.WithHint(err, "These workers list only their machines' names, so each of them is the only worker of its name.\n"+
		offer("To update them all, for example to remove those aliases", command)+
		"After removing an alias, run `quorate hosts forget NAME`")
}

// addWorkers adds the selected workers that are new to the deployment, and returns them.
func (d *Deployment) addWorkers(s *snapshot) (added []*worker, err error) {
	selected, err := d.selectFrom(s)
	for _, x := range selected {
		if d.workers[x.Route] == nil {
			d.workers[x.Route] = d.newWorker(x, api.RollPending)
			added = append(added, d.workers[x.Route])
		}
	}
	return added, err
}

// isOfSameSite reports whether a worker has one of the identities that the application had at the start.
// The selector can match another site later, for example while the workers of its own are away.
func (d *Deployment) isOfSameSite(w *api.Worker) bool {
	c := contextOf(w, d.path(), d.aliasOn(w))
	return d.hosts == nil || (c != nil && d.hosts[c.Host])
}

// findHosts returns the host names in the identities of the workers' application.
func (d *Deployment) findHosts(s *snapshot) map[string]bool {
	hosts := map[string]bool{}
	for _, w := range d.workers {
		if c := contextOf(s.byName[w.Route], d.path(), w.Alias); c != nil {
			hosts[c.Host] = true
		}
	}
	return hosts
}

func (d *Deployment) newWorker(x *api.Worker, stage string) *worker {
	return &worker{Route: x.Route, Host: strings.Trim(x.Host, "[]"), Port: x.Port, Alias: d.aliasOn(x), Stage: stage}
}

// aliasOn returns the alias that tells the application from others at the same path of w, or "".
func (d *Deployment) aliasOn(w *api.Worker) string {
	all := deploymentsAt(d.path(), w)
	selected, _ := d.Application.Select(all) // one worker is never ambiguous
	switch {
	case len(all) > 1 && len(selected) == 1:
		return selected[0].Aliases[0]
	case len(all) > 0 && len(selected) == 0: // an earlier run has undeployed the application
		return d.Application.Host
	}
	return ""
}

// isSameApplication reports whether an earlier run with the given worker was for the application of this
// one. The two can have different selectors for it.
func (d *Deployment) isSameApplication(other appid.ID, worker string, s *snapshot) bool {
	if other == d.Application || other.Path != d.Application.Path {
		return other == d.Application
	}
	w := s.byName[worker]
	if contextOf(w, d.path(), "") == nil {
		return other.Host == "" || d.Application.Host == ""
	}
	return slices.ContainsFunc(w.Contexts, func(c api.Context) bool {
		return d.Application.Selects(c.Aliases, fsm.Path(c.Path)) && other.Selects(c.Aliases, fsm.Path(c.Path))
	})
}

// checkHolds returns an error if the release after an update would end an operator's drain or hold.
func (d *Deployment) checkHolds(s *snapshot, pending []*worker, holds []api.Intent) error {
	for _, h := range holds {
		w := d.workers[h.Route]
		if w == nil || h.Context != d.targetOf(w).Context || !slices.Contains(pending, w) {
			continue
		}
		x := s.byName[w.Route]
		held := contextOf(x, h.Context, h.Alias)
		if isOfAnotherSite := h.Alias != "" && held != nil && held != contextOf(x, h.Context, w.Alias); !isOfAnotherSite {
			return textfmt.WithHint(fmt.Errorf("%s is out of service: %s", w.Route, describeHold(&h.Hold)),
				offer("To update it too", d.releaseCommand(w), d.repeatCommand())+"To leave it out, select the other workers with --worker")
		}
	}
	return nil
}

func describeHold(h *api.Hold) string {
	verb := "drained"
	if h.Mode == "hold" {
		verb = "held"
	}
	text := verb + " by " + cmp.Or(h.By, "an operator")
	if h.Reason != "" {
		text += fmt.Sprintf(" (%q)", h.Reason)
	}
	return text
}

// A rolloutError names a worker that has the old version of an unfinished rollout.
type rolloutError struct {
	rollout api.Rollout
	worker  string
}

func (e rolloutError) Error() string {
	return fmt.Sprintf("%s has the old version in the rollout of %s, which a rollback needs", e.worker, e.rollout.Name())
}

// checkRollouts returns an error if the deployment would overwrite the version that a rollout can return to.
func (d *Deployment) checkRollouts(s *snapshot, pending []*worker) error {
	for _, r := range s.Rollouts {
		if r.Context != d.path() || r.State == "rolled_back" {
			continue
		}
		for _, w := range pending {
			c := contextOf(s.byName[w.Route], d.path(), w.Alias)
			servesAlias := c != nil && (r.Alias == "" || slices.Contains(c.Aliases, r.Alias))
			if servesAlias && slices.Contains(r.Old.Workers, w.Route) {
				return rolloutError{r, w.Route}
			}
		}
	}
	return nil
}

// checkSubstitutes returns an error if another application of a worker has too few workers for --keep, so
// that the deployment does not stop halfway.
func (d *Deployment) checkSubstitutes(s *snapshot, pending []*worker) error {
	exists := func(*api.Worker, *api.Context) bool { return true }
	for _, w := range pending {
		for _, x := range s.servicesOf(d.targetOf(w), accepts) {
			if x.Path == d.path() || slices.Contains(d.Expendable, x.Path) {
				continue
			}
			if n := s.count(&x, w.Route, d.Keep, exists); n < d.Keep {
				return textfmt.WithHint(fmt.Errorf("without %s, %s would have %s, and must keep %d", w.Route, &x, textfmt.Plural(n, "worker", "workers"), d.Keep),
					offer("To accept that", d.repeatCommand().Flag("--allow-outage", x.Path))+offer(ifNoRestart, d.repeatCommand().Switch("--only-context", true)))
			}
		}
	}
	return nil
}

// queue returns the workers that are left, in order. Those that are already out of service or broken come
// first, because taking them costs nothing. Pending ones that are not registered are omitted.
func (d *Deployment) queue(s *snapshot) []*worker {
	var broken, working []*worker
	for _, w := range d.inStage(api.RollPending) {
		x := s.byName[w.Route]
		switch c := contextOf(x, d.path(), w.Alias); {
		case x == nil:
		case fault(x, c) != "" || c.Health != nil:
			broken = append(broken, w)
		default:
			working = append(working, w)
		}
	}
	return slices.Concat(d.inStage(api.RollDraining, api.RollUpdating), broken, working)
}
