package mcmp

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// A script copies the User-Agent of the mod_cluster client, and opens a connection for each message.
type script struct {
	w      *world
	source string
}

// startScript starts a cluster of three replicas, and returns a script on the host of its worker.
func (w *world) startScript() script {
	log := w.newLog()
	for range 3 {
		w.addReplica(log)
	}
	return script{w, "10.0.0.1"}
}

// send fails the test unless the message succeeds.
func (x script) send(r *replica, method, fields string) {
	x.w.t.Helper()
	x.sendOn(newSilentConn(r.Server), r, method, fields)
}

func (x script) sendOn(c *conn, r *replica, method, fields string) {
	x.w.t.Helper()
	_, rep := deliver(r.Server, c, x.source, method, "/", "JVMRoute=w1"+fields)
	x.w.trace = append(x.w.trace, fmt.Sprintf("script to %s: %s %s: %v", r.cfg.Name, method, fields, rep.err))
	if rep.err != nil {
		x.w.t.Fatalf("%s %s at %s: %v", method, fields, r.cfg.Name, rep.err)
	}
}

func (x script) register(r *replica) {
	x.w.t.Helper()
	x.send(r, "CONFIG", configAtPort(8080))
	x.send(r, "ENABLE-APP", appFields("/a"))
	x.send(r, "STATUS", "&Load=50")
}

func configAtPort(port int) string { return fmt.Sprint("&Host=10.0.0.1&Type=http&Port=", port) }

// lagBehind leaves a follower without the changes that happen during a call.
func (w *world) lagBehind(follower *replica, change func()) {
	w.setCut(follower, true)
	change()
	w.setCut(follower, false)
}

func TestScriptRemovesThroughAnyReplica(t *testing.T) {
	for name, prepare := range map[string]func(script, *replica){
		"has never heard the route": func(script, *replica) {},
		"has restarted":             func(x script, r *replica) { x.w.restart(r, "") },
		"receives a periodic STATUS": func(x script, r *replica) {
			for range 3 {
				x.w.passInterval()
				x.send(r, "STATUS", "&Load=50")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			runWorld(t, func(w *world) {
				x := w.startScript()
				x.register(w.replicas[0])
				prepare(x, w.replicas[1])
				x.send(w.replicas[1], "REMOVE-APP", appFields("/a"))
				for range 3 {
					w.wantEffective("/a", notDeployed)
					for _, r := range w.replicas {
						x.send(r, "STATUS", "&Load=50")
					}
					w.passInterval()
				}
			})
		})
	}
}

func TestStatusOfAScriptSucceedsAtALaggingFollower(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startScript()
		x.register(w.replicas[0])
		w.lagBehind(w.replicas[1], func() { x.send(w.replicas[0], "ENABLE-APP", appFields("/b")) })
		x.send(w.replicas[1], "STATUS", "&Load=50")
	})
}

func TestScriptChangesItsPortBesideALaggingFollower(t *testing.T) {
	for method, fields := range map[string]string{"STATUS": "&Load=50", "ENABLE-APP": appFields("/b")} {
		t.Run(method, func(t *testing.T) {
			runWorld(t, func(w *world) {
				x := w.startScript()
				x.register(w.replicas[0])
				w.lagBehind(w.replicas[1], func() { x.send(w.replicas[0], "CONFIG", configAtPort(8081)) })
				w.passInterval()
				x.send(w.replicas[1], method, fields)
				for _, r := range w.replicas {
					x.send(r, "STATUS", "&Load=60")
				}
			})
		})
	}
}

// A periodic STATUS from a background loop can overtake another message, which then looks late.
func TestStatusOfAScriptMayOvertakeItsChange(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startScript()
		r := w.replicas[0]
		x.register(r)
		overtaken := newSilentConn(r.Server)
		x.send(r, "STATUS", "&Load=50")
		x.sendOn(overtaken, r, "ENABLE-APP", appFields("/b"))
		x.send(r, "STATUS", "&Load=50")
		w.wantEffective("/b", fsm.EffEnabled)
	})
}

func TestScriptWithOneConnectionAndNoInfoRemovesAtOnce(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startScript()
		r := w.replicas[0]
		x.register(r)
		x.send(r, "ENABLE-APP", appFields("/b"))
		kept := newSilentConn(r.Server)
		for _, p := range []fsm.Path{"/a", "/b"} {
			x.sendOn(kept, r, "REMOVE-APP", appFields(p))
			w.wantEffective(p, notDeployed)
			x.sendOn(kept, r, "STATUS", "&Load=50")
		}
	})
}

func TestEveryMessageOfAScriptSucceedsAndTakesEffect(t *testing.T) {
	statusAfter := map[string]fsm.Status{"ENABLE-APP": fsm.Enabled, "DISABLE-APP": fsm.Disabled, "STOP-APP": fsm.Stopped}
	forEachSequence(t, func(w *world, random *rand.Rand) {
		x := w.startScript()
		x.source = pick(random, "10.0.0.1", "10.0.0.9")
		x.register(w.replicas[0])
		want := map[fsm.Path]fsm.Status{"/a": fsm.Enabled}
		for range 40 {
			r := pick(random, w.replicas...)
			p := pick(random, propertyPaths...)
			method := pick(random, "ENABLE-APP", "ENABLE-APP", "DISABLE-APP", "STOP-APP")
			step := pick(random, w.passInterval,
				func() { w.restart(r, "") },
				func() { x.send(r, "INFO", "") },
				func() { x.send(r, "CONFIG", configAtPort(pick(random, 8080, 8081))) },
				func() { x.send(r, "STATUS", pick(random, "&Load=50", "&Load=60")) },
				func() { x.send(r, "STATUS", "&Load=50") },
				func() {
					x.send(r, method, appFields(p))
					want[p] = statusAfter[method]
				},
				func() {
					x.send(r, "REMOVE-APP", appFields(p))
					delete(want, p)
				},
			)
			follower := pick(random, w.replicas...)
			if follower == r {
				step()
			} else {
				w.lagBehind(follower, step)
			}
			stored := r.log.states[len(r.log.results)].Node("w1")
			got := map[fsm.Path]fsm.Status{}
			for _, c := range contextsOf(stored) {
				got[c.path] = c.status
			}
			if !maps.Equal(got, want) {
				w.t.Fatalf("the log has %v, want %v", got, want)
			}
		}
	})
}
