package deploy

import (
	"context"
	"fmt"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
)

// previewEach prints what the release of each worker would end.
func (r *releaser) previewEach(ctx context.Context, workers []string) error {
	status, _, err := api.GetStatus.Call(ctx, r.g.Client, api.AtRequest{})
	if err != nil {
		return fmt.Errorf("release: %w", err)
	}
	for _, r.Worker = range workers {
		now, raw, err := r.call(ctx, r.g, releaseIntent, true)
		if err != nil {
			return fmt.Errorf("release: %w", err)
		}
		r.adoptNames(now)
		kept, err := r.findKept(ctx)
		if err != nil {
			return fmt.Errorf("release: %w", err)
		}
		err = r.g.PrintResult(raw, "Dry run of the release of %s. %s%s", r, r.describeEnding(status.Workers.Holds), kept.describe())
		if err != nil {
			return err
		}
	}
	return nil
}

// findKept returns the versions that would stay out of service after the release of the whole worker.
func (r *releaser) findKept(ctx context.Context) (losingVersions, error) {
	if r.Path != "" || r.WorkerOnly {
		return nil, nil
	}
	now, _, err := api.GetWorkerReadiness.Call(ctx, r.g.Client, api.ReadinessRequest{Route: r.Worker})
	return losingVersions(now.Losing), err
}

// describeEnding lists those of the cluster's drains and holds that the release would end.
func (r *releaser) describeEnding(holds []api.Intent) string {
	var ended []string
	for _, h := range holds {
		held := view.Target{Worker: h.Route, Path: h.Context, Alias: h.Alias}
		if r.releaseCovers(held) {
			ended = append(ended, fmt.Sprintf("\n- %s: %s", held, view.HoldNote(&h.Hold)))
		}
	}
	switch {
	case ended == nil:
		return "The status lists no drain or hold that it would end."
	case r.ForZone:
		return "It would end this, but only if it was set with --zone:" + strings.Join(ended, "")
	}
	return "It would end:" + strings.Join(ended, "")
}
