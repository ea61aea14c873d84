//go:build e2e

package history

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// A replica reports what changed and who changed it, including events from before its last restart.
func TestHistorySurvivesRestart(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.StartAll()
	c.StartWorker("w1", "/app", "/api")
	before := c.Status(0).Replica.AppliedIndex
	c.StopApp("w1", "/api")
	if code, out, complaints := c.RunCLI(0, "hold", "w1", "--reason", "update"); code != 0 {
		t.Fatalf("hold: exit %d, %s%s", code, out, complaints)
	}
	after := c.Status(0).Replica.AppliedIndex

	ask := func(path string, into any) {
		t.Helper()
		c.Must(c.Replicas[0].JSON(context.Background(), path, into))
	}
	check := func(when string) {
		t.Helper()
		var past api.History
		ask(fmt.Sprintf("/api/v1/history?about=api&until=%d", after), &past)
		var did []string
		for _, h := range past.Events {
			did = append(did, strings.Join(h.Workers, ",")+" "+h.What+" "+h.By)
		}
		if got := strings.Join(did, "; "); !strings.HasPrefix(got, "w1 put on hold operator; w1 stopped worker; ") || !strings.HasSuffix(got, "w1 registered worker") {
			t.Errorf("%s: %s", when, got)
		}

		var changes api.Changes
		ask(fmt.Sprintf("/api/v1/changes?from=%d&to=%d", before, after), &changes)
		for _, want := range []struct{ context, detail, by string }{{"/api", "enabled -> stopped", "worker"}, {"", `hold "update"`, "operator"}} {
			if !slices.ContainsFunc(changes.Changes, func(d api.Difference) bool {
				return d.Route == "w1" && d.Context == want.context && d.Detail == want.detail && d.Cause != nil && d.Cause.By == want.by
			}) {
				t.Errorf("%s: no change %+v in %+v", when, want, changes.Changes)
			}
		}

		for at, usable := range map[uint64]int{before: 1, after: 0} {
			var then api.Status
			ask(fmt.Sprintf("/api/v1/status?at=%d", at), &then)
			if then.At == nil || then.At.Index > at || then.Workers.Total != 1 || then.Workers.Usable != usable {
				t.Errorf("%s: status at %d: %+v", when, at, then)
			}
		}
	}
	check("running")
	c.StopReplica(0)
	c.StartReplica(0)
	c.AwaitHealthy(0)
	check("started again")

	r, err := http.Get(fmt.Sprintf("http://%s/time?about=/api&at=%d", c.Replicas[0].Admin, after))
	c.Must(err)
	defer r.Body.Close()
	page, err := io.ReadAll(r.Body)
	c.Must(err)
	if r.StatusCode != http.StatusOK || !strings.Contains(string(page), "<bdi>/api</bdi>\n<strong class=\"some\">stopped</strong>") {
		t.Errorf("%s\n%s", r.Status, page)
	}
}
