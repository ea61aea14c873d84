//go:build check

package openapi

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

func TestCheckDescriptionIsValidOpenAPI(t *testing.T) {
	c := &cluster{Cluster: e2ekit.StartCluster(t)}
	python := newTools(t, c.url(), "")
	description, err := c.Do(t.Context(), api.GetOpenAPI.Request(endpoint.None{}))
	c.Must(err)
	file := filepath.Join(python.dir, "openapi.json")
	c.Must(os.WriteFile(file, description, 0o600))
	python.run("openapi-spec-validator", "--schema", "3.1", file)

	c.WriteFile(file, strings.Replace(string(description), `"in": "query"`, `"in": "nowhere"`, 1))
	if _, err := python.try("openapi-spec-validator", "--schema", "3.1", file); err == nil {
		t.Error("the validator also accepts a parameter with an invalid location")
	}
}

func TestCheckGeneratedClientDrainsAWorker(t *testing.T) {
	t.Run("without tokens", func(t *testing.T) {
		testenv.SkipIfShort(t)
		drainWithGeneratedClient(t, startCluster(t, false), "127.0.0.1")
	})
	t.Run("with a token", func(t *testing.T) { drainWithGeneratedClient(t, startCluster(t, true), "root") })
}

// drainWithGeneratedClient lists, drains and releases a worker. The drain must be recorded for the
// given author.
func drainWithGeneratedClient(t *testing.T, c *cluster, author string) {
	python := newTools(t, c.url(), c.token)
	python.run("openapi-python-client", "generate", "--url", c.descriptionURL(), "--config", filepath.Join(python.testdata, "generator.yaml"),
		"--meta", "none", "--output-path", "quorate_client", "--fail-on-warning")
	client := func(want string, args ...string) {
		t.Helper()
		got := python.run("python", append([]string{"-m", "use_client"}, args...)...)
		if got = strings.TrimSpace(got); got != want {
			t.Fatalf("%q printed %q, want %q", args, got, want)
		}
	}
	client("w1=up w2=up w3=up", "list")
	client("shared.no_context_status=410", "set-status", "410")

	client("drain", "drain", "w2", "kernel update")
	client("w1=up w2=draining w3=up", "list")
	list, raw, err := api.ListWorkers.Call(t.Context(), c, api.AtRequest{})
	c.Must(err)
	if !slices.ContainsFunc(list.Workers, func(w api.Worker) bool {
		return w.Route == "w2" && w.Hold != nil && w.Hold.Reason == "kernel update" && w.Hold.By == author
	}) {
		t.Errorf("w2 lacks the drain by %s: %s", author, raw)
	}
	if receivesNewSessions(c, "w2") {
		t.Error("the drained worker receives new sessions")
	}

	client("None", "release", "w2")
	if !receivesNewSessions(c, "w2") {
		t.Error("the released worker receives no new sessions")
	}
}

// receivesNewSessions reports whether the worker responds to one of 30 requests without a session.
func receivesNewSessions(c *cluster, name string) bool {
	for range 30 {
		_, worker, err := e2ekit.Get(c.Replicas[0].Traffic, "/shop/", "")
		c.Must(err)
		if worker == name {
			return true
		}
	}
	return false
}
