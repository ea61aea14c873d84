package mcmp

import (
	"fmt"
	"testing"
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
