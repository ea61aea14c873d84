package cli

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

// runStatusWait runs `status --wait` against a replica that returns status(n) for the nth request.
func runStatusWait(wait string, status func(n int32) api.Status) (code int, stdout string) {
	var requests atomic.Int32
	replica := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(status(requests.Add(1)))
	}))
	defer replica.Close()
	var out, errs bytes.Buffer
	code = run([]string{"status", "--wait", wait, "--addr", replica.Listener.Addr().String()}, nil, &out, &errs)
	return code, out.String()
}

func TestStatusWaitExitCodeAgreesWithAdvice(t *testing.T) {
	for ready := range 1 << 3 { // all combinations of ready replicas, one bit per replica
		for tolerance := range 2 {
			s := sampleStatus()
			s.Cluster.FailureTolerance = tolerance
			for i := range s.Replicas {
				s.Replicas[i].Ready = ready&(1<<i) != 0
			}
			want := 3
			if ready == 0b111 && tolerance == 1 {
				want = 0
			}
			code, out := runStatusWait("1ms", func(int32) api.Status { return s })
			if canStop := strings.Contains(out, "can be stopped"); code != want || canStop != (want == 0) {
				t.Errorf("ready %03b, failure tolerance %d: exit %d, want %d:\n%s", ready, tolerance, code, want, out)
			}
		}
	}
}

func TestStatusWaitPollsUntilReplicasAreReady(t *testing.T) {
	code, out := runStatusWait("1m", func(n int32) api.Status {
		s := sampleStatus()
		s.Replicas[0].Ready, s.Replicas[1].Ready = n > 1, n > 2
		return s
	})
	if code != 0 || !strings.Contains(out, "can be stopped") {
		t.Errorf("exit %d:\n%s", code, out)
	}
}

func TestStatusWaitAcceptsSingleReplica(t *testing.T) {
	code, out := runStatusWait("1ms", func(int32) api.Status {
		s := sampleStatus()
		s.Replicas = s.Replicas[:1]
		s.Cluster.Voters, s.Cluster.WantedVoters, s.Cluster.FailureTolerance = 1, 1, 0
		return s
	})
	if code != 0 {
		t.Errorf("exit %d:\n%s", code, out)
	}
}

func TestStatusWaitNeedsALeaderAndSettledZones(t *testing.T) {
	for _, c := range []struct{ id, leader, zone, want string }{
		{"", "lb1", "", "the cluster to be sound"},
		{"c", "", "", "the cluster to be sound"},
		{"c", "lb1", "dc1", "the surplus voters to be demoted"},
		{"c", "lb1", "", ""},
	} {
		s := sampleStatus()
		s.Cluster.ID, s.Cluster.Leader, s.Cluster.WantedVoters, s.Replicas[0].Zone = c.id, c.leader, 1, c.zone
		clitest.WantText(t, pendingCondition(&s), c.want)
	}
}
