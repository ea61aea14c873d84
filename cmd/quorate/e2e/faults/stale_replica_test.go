//go:build e2e

package faults

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/test/e2ekit"
)

// A replica misses a change and restarts without a quorum. According to its own state, most of these
// requests have nothing to do, but it must not report that.
func TestStaleReplicaConfirmsNoChange(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartWorker("w1", "/shop")
	stale, ctx := c.Replicas[2], t.Context()
	static := []byte(`{"name": "api", "url": "http://` + e2ekit.FreeAddress(t) + `", "contexts": ["/api"]}`)
	_, _, err := api.AddWorker.Call(ctx, stale, api.AddWorkerRequest{Worker: static})
	c.Must(err)
	backup, err := stale.Backup(ctx)
	c.Must(err)

	c.StopReplica(2)
	missed := api.SettingsRequest{Configuration: []byte("shared: {no_context_status: 410, workers: []}"), Force: true}
	e2ekit.WaitFor(t, e2ekit.Timeout, "the change", func() error {
		_, _, err := api.ChangeSettings.Call(ctx, c.Replicas[0], missed)
		return err
	})
	c.KillReplica(0)
	c.KillReplica(1)
	c.StartReplica(2)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the stale replica", func() error { return c.CheckReady(2) })

	worker, application := api.WorkerIntentRequest{Route: "w1"}, api.IntentRequest{Context: "/shop"}
	rollout := api.RolloutActionRequest{Context: "/shop"}
	roll := api.RollKey{Context: "/shop", Run: 1}
	unchanged := []byte("shared: {no_context_status: 404}")
	requests := []endpoint.Request{
		api.ChangeSettings.Request(api.SettingsRequest{Configuration: unchanged}),
		api.ChangeSettings.Request(api.SettingsRequest{Configuration: unchanged, DryRun: true}),
		api.RestoreBackup.Request(api.RestoreRequest{Backup: backup}),
		api.RestoreBackup.Request(api.RestoreRequest{Backup: backup, DryRun: true}),
		api.FinalizeUpgrade.Request(api.FinalizeRequest{}),
		api.AddWorker.Request(api.AddWorkerRequest{Worker: static}),
		api.RemoveWorker.Request(api.RemoveWorkerRequest{Route: "api"}),
		api.RemoveWorker.Request(api.RemoveWorkerRequest{Route: "api", DryRun: true}),
		api.DrainWorker.Request(worker),
		api.HoldWorker.Request(worker),
		api.ReleaseWorker.Request(worker),
		api.SetWorkerWeight.Request(api.WeightRequest{Route: "w1", Percent: new(100)}),
		api.DrainApplication.Request(application),
		api.HoldApplication.Request(application),
		api.ReleaseApplication.Request(application),
		api.ForgetOutage.Request(api.ForgetOutageRequest{Context: "/shop"}),
		api.ForgetHosts.Request(api.ForgetHostsRequest{Hosts: []string{"shop.example"}}),
		api.PurgeCache.Request(api.PurgeRequest{URLPrefix: "/"}),
		api.StartRollout.Request(api.RolloutRequest{Context: "/shop", To: "green"}),
		api.PauseRollout.Request(rollout),
		api.ResumeRollout.Request(rollout),
		api.PromoteRollout.Request(rollout),
		api.RollBackRollout.Request(rollout),
		api.FinishRollout.Request(rollout),
		api.SetLiveVersion.Request(api.LiveVersionRequest{Context: "/shop", All: true}),
		api.StartRoll.Request(api.RollStartRequest{RollKey: roll}),
		api.UpdateRoll.Request(api.RollUpdateRequest{RollKey: roll, Failure: "interrupted"}),
		api.EndRoll.Request(api.RollEndRequest{RollKey: roll}),
		api.AddToken.Request(api.AddTokenRequest{Name: "ci", Role: "view"}),
		api.RevokeToken.Request(api.RevokeTokenRequest{Name: "ci"}),
		api.RenewCertificate.Request(api.RenewalRequest{Host: "shop.example"}),
		api.RotateAccountKey.Request(endpoint.None{}),
		api.RemoveReplica.Request(api.RemoveReplicaRequest{Replica: "lb1"}),
		api.TransferLeadership.Request(api.TransferRequest{}),
		api.MoveFloatingIP.Request(api.MoveRequest{Address: "192.0.2.10"}),
	}
	untested := changesThatNeedAQuorum(t, stale)
	t.Logf("figure: %d requests to %d endpoints", len(requests), len(untested))
	for _, request := range requests {
		delete(untested, request.Pattern())
		body, err := stale.Do(ctx, request)
		refusal, _ := errors.AsType[*localcluster.Refusal](err)
		var response endpoint.Error
		if refusal == nil || json.Unmarshal([]byte(refusal.Text), &response) != nil || response.Code != endpoint.NoQuorum {
			t.Errorf("%s: %s%v", request, body, err)
		}
	}
	if len(untested) > 0 {
		t.Errorf("no request for %v", untested)
	}
	if _, _, err := api.ReloadConfiguration.Call(ctx, stale, endpoint.None{}); err != nil {
		t.Errorf("a local change: %v", err)
	}
}

// changesThatNeedAQuorum returns the patterns of the changing endpoints that a replica's OpenAPI
// description does not mark as local.
func changesThatNeedAQuorum(t *testing.T, r *localcluster.Replica) map[string]bool {
	t.Helper()
	var description struct {
		Paths map[string]map[string]struct {
			Local bool `json:"x-quorate-local"`
		}
	}
	if err := r.JSON(t.Context(), api.GetOpenAPI.Path, &description); err != nil {
		t.Fatal(err)
	}
	patterns := map[string]bool{}
	for path, operations := range description.Paths {
		for method, operation := range operations {
			method = strings.ToUpper(method)
			if method != http.MethodGet && !operation.Local {
				patterns[method+" "+path] = true
			}
		}
	}
	if len(patterns) == 0 {
		t.Fatal("the description has no changing endpoint")
	}
	return patterns
}
