package cli

import (
	"testing"

	"github.com/quorate/quorate/admin"
)

func TestFilterByWorkerOmitsOtherApplications(t *testing.T) {
	list := admin.Workers{
		Workers:     []admin.Worker{{Route: "w1"}, {Route: "w2"}},
		Unavailable: []admin.Unavailable{{Context: "/own", Workers: []string{"w1"}}, {Context: "/other", Workers: []string{"w2"}}},
	}
	if err := filterByWorker(&list, "w1"); err != nil || len(list.Unavailable) != 1 || list.Unavailable[0].Context != "/own" {
		t.Errorf("got %+v and error %v, want only /own", list.Unavailable, err)
	}
}
