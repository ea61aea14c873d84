//go:build e2e

package faults

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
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
	_, _, err := admin.AddWorker.Call(ctx, stale, admin.AddWorkerRequest{Worker: static})
	c.Must(err)
	backup, err := stale.Backup(ctx)
	c.Must(err)

	c.StopReplica(2)
	missed := admin.SettingsRequest{Configuration: []byte("shared: {no_context_status: 410, workers: []}")}
	e2ekit.WaitFor(t, e2ekit.Timeout, "the change", func() error {
		_, _, err := admin.ChangeSettings.Call(ctx, c.Replicas[0], missed)
		return err
	})
	c.KillReplica(0)
	c.KillReplica(1)
	c.StartReplica(2)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the stale replica", func() error { return c.CheckReady(2) })

	worker, application := admin.WorkerIntentRequest{Route: "w1"}, admin.IntentRequest{Context: "/shop"}
	rollout := admin.RolloutActionRequest{Context: "/shop"}
	roll := admin.RollKey{Context: "/shop", Run: 1}
	unchanged := []byte("shared: {no_context_status: 404}")
	requests := []endpoint.Request{
		admin.ChangeSettings.Request(admin.SettingsRequest{Configuration: unchanged}),
		admin.ChangeSettings.Request(admin.SettingsRequest{Configuration: unchanged, DryRun: true}),
		admin.RestoreBackup.Request(admin.RestoreRequest{Backup: backup}),
		admin.RestoreBackup.Request(admin.RestoreRequest{Backup: backup, DryRun: true}),
		admin.FinalizeUpgrade.Request(admin.FinalizeRequest{}),
		admin.AddWorker.Request(admin.AddWorkerRequest{Worker: static}),
		admin.RemoveWorker.Request(admin.RemoveWorkerRequest{Route: "api"}),
		admin.RemoveWorker.Request(admin.RemoveWorkerRequest{Route: "api", DryRun: true}),
		admin.DrainWorker.Request(worker),
		admin.HoldWorker.Request(worker),
		admin.ReleaseWorker.Request(worker),
		admin.SetWorkerWeight.Request(admin.WeightRequest{Route: "w1", Percent: new(100)}),
		admin.DrainApplication.Request(application),
		admin.HoldApplication.Request(application),
		admin.ReleaseApplication.Request(application),
		admin.ForgetOutage.Request(admin.ForgetOutageRequest{Context: "/shop"}),
		admin.ForgetHosts.Request(admin.ForgetHostsRequest{Hosts: []string{"shop.example"}}),
		admin.StartRollout.Request(admin.RolloutRequest{Context: "/shop", To: "green"}),
		admin.PauseRollout.Request(rollout),
		admin.ResumeRollout.Request(rollout),
		admin.PromoteRollout.Request(rollout),
		admin.RollBackRollout.Request(rollout),
		admin.FinishRollout.Request(rollout),
		admin.SetLiveVersion.Request(admin.LiveVersionRequest{Context: "/shop", All: true}),
		admin.StartRoll.Request(admin.RollStartRequest{RollPlan: admin.RollPlan{RollKey: roll}}),
		admin.UpdateRoll.Request(admin.RollUpdateRequest{RollKey: roll, Failure: "interrupted"}),
		admin.EndRoll.Request(admin.RollEndRequest{RollKey: roll}),
		admin.AddToken.Request(admin.AddTokenRequest{Name: "ci", Role: "view"}),
		admin.RevokeToken.Request(admin.RevokeTokenRequest{Name: "ci"}),
		admin.RenewCertificate.Request(admin.RenewalRequest{Host: "shop.example"}),
		admin.RotateAccountKey.Request(endpoint.None{}),
		admin.RemoveReplica.Request(admin.RemoveReplicaRequest{Replica: "lb1"}),
		admin.TransferLeadership.Request(admin.TransferRequest{}),
		admin.MoveFloatingIP.Request(admin.MoveRequest{Address: "192.0.2.10"}),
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
	if _, _, err := admin.ReloadConfiguration.Call(ctx, stale, endpoint.None{}); err != nil {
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
	if err := r.JSON(t.Context(), admin.GetOpenAPI.Path, &description); err != nil {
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
