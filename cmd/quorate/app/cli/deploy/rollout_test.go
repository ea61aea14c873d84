package deploy

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestRolloutInDoubtIsNotToBePromoted(t *testing.T) {
	r := api.Rollout{Context: "/shop", State: "running", Manual: true, Waiting: "only an operator promotes it", Doubt: "the error rate is 97%"}
	if got := describeRollout(&r); strings.Contains(got, "rollout promote") || !strings.Contains(got, r.Doubt) || !strings.Contains(got, "rollout rollback /shop") {
		t.Errorf("got:\n%s", got)
	}
}
