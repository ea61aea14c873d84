package cli

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/eligibility"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// releaseAndWait releases the workers, and reports each as soon as it is back.
func (r *releaser) releaseAndWait(ctx context.Context, workers []string) error {
	released, err := r.releaseEach(ctx, workers)
	if err != nil {
		return err
	}
	wait := readinessWait{g: r.g, path: r.awaited.Path, aliases: map[string]string{}, timeout: r.timeout}
	if r.Path == "" {
		wait.staysOut = r.staysOut
	}
	var names []string
	for _, w := range released {
		names = append(names, w.name)
		wait.aliases[w.name] = r.awaited.Alias
	}
	began := time.Now()
	return wait.run(ctx, names, func(worker string, now *admin.Readiness, raw []byte) error {
		r.worker = worker
		result := "released, and accepts new sessions after " + textfmt.Duration(time.Since(began))
		if !now.Ready && r.waitFor != "" {
			result = "is released, but " + r.waitFor + " is still held or draining"
		} else if !now.Ready {
			result = "is released, but all its applications are still held or draining"
		}
		return r.g.printResult(raw, "%s %s.%s", r, result, describeLosing(now.Losing))
	})
}

// staysOut reports whether a worker is back, and the release has kept all awaited applications out of service.
// They will accept no new sessions, however long the command waits.
func (r *releaser) staysOut(now *admin.Readiness, workers []admin.Worker) bool {
	at := slices.IndexFunc(workers, func(w admin.Worker) bool { return w.Route == now.Route })
	if at < 0 || workers[at].Hold != nil {
		return false
	}
	isRegistered := false
	for _, c := range workers[at].Contexts {
		if r.awaited.Path != "" && !r.awaited.application().Selects(c.Aliases, fsm.Path(c.Path)) {
			continue
		}
		isKept := c.Hold != nil && (r.WorkerOnly || isLosingContext(&c, now.Losing))
		if !isKept || c.Obstacles&(eligibility.Down|eligibility.Unreachable|eligibility.Silent) != 0 {
			return false
		}
		isRegistered = true
	}
	return isRegistered
}

// isLosingContext reports whether c is one of its worker's losing versions, and not another site at the same path.
func isLosingContext(c *admin.Context, losing []admin.LosingVersion) bool {
	return slices.ContainsFunc(losing, func(v admin.LosingVersion) bool {
		return appid.ID{Host: v.Alias, Path: fsm.Path(v.Context)}.Selects(c.Aliases, fsm.Path(c.Path))
	})
}
