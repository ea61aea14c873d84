//go:build check

package openapi

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// cannotSucceed has the operations whose successful response the test cannot get, with the reason.
var cannotSucceed = map[string]string{
	"initCluster":      "the cluster is formed",
	"moveFloatingIP":   "there is no floating IP address",
	"renewCertificate": "there is no ACME server",
	"rotateAccountKey": "there is no ACME server",
}

// The requests that destroy something come last, so that the others meet a cluster in use.
func TestCheckResponsesMatchTheDescription(t *testing.T) {
	c := startCluster(t, true)
	causeOutage(c)
	traffic, _ := c.Addresses()
	clients := loadgen.Start(t, loadgen.Config{Targets: traffic, Clients: 3, Rate: 10, MayFail: true, Visit: loadgen.Get("/shop/"), Sessions: true})
	clients.WaitRequests(20)

	python := newTools(t, c.url(), c.token)
	generate := func(filter ...string) {
		args := []string{"--config-file", filepath.Join(python.testdata, "schemathesis.toml"), "run", c.descriptionURL()}
		output, err := python.try("schemathesis", append(args, filter...)...)
		if err != nil {
			t.Errorf("schemathesis %q: %v\n%s", filter, err, output)
		}
	}
	python.run("python", "-m", "valid_requests", "populate", "read")
	generate("--include-method", "GET")
	python.run("python", "-m", "valid_requests", "change")
	generate("--exclude-method", "GET", "--exclude-operation-id", "restartReplica") // the cluster must follow the new process
	c.Must(c.Replicas[0].Process().Replace(func() (pid int, err error) {
		python.run("python", "-m", "valid_requests", "restart")
		e2ekit.WaitFor(t, e2ekit.Timeout, "the restart", func() error {
			restart, _, err := api.GetRestart.Call(t.Context(), c, endpoint.None{})
			if pid = restart.PID; err == nil && restart.State != api.RestartDone {
				err = fmt.Errorf("%+v", restart)
			}
			return err
		})
		return pid, nil
	}))
	c.StopReplica(2)
	c.awaitStatus("a leader among the other replicas", func(s api.Status) bool {
		return s.Cluster.Leader != "" && s.Cluster.Leader != c.Replicas[2].Name && s.Cluster.FailureTolerance == 0
	})
	python.run("python", "-m", "valid_requests", "read", "shrink")
	c.KillReplica(1)
	c.awaitStatus("the loss of quorum", func(s api.Status) bool { return s.Cluster.Leader == "" })
	python.run("python", "-m", "valid_requests", "fail")
	checkCoverage(t, c, filepath.Join(python.dir, "responses.jsonl"))
}

// causeOutage lets the only worker of the application /gone and the host gone.example crash, and
// removes it.
func causeOutage(c *cluster) {
	_, balancers := c.Addresses()
	worker := e2ekit.NewWorker(c.T, localcluster.WorkerConfig{Name: "gone", Contexts: []string{"/gone"}, Balancers: balancers,
		Registration: func(cfg *client.Config) { cfg.Hosts[0].Name = "gone.example" }})
	worker.Register()
	c.awaitStatus("the fourth worker", func(s api.Status) bool { return s.Workers.Usable == 4 && s.Workers.Contexts == 7 })
	worker.Kill()
	c.awaitStatus("all replicas to lose the worker", func(s api.Status) bool {
		return !slices.ContainsFunc(s.Replicas, func(r api.Replica) bool { return r.UnreachableWorkers == 0 })
	})
	_, _, err := api.RemoveWorker.Call(c.T.Context(), c, api.RemoveWorkerRequest{Route: "gone"})
	c.Must(err)
	c.awaitStatus("the outage", func(s api.Status) bool { return len(s.Workers.Outages) == 1 })
}

// checkCoverage reads the responses that recording.py has recorded. Every operation of the description must
// have been called, and have succeeded unless it cannot.
func checkCoverage(t *testing.T, c *cluster, file string) {
	text, err := os.ReadFile(file)
	c.Must(err)
	requests, successes, statuses := map[string]int{}, map[string]int{}, map[int]int{}
	total := 0
	for line := range strings.Lines(string(text)) {
		var response struct {
			Operation string
			Status    int
		}
		c.Must(json.Unmarshal([]byte(line), &response))
		total++
		requests[response.Operation]++
		statuses[response.Status]++
		if response.Status/100 == 2 {
			successes[response.Operation]++
		}
	}
	operations := operationIDs(c)
	for _, id := range operations {
		switch {
		case requests[id] == 0:
			t.Errorf("%s was not called", id)
		case successes[id] == 0 && cannotSucceed[id] == "":
			t.Errorf("%s did not succeed in %d requests", id, requests[id])
		}
	}
	t.Logf("%d operations, of which %d succeeded; %d requests", len(operations), len(successes), total)
	for _, status := range slices.Sorted(maps.Keys(statuses)) {
		t.Logf("status %d: %d responses", status, statuses[status])
	}
}

func operationIDs(c *cluster) (ids []string) {
	text, err := c.Do(c.T.Context(), api.GetOpenAPI.Request(endpoint.None{}))
	c.Must(err)
	var description struct {
		Paths map[string]map[string]struct{ OperationID string }
	}
	c.Must(json.Unmarshal(text, &description))
	for _, methods := range description.Paths {
		for _, operation := range methods {
			ids = append(ids, operation.OperationID)
		}
	}
	return ids
}
