package mcmp

import (
	"fmt"
	"maps"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/resyncfile"
)

// loseQuorum returns a replica without a quorum, a running worker that its log has, and a worker with the
// same address and applications that has yet to start.
func (w *world) loseQuorum() (r *replica, stored, successor *instance) {
	r = w.addReplica(w.newLog())
	w.restart(r, w.t.TempDir())
	stored, successor = w.addInstance("w1", "10.0.0.1", r), w.addInstance("w2", "10.0.0.1", r)
	stored.start()
	w.setCut(r, true)
	return r, stored, successor
}

func TestRestartStopsOnlyTheContextsThatWouldReachAnotherApplication(t *testing.T) {
	for name, c := range map[string]struct {
		start func(successor *instance)
		a, b  fsm.Status
	}{
		"no successor":          {func(*instance) {}, fsm.Enabled, fsm.Enabled},
		"the same applications": {(*instance).start, fsm.Enabled, fsm.Enabled},
		"one of them": {func(x *instance) {
			delete(x.contexts, "/b")
			x.start()
		}, fsm.Enabled, fsm.Stopped},
		"another balancer": {func(x *instance) {
			x.settings = "&Balancer=other"
			x.start()
		}, fsm.Stopped, fsm.Stopped},
		"another site": {func(x *instance) {
			x.start()
			x.broadcast("ENABLE-APP", "/", "&Alias=localhost,other.example&Context=/a")
		}, fsm.Stopped, fsm.Stopped},
	} {
		for _, leave := range []func(*instance){(*instance).crash, (*instance).shutDown} {
			runWorld(t, func(w *world) {
				r, stored, successor := w.loseQuorum()
				leave(stored)
				c.start(successor)
				want := map[fsm.Path]fsm.Status{"/a": c.a, "/b": c.b}
				for i := range 2 {
					w.restart(r, r.cfg.DataDir)
					if got := w.contextsAt(r, "w1"); !maps.Equal(got, want) {
						w.t.Errorf("%s, restart %d: got %v, want %v", name, i+1, got, want)
					}
				}
			})
		}
	}
}

func TestDisplacedWorkerServesOnceItHasRegisteredAgain(t *testing.T) {
	for _, host := range []string{"10.0.0.1", "10.0.0.2"} {
		for _, isCut := range []bool{true, false} {
			t.Run(fmt.Sprint(host, " cut: ", isCut), func(t *testing.T) {
				runWorld(t, func(w *world) {
					r, stored, successor := w.loseQuorum()
					stored.crash()
					successor.settings = "&Balancer=other"
					successor.start()
					w.restart(r, r.cfg.DataDir)
					w.setCut(r, isCut)
					if host == successor.host {
						successor.crash()
					}
					stored.host, stored.source = host, host
					stored.start()
					if got := w.contextsAt(r, "w1"); !maps.Equal(got, stored.contexts) {
						w.t.Errorf("got %v, want %v", got, stored.contexts)
					}

					w.setCut(r, false)
					for range 4 {
						w.passInterval()
					}
					w.wantHoldersContexts()
					if saved, err := resyncfile.Read(r.cfg.DataDir); err != nil || saved.Displaced != nil {
						w.t.Errorf("the file still has %v, %v", saved, err)
					}
				})
			})
		}
	}
}

func TestDisplacementOfAnEarlierRegistrationIsIgnored(t *testing.T) {
	runWorld(t, func(w *world) {
		r, _, _ := w.loseQuorum()
		since := r.cfg.State().Node("w1").Since
		r.stopDisplaced([]resyncfile.Displaced{
			{Worker: "w1", Since: since - 1, Alias: "localhost", Path: "/a"},
			{Worker: "w1", Since: since, Alias: "localhost", Path: "/undeployed"},
			{Worker: "removed", Since: since, Alias: "localhost", Path: "/a"},
		})
		w.wantHoldersContexts()
	})
}
