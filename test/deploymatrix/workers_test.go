package deploymatrix

import (
	"cmp"
	"math"
	"time"

	"github.com/quorate/quorate/fsm"
)

const (
	startupTime   = 5 * time.Second
	medianLatency = 40 * time.Millisecond
	// backgroundErrors is the share of requests that fail with any version.
	backgroundErrors = 0.002
)

// A worker is a server with one release of the application.
type worker struct {
	name, domain string
	version
	number int // of its release

	isUp      bool
	life      int // changes with each start and stop, which loses the sessions
	started   time.Time
	readyAt   time.Time // when its first request ends
	failing   float64   // see version.outage
	inFlight  map[*request]bool
	lastUsed  time.Time
	hadMishap bool // its last stop was a crash that has nothing to do with the release

	hasDrained bool // a roll has found it idle, and has not drained or released it since
}

func (x *worker) isHealthy() bool { return x.isUp && time.Since(x.started) >= x.warmUp }

func (w *world) addWorker(name, domain string) *worker {
	w.workers[name] = &worker{name: name, domain: domain, inFlight: map[*request]bool{}}
	return w.workers[name]
}

// later calls f after a delay, unless the worker has been stopped or started since.
func (w *world) later(x *worker, d time.Duration, f func()) {
	life := x.life
	w.after(d, func() {
		if x.life == life {
			f()
		}
	})
}

// send sends a worker's messages, and repeats them until there is a leader.
func (w *world) send(x *worker, commands ...fsm.Command) {
	if !w.hasLeader() {
		w.later(x, time.Second, func() { w.send(x, commands...) })
		return
	}
	for _, c := range commands {
		c.Origin, c.Route = fsm.FromWorker, fsm.JVMRoute(x.name)
		w.mustApply(c)
	}
}

func (w *world) start(x *worker) {
	x.isUp, x.started, x.readyAt = true, time.Now(), time.Time{}
	paths := []fsm.Path{path}
	if w.version.breaksOther {
		paths = append(paths, otherPath)
	}
	x.life++
	w.send(x, fsm.Command{Op: fsm.OpConfig, Config: &fsm.NodeConfig{Type: "http", Host: x.name, Port: 8080, Domain: x.domain,
		Sticky: true, Cookie: "JSESSIONID", PathParam: "jsessionid", MaxAttempts: 1}},
		fsm.Command{Op: fsm.OpEnable, Aliases: []string{"localhost"}, Contexts: paths}, fsm.Command{Op: fsm.OpStatus, Load: 100})
	if x.lifetime > 0 {
		w.later(x, x.lifetime, func() {
			w.noteFault(x)
			w.crash(x)
			if x.restarts {
				w.later(x, startupTime, func() { w.start(x) })
			}
		})
	}
}

func (w *world) crash(x *worker) {
	x.isUp = false
	x.life++
	for r := range x.inFlight {
		w.complete(r, connectionLost)
	}
}

// stop stops a worker in an orderly way.
func (w *world) stop(x *worker) {
	x.hadMishap = false
	w.crash(x)
	w.send(x, fsm.Command{Op: fsm.OpRemove, Whole: true})
}

// deploy restarts a worker with the release in progress.
func (w *world) deploy(x *worker) {
	w.stop(x)
	x.version, x.number, x.failing = w.current.version, w.current.number, 0
	if x.neverStarts {
		w.noteFault(x)
		return
	}
	w.later(x, startupTime, func() { w.start(x) })
}

// crashAnyWorker crashes a running worker of either version, which restarts after 20 seconds.
func (w *world) crashAnyWorker() {
	nodes := w.table.Nodes()
	if x := w.workers[nodes[w.IntN(len(nodes))].Route]; x.isUp {
		x.hadMishap = true
		w.crash(x)
		w.later(x, 20*time.Second, func() {
			// As the guide asks, a version that has lost does not restart by itself, because that looks like a deployment.
			if w.method == rolling || x.number == w.current.number || x.number == w.current.previousNumber {
				w.start(x)
			}
		})
	}
}

// The statuses that stand for no response or an incomplete one, and for an error that any version can have.
const (
	connectionLost  = 502
	clientGaveUp    = 504
	cutOff          = 598
	backgroundError = 599
)

// usualRedirect is the status of a redirect that the application intends.
const usualRedirect = 303

// respond returns how a worker responds to a request, and when.
func (w *world) respond(x *worker, c *client) (status int, took time.Duration) {
	age := time.Since(x.started)
	took = time.Duration(float64(medianLatency) * math.Exp(0.5*w.NormFloat64()))
	if age < x.slowFor {
		took *= 10
	}
	if w.version.static > 0 {
		if w.Float64() < w.version.static {
			return 200, time.Millisecond
		}
		took *= 5
	}
	x.readyAt = cmp.Or(x.readyAt, time.Now().Add(x.firstRequest))
	took += max(0, time.Until(x.readyAt))
	switch {
	case x.hangs:
		return clientGaveUp, 30 * time.Second
	case age < x.warmUp:
		return 503, took
	case c.usesOther && x.breaksOther:
		w.noteFault(x)
		return 500, took
	case c.isScanner:
		return 404, took
	case w.Float64() < x.faulty:
		return x.status, took
	case w.Float64() < backgroundErrors+x.failing:
		return backgroundError, took
	case w.version.redirects > 0 && w.Float64() < w.version.redirects:
		return usualRedirect, took
	}
	return 200, took
}

// noteFault records that a worker has shown the fault of its version.
func (w *world) noteFault(x *worker) {
	if o := w.current; x.isBad && x.number == o.number && o.faultShown.IsZero() {
		o.faultShown = time.Now()
	}
}
