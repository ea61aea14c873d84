package deploy

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestDrainProgressNamesPartitionedReplicas(t *testing.T) {
	got := new(drainer).describeProgress(api.Drain{Partitioned: []string{"lb3"}}, nil)
	if want := "lb3 may be partitioned and still send requests"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
