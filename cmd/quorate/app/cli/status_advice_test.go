package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/clitest"
)

func TestStatusGivesAdviceOnceForEachApplication(t *testing.T) {
	var status api.Status
	for _, path := range []string{"/api", "/api", "/shop"} {
		status.Problems = append(status.Problems, api.Problem{Code: problem.ApplicationFailing, Context: path, Detail: "failing"})
	}
	var text strings.Builder
	printStatus(&text, &status, nil, time.Now(), false)
	for _, command := range []string{"requests --context /api", "requests --context /shop"} {
		if n := strings.Count(text.String(), command); n != 1 {
			t.Errorf("%q appears %d times:\n%s", command, n, &text)
		}
	}
}

func TestStatusRepeatsAdviceOnlyIfItDiffers(t *testing.T) {
	for _, c := range []struct {
		code          string
		first, second api.Problem
		shared        bool
	}{
		{problem.FewVoters, api.Problem{Context: "/shop"}, api.Problem{Context: "/api"}, true},
		{problem.CertificateExpires, api.Problem{}, api.Problem{Cause: problem.CauseExpired}, false},
		{"no_usable_worker", api.Problem{Context: "/", Host: "a.example"}, api.Problem{Context: "/", Host: "b.example"}, false},
	} {
		c.first.Code, c.first.Detail = c.code, "first"
		c.second.Code, c.second.Detail = c.code, "second"
		s := sampleStatus()
		s.Problems = []api.Problem{c.first, c.second}
		var output strings.Builder
		printStatus(&output, &s, nil, now, false)
		if strings.Contains(output.String(), "- first\n- second\n") != c.shared {
			t.Errorf("%s: want shared advice %v:\n%s", c.code, c.shared, &output)
		}
	}
}

func TestStatusAdvisesOnRolloutsThatNeedADecision(t *testing.T) {
	s := sampleStatus()
	s.Replicas = nil
	s.LastChange = &api.Change{Time: ago(time.Minute), Op: fsm.EventACME, Detail: "certificate stored"}
	s.Rollouts = []api.Rollout{{Context: "/a", State: "running"}, {Context: "/b", State: "running", Doubt: "slow"}, {Context: "/c", State: "rolled_back"}}
	var output strings.Builder
	printStatus(&output, &s, nil, now, false)
	clitest.WantText(t, &output, `...
... Last change 1m ago: certificate stored.
Rollout of /a: running ...
Rollout of /b: running ...; slow.
To undo it: quorate rollout rollback /b
Rollout of /c: rolled back ...
To end it: quorate rollout finish /c
`)
}
