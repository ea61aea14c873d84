//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/faultnet"
)

func TestSettingsAreReviewedAndUndone(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	const rules = "rules: [{path_prefix: /admin, allow_clients: [%s], request_headers: {set: {Authorization: %s}}}]"
	first := c.WriteShared(rules+`, no_context_status: 410, workers: [{name: api, url: "http://%s"}]`, "10.0.0.0/8", "hush1", e2ekit.FreeAddress(t))
	c.WantOutput("config apply --reason first "+first, 0)
	good := c.BaseIndex()

	second := c.WriteShared(rules, "all", "hush2")
	c.WantOutput("config apply --dry-run --prune "+second, 3, "-      allow_clients: [10.0.0.0/8]\n+      allow_clients: [all]\n", `+          Authorization: "*"`,
		"-  no_context_status: 410", "-    - name: api", "--if-index "+good)
	c.WantOutput("config apply --prune --reason second --if-index "+good+" "+second, 0, "config revert --to "+good)
	c.WantOutput("config print --cluster --at "+good, 0, "10.0.0.0/8", "name: api")
	c.WantOutput("config history", 0, "second", "rules[0]: allow_cli", "first", "cluster formed")
	c.WantOutput("config history --diff --limit 1", 0, "+      allow_clients: [all]", "Earlier changes")
	c.WantOutput("config revert --to "+good, 1, "+      allow_clients: [10.0.0.0/8]", "--yes")
	c.WantOutput("config revert --yes --to "+good, 0, "Applied at index")
	c.WantOutput("config apply --dry-run --prune "+first, 0, "No change.")

	if err := c.Replicas[0].Order(t.Context(), http.MethodPost, "/api/v1/settings?prune=true", `{"shared": {"no_context_status": 411}, "dry_run": true}`); err == nil {
		t.Error("a misplaced dry_run was ignored")
	}
	if log := e2ekit.Run(t, "replay", "log", "--dir", c.Replicas[0].Dir, "-o", "json"); strings.Contains(log, "hush") || strings.Contains(log, "if:") {
		t.Errorf("the history has a secret or its hash:\n%s", log)
	}

	// After a restart, only the history has the old rule, without its secret.
	c.WantOutput("config apply --prune "+second, 0)
	c.StopReplica(0)
	c.StartReplica(0)
	c.AwaitHealthy(0)
	c.WantOutput("config revert --yes --to "+good, 1, "shared.rules[0].request_headers.set.Authorization", "config print --cluster --at "+good)
}

func TestConcurrentPipelines(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	both := func(settings [2]string, flags ...string) (codes [2]int, errs [2]string) {
		var group sync.WaitGroup
		for i, text := range settings {
			file := c.WriteShared("%s", text)
			group.Go(func() { codes[i], _, errs[i] = c.RunCLI(i+1, append([]string{"config", "apply", file}, flags...)...) })
		}
		group.Wait()
		return codes, errs
	}
	for round := range 10 {
		settings := [2]string{fmt.Sprint("no_context_status: ", 410+round), fmt.Sprint("unavailable_status: ", 510+round)}
		codes, errs := both(settings, "--if-index", c.BaseIndex())
		if winner := codes[0]; codes[0]+codes[1] != 1 || !strings.Contains(errs[1-winner], "+  "+settings[winner]) {
			t.Fatalf("exit codes %v:\n%s", codes, errs)
		}
		// Without --if-index, neither change is lost.
		settings = [2]string{fmt.Sprint("no_context_status: ", 430+round), fmt.Sprint("unavailable_status: ", 530+round)}
		both(settings)
		c.WantOutput("config apply --dry-run "+c.WriteShared("%s, %s", settings[0], settings[1]), 0)
	}
}

func TestHeaderValueFromAFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c, _, _ := e2ekit.StartStandalone(t, "traffic.allowed_directories="+dir)
	e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: "w1", Contexts: []string{"/"}, Balancers: []string{c.Replicas[0].MCMP},
		Intercept: func(w http.ResponseWriter, r *http.Request) bool {
			w.Header().Set("X-Worker", r.Header.Get("X-Key"))
			return true
		}}).Register()
	c.AwaitWorkersUp("w1")
	file := filepath.Join(dir, "key")
	c.WantOutput("config apply "+c.WriteShared("rules: [{path_prefix: /key, action: files, root: %s}, {request_header_files: {X-Key: %s}}]", dir, file), 0)
	e2ekit.CheckResponseStatus(t, c, "/", http.StatusServiceUnavailable)
	e2ekit.AwaitCLI(t, c, "status", 0, "request_header_files.X-Key")
	for _, value := range []string{"hush1", "Bearer $hush2"} {
		c.WriteFile(file, value+"\r\n")
		e2ekit.WaitFor(t, e2ekit.Timeout, "the value", func() error {
			if status, got, err := e2ekit.Get(c.Replicas[0].Traffic, "/", ""); got != value {
				return fmt.Errorf("%d %q %v", status, got, err)
			}
			return nil
		})
	}
	c.WantOutput("why /", 0, "w1", "X-Key")
	e2ekit.CheckResponseStatus(t, c, "/key/key", http.StatusNotFound)
}

func TestTokenIsRevokedDuringAPartition(t *testing.T) {
	t.Parallel()
	dir, network := t.TempDir(), faultnet.NewNetwork()
	t.Cleanup(network.Close)
	var ops struct{ Token, Line string }
	c := e2ekit.NewCluster(t, localcluster.Config{Network: network})
	c.Must(json.Unmarshal([]byte(e2ekit.Run(t, "tokens", "generate", "ops", "--role", "admin", "-o", "json")), &ops))
	c.WriteFile(dir+"/tokens", ops.Line+"\n")
	c.WriteFile(dir+"/ops", ops.Token+"\n")
	c.Set = append(c.Set, "admin.tokens_file="+dir+"/tokens")
	for i := range c.Replicas {
		c.StartReplica(i)
	}
	asOps := " --token-file " + dir + "/ops"
	e2ekit.AwaitCLI(t, c, "status --wait 1s"+asOps, 0)
	add := func(flags string) string {
		e2ekit.AwaitCLI(t, c, "upgrade finalize"+asOps, 0, "Nothing to finalize")
		_, token, _ := c.RunCLI(0, strings.Fields("tokens add "+flags+asOps)...)
		return strings.TrimSpace(token)
	}
	get := func(i int, path, token string) *http.Response {
		q, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+c.Replicas[i].Admin+path, nil)
		q.SetBasicAuth("", token)
		q.Close = true
		r, err := http.DefaultClient.Do(q)
		c.Must(err)
		t.Cleanup(func() { r.Body.Close() })
		return r
	}
	want := func(i int, token string, status int) {
		t.Helper()
		if got := get(i, "/api/v1/status", token).StatusCode; got != status {
			t.Fatalf("%s: status %d, want %d", c.Replicas[i].Name, got, status)
		}
	}
	// A stream ends only when its token does.
	stream := func(i int, token string) <-chan struct{} {
		r, ended := get(i, "/api/v1/events", token), make(chan struct{})
		if r.StatusCode != http.StatusOK {
			t.Fatal(r.Status)
		}
		go func() { io.Copy(io.Discard, r.Body); close(ended) }()
		return ended
	}
	await := func(ended <-chan struct{}) {
		t.Helper()
		select {
		case <-ended:
		case <-time.After(e2ekit.Timeout):
			t.Fatal("a stream has outlived its token")
		}
	}

	alice := add("alice --role view")
	streams := [2]<-chan struct{}{stream(1, alice), stream(2, alice)}
	if r := get(0, "/api/v1/tokens", alice); r.StatusCode != http.StatusUnauthorized {
		t.Errorf("the view role lists tokens: %s", r.Status)
	}
	e2ekit.AwaitCLI(t, c, "tokens list"+asOps, 0, "alice", " ago", "file")
	c.WantOutput("tokens revoke ops"+asOps, 1, "admin.tokens_file")
	c.WantOutput("backup "+dir+"/backup"+asOps, 0)
	e2ekit.AwaitCLI(t, c, "replicas transfer lb1"+asOps, 0)

	network.Set(faultnet.CutOff("lb3"))
	c.WantOutput("tokens revoke alice"+asOps, 0, "not confirmed by lb3")
	want(0, alice, http.StatusUnauthorized)
	want(1, alice, http.StatusUnauthorized)
	await(streams[0])
	want(2, ops.Token, http.StatusOK)
	network.Set(func(faultnet.Way) faultnet.Trouble { return faultnet.Trouble{} })
	await(streams[1])
	want(2, alice, http.StatusUnauthorized)

	e2ekit.AwaitCLI(t, c, "restore --yes "+dir+"/backup"+asOps, 0, "not restored: token alice")
	want(0, alice, http.StatusUnauthorized)
	c.WriteFile(dir+"/self", add("self --role admin"))
	c.WantOutput("tokens revoke self --token-file "+dir+"/self", 0, "Revoked self")
	brief := add("brief --role view --expires 5s")
	await(stream(0, brief))
	want(0, brief, http.StatusUnauthorized)
	if len(c.LogLines(0, "admin request rejected")) == 0 {
		t.Error("no rejection was logged")
	}
}
