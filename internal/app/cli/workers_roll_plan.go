package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// A rolling deployment stores its progress in the reason of each drain. It can therefore be resumed from any
// host, and `quorate status` shows why the worker is drained.

// markerFormat is that reason: the application, the run, the worker's address, which an unregistered worker
// no longer has, and the worker with which to continue.
const markerFormat = "workers roll of %q (run %d, continue with --resume), address %q port %d, next %q"

// A rollWorker is a worker in a rolling deployment.
type rollWorker struct {
	name, host    string
	alias         string // set if the worker has another application at the same path
	port          int
	drained, done bool
	marker        string // the reason of its drain, if it is drained

	began  time.Time // when the drain was sent
	raw    []byte    // its response; nil if the worker is not registered
	status admin.Drain
}

func namesOf(workers []*rollWorker) (names []string) {
	for _, w := range workers {
		names = append(names, w.name)
	}
	return names
}

// marker returns the reason for the drain of w, after which the rest of the queue follows.
func (r *roll) marker(w *rollWorker, rest []*rollWorker) string {
	next := ""
	if i := slices.IndexFunc(rest, func(x *rollWorker) bool { return !x.drained }); i >= 0 {
		next = rest[i].name
	}
	return fmt.Sprintf(markerFormat, r.application.String(), r.id, w.host, w.port, next)
}

// plan returns the workers to deploy to, in order.
func (r *roll) plan(ctx context.Context) (queue []*rollWorker, err error) {
	list, err := r.g.client.workers(ctx)
	if err != nil {
		return nil, err
	}
	// Only the status lists the holds of contexts that a worker no longer has.
	status, _, err := admin.GetStatus.Call(ctx, r.g.client, admin.AtRequest{})
	if err != nil {
		return nil, err
	}
	var starts []string
	held := map[string]admin.Hold{}
	for _, h := range status.Workers.Holds {
		var application, next string
		w := &rollWorker{name: h.Route, drained: true, marker: h.Hold.Reason}
		_, err := fmt.Sscanf(h.Hold.Reason, markerFormat, &application, new(int), &w.host, &w.port, &next)
		if err != nil || !r.isSameApplication(appid.Parse(application), h.Route, list.Workers) {
			if h.Context == r.drainerOf(w).Path { // the release would end it
				held[h.Route] = h.Hold
			}
			continue
		}
		if i := slices.IndexFunc(list.Workers, func(x admin.Worker) bool { return x.Route == w.name }); i >= 0 {
			w.alias = r.aliasOn(list.Workers[i])
		}
		if r.onlyContext != (h.Context != "") && r.resume {
			return nil, errors.New("--resume requires the same --only-context setting as the earlier run")
		}
		queue, starts = append(queue, w), append(starts, textfmt.NonEmpty(next)...)
	}
	earlier := namesOf(queue)
	switch {
	case earlier != nil && !r.resume:
		return nil, textfmt.WithHint(fmt.Errorf("another run is in progress, or has stopped at %s", strings.Join(earlier, ", ")),
			fmt.Sprintf("If it has stopped, continue it with --resume, or abandon it with `%s`", textfmt.Command("quorate", "release").Operands(earlier...)))
	case earlier == nil && r.resume:
		return nil, errors.New("--resume: no earlier run has left a worker of " + r.application.String() + " drained")
	}
	selected, err := r.selectFrom(&list, earlier)
	for _, w := range selected {
		if r.resume && (starts == nil || textfmt.Natural(w.Route, slices.MinFunc(starts, textfmt.Natural)) < 0) {
			continue
		}
		if h, ok := held[w.Route]; ok {
			return nil, textfmt.WithHint(fmt.Errorf("%s is out of service: %s", w.Route, holdNote(&h)), "Release it, or select the other workers with --worker")
		}
		queue = append(queue, &rollWorker{name: w.Route, alias: r.aliasOn(w), host: strings.Trim(w.Host, "[]"), port: w.Port})
	}
	return queue, err
}

// isSameApplication reports whether the run that has drained a worker was for the application of this
// one. The two can have different selectors for it.
func (r *roll) isSameApplication(other appid.ID, worker string, all []admin.Worker) bool {
	if other == r.application || other.Path != r.application.Path {
		return other == r.application
	}
	i := slices.IndexFunc(all, func(w admin.Worker) bool { return w.Route == worker && hasApplication(w, appid.ID{Path: other.Path}) })
	if i < 0 {
		return other.Host == "" || r.application.Host == ""
	}
	return hasApplication(all[i], r.application)
}

// aliasOn returns the alias that tells the application from others at the same path of w, or "".
func (r *roll) aliasOn(w admin.Worker) string {
	all := deploymentsAt([]admin.Worker{w}, r.ready.path)
	selected, _ := r.application.Select(all) // one worker is never ambiguous
	switch {
	case len(all) > 1 && len(selected) == 1:
		return selected[0].Aliases[0]
	case len(all) > 0 && len(selected) == 0: // an earlier run has undeployed the application
		return r.application.Host
	}
	return ""
}

// selectFrom returns the workers that the flags select, in natural order, except those of an earlier run.
func (r *roll) selectFrom(list *admin.Workers, earlier []string) ([]admin.Worker, error) {
	selected := slices.DeleteFunc(slices.Clone(list.Workers), func(w admin.Worker) bool {
		return w.Provisional || r.drain.domain != "" && w.Domain != r.drain.domain || r.workers != nil && !slices.Contains(r.workers, w.Route)
	})
	deployments := deploymentsAt(selected, r.ready.path)
	if r.application.Host != "" || !list.AnyHost {
		var err error
		deployments, err = r.application.Select(deployments)
		if err != nil {
			return nil, usageError{fmt.Errorf("--context: %w", err)}
		}
	}
	serves := map[string]bool{}
	for _, d := range deployments {
		serves[string(d.Worker)] = true
	}
	selected = slices.DeleteFunc(selected, func(w admin.Worker) bool { return !serves[w.Route] || slices.Contains(earlier, w.Route) })
	for _, name := range r.workers {
		if !slices.Contains(earlier, name) && !slices.ContainsFunc(selected, func(w admin.Worker) bool { return w.Route == name }) {
			return nil, fmt.Errorf("--worker: %q is not a worker of %s", name, r.application)
		}
	}
	switch {
	case len(selected)+len(earlier) > 0:
	case r.drain.domain != "":
		return nil, fmt.Errorf("no worker in the domain %q has %s", r.drain.domain, r.application)
	default:
		return nil, fmt.Errorf("no worker has %q; %s", r.application, admin.ThereAre("no application is deployed", pathsOf(applicationsOf(list.Workers))))
	}
	slices.SortFunc(selected, func(a, b admin.Worker) int { return textfmt.Natural(a.Route, b.Route) })
	return selected, nil
}
