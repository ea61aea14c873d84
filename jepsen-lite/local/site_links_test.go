package local

import (
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
)

func TestSiteCutBlocksOnlyLinksBetweenItsSites(t *testing.T) {
	newLocation := func(n string) *location {
		w := &worker{Worker: &localcluster.Worker{Name: "w" + n}}
		return &location{replica: &localcluster.Replica{Name: "lb" + n}, workers: []*worker{w}, clients: []string{"user" + n}}
	}
	faultOn := siteCutFaults(sites.Cut[*location]{Site: newLocation("1"), Others: []*location{newLocation("2")}, Outbound: true})
	late := linkFault{Cut: true, Retransmit: retransmitInterval}
	for w, want := range map[link]linkFault{
		{From: "lb1", To: "lb2", Raft: true}:    partition,
		{From: "user1", To: "lb2"}:              partition,
		{From: "w1", To: "lb2"}:                 late,
		{From: newWorkerName, To: "lb2"}:        late,
		{From: "lb1", To: "w2", Requests: true}: {Cut: true, Timeout: sites.SilenceTimeout},
		{From: "lb2", To: "lb1", Raft: true}:    {}, // the other direction
		{From: "lb1", To: "lb3", Raft: true}:    {}, // a site that is spared
		{From: "lb1", To: "w1", Requests: true}: {}, // within the site
		{From: "webapp1", To: "lb2"}:            {}, // no site
	} {
		if got := faultOn(w); got != want {
			t.Errorf("%+v: got %+v, want %+v", w, got, want)
		}
	}
}
