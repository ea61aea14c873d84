package cli

import (
	"context"
	"errors"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// dryRunSchema is a schema version that only replicas support which perform or reject every dry run. An older
// replica can ignore the parameter, and make the change.
const dryRunSchema = 4

// requireDryRuns returns the status, or an error unless a dry run is safe on every replica.
func (g *globals) requireDryRuns(ctx context.Context) (*admin.Status, error) {
	status, _, err := admin.GetStatus.Call(ctx, g.client, admin.AtRequest{})
	if err != nil {
		return nil, err
	}
	if status.Cluster.Schema < dryRunSchema {
		return nil, textfmt.WithHint(errors.New("--dry-run: the cluster is not formed or too old for a dry run, so nothing was sent"),
			"Upgrade all replicas, or check the effect with `quorate workers`")
	}
	return &status, nil
}

// describeAvailability describes the result of a dry run that takes a worker out of service.
func describeAvailability(impact, unserved []string) string {
	switch {
	case len(impact) > 0:
		return "New sessions would fail for " + textfmt.Some(impact, 10) + "."
	case len(unserved) > 0:
		return "New sessions would fail for " + textfmt.Some(unserved, 10) + "."
	}
	return "Every affected application would remain available."
}
