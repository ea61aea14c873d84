package server

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/query"
	"github.com/quorate/quorate/fsm"
)

func TestManagerPageShowsTheLocalViewOfAWorker(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addWorker("w1", "a")
		for _, c := range []struct {
			load          int
			reachable, ok bool
		}{{30, true, true}, {30, false, false}, {-1, true, false}} {
			f.override(fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: "w1", Load: c.load})
			f.setReachable("w1", c.reachable)
			got := f.queries.ManagerInfo(f.state().Node("w1"))
			wantEqual(t, fmt.Sprintf("%+v", c), got, query.Seen{Node: f.proxy.Table().Node("w1").Record(), OK: c.ok})
		}
	})
}

func TestViewHasTheProbesOfUncheckedWorkers(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addWorker("w1", "a")
		view := f.queries.View()
		wantEqual(t, "w1 is unchecked", view.Probes["w1"].Unchecked, true)
	})
}

func TestWorkerListReusesUnchangedContexts(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addWorker("w1", "a")
		first, second := f.queries.Workers().Workers[0], f.queries.Workers().Workers[0]
		wantEqual(t, "the lists share their contexts", &first.Contexts[0] == &second.Contexts[0], true)
	})
}

func TestStatusCountsWorkersAndListsCertificates(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.changeSettings(func(s *fsm.Settings) { s.ACME = fsm.ACMESettings{Hosts: []string{"a.test"}, AcceptTerms: true} })
		f.addWorker("w1", "a")
		f.addWorker("w2", "a")
		status := f.currentStatus()
		wantEqual(t, "workers, contexts and applications", []int{status.Workers.Total, status.Workers.Contexts, status.Workers.Applications}, []int{2, 2, 1})
		wantEqual(t, "certificates", len(status.Certificates), 1)
		wantEqual(t, "last change", *status.LastChange, api.Change{Index: f.replica.State().Index, Time: time.UnixMilli(f.state().Time()).UTC(),
			Op: fsm.EventEnable, Route: "w2", Context: "/shop", Replica: status.LastChange.Replica, Detail: "a"})
		_, err := f.queries.StatusAt("never")
		wantError(t, err, "never")
	})
}
