package e2e

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// `quorate events` lists each change that a running replica applies, and `quorate why` shows how a
// request would be routed.
func TestEventsAndWhyReflectRunningReplica(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.StartAll()
	c.StartWorker("w1", "/app")

	code, out, complaints := c.RunCLI(0, "events", "--since", "0", "-o", "json")
	if code != 0 {
		t.Fatalf("events: exit %d: %s", code, complaints)
	}
	var ops []string
	var last admin.Event
	for line := range strings.Lines(out) {
		if err := json.Unmarshal([]byte(line), &last); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		if last.Op != "SCHEMA" && last.Op != "SETTINGS" { // the leader appends these entries at unpredictable times
			ops = append(ops, strings.TrimSpace(last.Op+" "+last.Route))
		}
	}
	if got := strings.Join(ops, ", "); got != "FORM, CONFIG w1, ENABLE w1, STATUS w1" {
		t.Errorf("events: %s", got)
	}
	if s := c.Status(0); last.Hash != s.Replica.StateHash || last.Index != s.Replica.AppliedIndex {
		t.Errorf("last event %+v, but the replica is at %d, %s", last, s.Replica.AppliedIndex, s.Replica.StateHash)
	}

	for url, want := range map[string]string{
		"http://any/app/x?y=z": "w1",
		"http://any/other":     "404, no matching application",
		"http://any/a/%00":     "400, encoded NUL",
	} {
		code, out, complaints := c.RunCLI(0, "why", url)
		if lines := strings.Split(strings.TrimSpace(out), "\n"); code != 0 || lines[len(lines)-1] != want {
			t.Errorf("why %s: exit %d, %s%s, want %s", url, code, out, complaints, want)
		}
	}
	at := strconv.FormatUint(last.Index, 10)
	if code, out, complaints := c.RunCLI(0, "workers", "--at", at); code != 0 || !strings.HasPrefix(out, "at index "+at+", ") || !strings.Contains(out, "\nw1 ") {
		t.Errorf("workers --at %s: exit %d, %s%s", at, code, out, complaints)
	}
	if code, _, complaints := c.RunCLI(0, "workers", "--at", "99999"); code != 1 || !strings.Contains(complaints, "99999 does not exist yet") {
		t.Errorf("workers --at 99999: exit %d, %s", code, complaints)
	}
	if code, _, complaints := c.RunCLI(0, "workers", "--at", time.Now().Add(time.Hour).UTC().Format(time.RFC3339)); code != 1 || !strings.Contains(complaints, "is in the future") {
		t.Errorf("a moment in the future: %d %s", code, complaints)
	}
	if code, _, complaints := c.RunCLI(0, "why", "--path", "/app", "--at", "99999"); code != 1 || !strings.Contains(complaints, "99999 does not exist yet") {
		t.Errorf("why --at 99999: exit %d, %s", code, complaints)
	}
}
