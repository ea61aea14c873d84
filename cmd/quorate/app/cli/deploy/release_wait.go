package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/eligibility"
)

// releaseAndWait releases the workers, and reports each as soon as it is back.
func (r *releaser) releaseAndWait(ctx context.Context, workers []string) error {
	released, err := r.releaseEach(ctx, workers)
	if err != nil {
		return err
	}
	wait := readinessWait{g: r.g, path: r.awaited.Path, aliases: map[string]string{}, timeout: r.timeout}
	if r.Path == "" {
		wait.staysOut = func(now *api.Readiness, workers []api.Worker) bool {
			return now.Responds != nil && *now.Responds && r.staysOut(now, workers)
		}
	}
	var names []string
	for _, w := range released {
		if versions := w.kept.notLiveOf(&r.holdTarget); len(versions) > 0 {
			return versions.errorFor(w.name)
		}
		names = append(names, w.name)
		wait.aliases[w.name] = r.awaited.Alias
	}
	began := time.Now()
	maintenance := r.watchMaintenance(ctx)
	mayHaveSites := r.awaited.Alias == "" // a host already requires its site
	var notLive []error                   // one for each worker that gets no new sessions, because its version is not live
	err = wait.run(ctx, names, func(worker string, now *api.Readiness, raw []byte) error {
		r.Worker = worker
		if !now.Ready && len(now.Losing) > 0 && r.waitFor == "" {
			v := now.Losing[0]
			hint := "To wait only until an idle worker is back, use --wait-for " + textfmt.Word(v.Alias+v.Context)
			notLive = append(notLive, losingVersions(now.Losing).errorFor(worker, hint))
		}
		result := "released, and accepts new sessions after " + textfmt.Duration(time.Since(began))
		if !now.Ready && r.waitFor != "" {
			result = "is released, but " + r.waitFor + " gets no new sessions"
		} else if !now.Ready {
			result = "is released, but none of its applications gets new sessions"
		} else if caveat := maintenance(worker); caveat != "" {
			result = "is released and ready after " + textfmt.Duration(time.Since(began))
			r.g.PrintWarning(caveat)
		}
		if mayHaveSites {
			list, _ := r.g.Client.Workers(ctx) // an error only skips the warning
			mayHaveSites = slices.ContainsFunc(list.Workers, func(w api.Worker) bool { return w.HasSites })
			r.warnIfOutsideSites(worker, list.Workers)
		}
		return r.g.PrintResult(raw, "%s %s.%s", r, result, losingVersions(now.Losing).describe())
	})
	// A zone or a domain can have the idle workers of one application beside those that serve.
	isGroupServing := r.group.name() != "" && len(notLive) < len(names)
	if err != nil || notLive == nil || isGroupServing {
		return err
	}
	return notLive[0]
}

// warnIfOutsideSites warns if a worker serves no declared site, although the workers of one have an awaited path. It
// may have lost its balancer, or be meant for undeclared hosts.
func (r *releaser) warnIfOutsideSites(worker string, workers []api.Worker) {
	at := slices.IndexFunc(workers, func(w api.Worker) bool { return w.Route == worker })
	if at < 0 || workers[at].HasSites {
		return
	}
	siteByPath := map[string]string{}
	for _, w := range workers {
		for _, c := range w.Contexts {
			if w.HasSites && siteByPath[c.Path] == "" {
				siteByPath[c.Path] = c.Host + cmp.Or(c.SitePath, c.Path)
			}
		}
	}
	for _, c := range workers[at].Contexts {
		if site := siteByPath[c.Path]; site != "" && c.Host == "" && r.awaits(&c) {
			r.g.PrintWarning(fmt.Sprintf("%s is in the balancer %s, so it does not serve %s, unless a rule routes requests to that balancer", worker, workers[at].Balancer, site))
			return
		}
	}
}

// watchMaintenance returns a function that describes the maintenance of a worker's awaited applications, or
// returns "". A worker is ready even if one of its host names is held on all workers.
func (r *releaser) watchMaintenance(ctx context.Context) func(worker string) string {
	list, err := r.g.Client.Workers(ctx)
	return func(worker string) string {
		if err != nil || len(list.Applications) > 0 { // the worker may have registered since
			list, err = r.g.Client.Workers(ctx)
		}
		if err != nil {
			return "it is unknown whether an application of " + worker + " is in maintenance: " + err.Error()
		}
		var sentences []string
		for _, h := range list.Applications {
			held := holdTarget{Path: h.Context, Alias: h.Alias}
			isAffected := func(c api.Context) bool {
				return r.awaits(&c) && held.application().Selects(c.Aliases, fsm.Path(c.Path))
			}
			if slices.ContainsFunc(list.Workers, func(w api.Worker) bool { return w.Route == worker && slices.ContainsFunc(w.Contexts, isAffected) }) {
				sentences = append(sentences, fmt.Sprintf("%s is still held or draining. To end that, run `%s`", &held, held.ReleaseCommandLine()))
			}
		}
		return strings.Join(sentences, ". ")
	}
}

// awaits reports whether the command waits for a context.
func (r *releaser) awaits(c *api.Context) bool {
	return r.awaited.Path == "" || r.awaited.application().Selects(c.Aliases, fsm.Path(c.Path))
}

// staysOut reports whether a worker is back, and the release has kept all awaited applications out of service.
// They will accept no new sessions, however long the command waits.
func (r *releaser) staysOut(now *api.Readiness, workers []api.Worker) bool {
	kept := losingVersions(now.Losing)
	at := slices.IndexFunc(workers, func(w api.Worker) bool { return w.Route == now.Route })
	if at < 0 || workers[at].Hold != nil {
		return false
	}
	isRegistered := false
	for _, c := range workers[at].Contexts {
		if !r.awaits(&c) {
			continue
		}
		isKept := kept.covers(&c) || (c.Hold != nil && r.WorkerOnly)
		if !isKept || c.Obstacles&(eligibility.Down|eligibility.Unreachable|eligibility.Silent) != 0 {
			return false
		}
		isRegistered = true
	}
	return isRegistered
}

// covers reports whether one of the holds applies to c, and not to another site at the same path.
func (k losingVersions) covers(c *api.Context) bool {
	selects := func(alias, path string) bool {
		return appid.ID{Host: alias, Path: fsm.Path(path)}.Selects(c.Aliases, fsm.Path(c.Path))
	}
	return slices.ContainsFunc(k, func(v api.LosingVersion) bool { return selects(v.Alias, v.Context) })
}
