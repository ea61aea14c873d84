package console

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestNextStepNamesUnaskedReplicas(t *testing.T) {
	got := nextStep(&api.Worker{Status: "unreachable", Unasked: []string{"lb2", "lb3"}})
	if !strings.HasPrefix(got, "Check the network to lb2, lb3 ") {
		t.Error(got)
	}
}

func TestNextStepOfAnAwaitedWorkerIsToWait(t *testing.T) {
	got := nextStep(&api.Worker{Status: "unreachable", Awaited: true})
	if !strings.Contains(got, "returns by itself") {
		t.Error(got)
	}
}
