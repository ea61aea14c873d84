package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
)

func TestStatusDoesNotAdviseRemovingAWorkerBehindAPartition(t *testing.T) {
	s := &admin.Status{Workers: admin.WorkerSums{Unasked: []string{"lb3"}, Trouble: []admin.WorkerTrouble{{Route: "w1", Status: "unreachable"}}}}
	var out strings.Builder
	printStatus(&out, s, time.Now(), false)
	if text := out.String(); !strings.Contains(text, "Check the network to lb3") || strings.Contains(text, "quorate workers remove") {
		t.Error(text)
	}
}

func TestDrainProgressNamesPartitionedReplicas(t *testing.T) {
	got := new(drainer).describeProgress(admin.Drain{Partitioned: []string{"lb3"}}, nil)
	if want := "lb3 may be partitioned and still send requests"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
