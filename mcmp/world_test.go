package mcmp

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/proxy/route"
)

// A world has replicas with real routing tables, and instances that behave like the mod_cluster client. It
// needs virtual time.
type world struct {
	t         *testing.T
	instances []*instance
	trace     []string

	mu       sync.Mutex // guards the replicas and their logs
	replicas []*replica
}

// A sharedLog stands in for the Raft log of one cluster.
type sharedLog struct {
	states  []*fsm.State
	results [][]fsm.Result // results[i] has led to states[i+1]
}

type replica struct {
	*Server
	log     *sharedLog
	applied int
	isCut   bool
	table   *route.Table
	updater route.Updater
	stop    func()
}

// newLog returns a log in which the balancer "declared" has a site, which routes to only some of propertyPaths.
func (w *world) newLog() *sharedLog {
	s := newState(w.t)
	settings := *s.Settings()
	settings.Sites = []fsm.Site{{Hosts: []string{"declared.example"}, Path: "/a", Balancer: "declared"}}
	s, result := fsm.Preview(s, fsm.Command{Op: fsm.OpSettings, Settings: &settings})
	if result.Mess != "" {
		w.t.Fatal(result.Mess)
	}
	return &sharedLog{states: []*fsm.State{s}}
}

func (w *world) addReplica(log *sharedLog) *replica {
	r := &replica{log: log, table: route.Compile(log.states[0], route.Options{})}
	var err error
	r.Server, err = New(Config{
		Name:    fmt.Sprint("lb", len(w.replicas)),
		Rate:    -1,
		Propose: func(_ context.Context, c fsm.Command) (fsm.Result, error) { return w.propose(r, c) },
		State:   func() *fsm.State { return w.tableOf(r).State() },
		Local:   func() *fsm.State { return w.tableOf(r).LocalState() },
		Read: func(context.Context) (*fsm.State, time.Duration, error) {
			w.mu.Lock()
			defer w.mu.Unlock()
			if r.isCut {
				return r.table.State(), time.Second, nil
			}
			r.catchUp()
			return r.table.State(), 0, nil
		},
		Check: func(_ context.Context, worker fsm.JVMRoute) error {
			if x := w.runningAs(w.tableOf(r).Record(worker)); x == nil || !x.reaches(r) {
				return os.ErrDeadlineExceeded
			}
			return nil
		},
		CheckAddress: func(context.Context, string, string, int) error { return nil },
		InFlight:     func(context.Context, fsm.JVMRoute, fsm.Path) int { return 0 },
		Counters:     func(fsm.JVMRoute) Counters { return Counters{} },
		Gone:         func(worker fsm.JVMRoute) bool { return w.isGone(r, worker) },
		Override:     func(c fsm.Command) { w.locked(func() { r.take(r.updater.Override(r.table, c)) }) },
		Agreed:       func(worker fsm.JVMRoute) { w.locked(func() { r.take(r.updater.Agreed(r.table, worker)) }) },
		PeerDoubt:    func(worker fsm.JVMRoute) int64 { return w.peerDoubt(r, worker) },
	})
	if err != nil {
		w.t.Fatal(err)
	}
	w.replicas = append(w.replicas, r)
	w.run(r)
	return r
}

func (w *world) run(r *replica) {
	ctx, stop := context.WithCancel(w.t.Context())
	r.stop = stop
	go r.Run(ctx)
}

// restart replaces the server of r with one that has only the log and the given data directory.
func (w *world) restart(r *replica, dataDir string) {
	w.trace = append(w.trace, r.cfg.Name+" restarts")
	r.stop()
	synctest.Wait()
	w.locked(func() { r.table, r.updater = route.Compile(r.table.State(), route.Options{}), route.Updater{} })
	cfg := r.cfg
	cfg.DataDir = dataDir
	var err error
	r.Server, err = New(cfg)
	if err != nil {
		w.t.Fatal(err)
	}
	w.run(r)
	w.t.Cleanup(synctest.Wait) // the last save must precede the removal of the directory
	for _, x := range w.instances {
		for _, l := range x.links {
			if l.to == r {
				l.conn = nil
			}
		}
	}
}

func (w *world) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

func (w *world) tableOf(r *replica) (t *route.Table) {
	w.locked(func() { t = r.table })
	return t
}

func (r *replica) take(t *route.Table, _ []fsm.JVMRoute) {
	if t != nil {
		r.table = t
	}
}

func (r *replica) catchUp() {
	for ; r.applied < len(r.log.results); r.applied++ {
		r.take(r.updater.Apply(r.table, r.log.states[r.applied+1], r.log.results[r.applied]))
	}
}

func (w *world) propose(r *replica, c fsm.Command) (fsm.Result, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if result, idle := fsm.Idle(r.table.State(), c); idle && c.Op == fsm.OpStatus && result.Code == fsm.OK {
		return result, nil // like raftnode.Replica.Propose
	}
	if r.isCut {
		return fsm.Result{}, ErrNoLeader
	}
	last := r.log.states[len(r.log.results)]
	next, results, err := fsm.Apply(last, fsm.Entry{Schema: last.Schema(), Time: time.Now().UnixMilli(), Commands: []fsm.Command{c}})
	r.log.states, r.log.results = append(r.log.states, next), append(r.log.results, results)
	for _, other := range w.replicas {
		if !other.isCut {
			other.catchUp()
		}
	}
	return results[0], err
}

func (w *world) peerDoubt(r *replica, worker fsm.JVMRoute) (latest int64) {
	for _, peer := range w.replicas {
		if peer != r && peer.log == r.log && peer.isCut == r.isCut {
			latest = max(latest, peer.Doubts()[worker])
		}
	}
	return latest
}

func (w *world) isGone(r *replica, worker fsm.JVMRoute) bool {
	st := w.tableOf(r).State()
	if r.isCut {
		st = w.tableOf(r).LocalState()
	}
	holder := w.runningAs(localstate.Live(st, worker))
	return holder == nil || !holder.reaches(r)
}

// runningAs returns the running instance with the route and address of n, or nil.
func (w *world) runningAs(n *fsm.Node) *instance {
	for _, x := range w.instances {
		if n != nil && x.isRunning && x.route == n.Route && x.host == n.Config.Host {
			return x
		}
	}
	return nil
}

func (w *world) setCut(r *replica, isCut bool) {
	w.trace = append(w.trace, fmt.Sprint(r.cfg.Name, " cut: ", isCut))
	w.locked(func() { r.isCut = isCut })
}

// passInterval lets one status interval pass, at whose end each instance reports.
func (w *world) passInterval() {
	w.trace = append(w.trace, "interval")
	time.Sleep(defaultPeriod)
	synctest.Wait()
	for _, x := range w.instances {
		x.report()
	}
}

// contextsAt returns the status of each context by which r routes to a worker.
func (w *world) contextsAt(r *replica, worker fsm.JVMRoute) map[fsm.Path]fsm.Status {
	all := map[fsm.Path]fsm.Status{}
	if n := w.tableOf(r).Record(worker); n != nil {
		for _, v := range n.AsRegistered().VHosts {
			for _, c := range v.Contexts {
				all[c.Path] = c.Status
			}
		}
	}
	return all
}

// An instance is one process of a worker.
type instance struct {
	w            *world
	route        fsm.JVMRoute
	host, source string
	settings     string // further fields of CONFIG
	load         int
	contexts     map[fsm.Path]fsm.Status
	idleVersions map[fsm.Path]bool // the paths that also have a parallel version that does not run
	links        []*link
	site         *replica // it reaches the replicas on the same side of a partition; all if nil
	isRunning    bool
	errors       int // the number of rejected messages
}

// A link is an entry of an instance's proxy list.
type link struct {
	to    *replica
	proxy proxyAddress
	conn  *conn // nil while it is closed
	isOK  bool  // false after an error, until INFO succeeds
}

func (w *world) addInstance(worker fsm.JVMRoute, host string, proxies ...*replica) *instance {
	x := &instance{w: w, route: worker, host: host, source: host, load: 100, contexts: map[fsm.Path]fsm.Status{"/a": fsm.Enabled, "/b": fsm.Enabled}}
	for _, r := range proxies {
		x.links = append(x.links, &link{to: r})
	}
	w.instances = append(w.instances, x)
	return x
}

func (x *instance) reaches(r *replica) bool { return x.site == nil || x.site.isCut == r.isCut }

// A silentConn is a connection on which no further data arrives.
type silentConn struct {
	net.Conn
	isClosed bool
}

func (*silentConn) SetReadDeadline(time.Time) error { return nil }

func (c *silentConn) Read([]byte) (int, error) {
	if c.isClosed {
		return 0, io.EOF
	}
	return 0, os.ErrDeadlineExceeded
}

func newSilentConn(s *Server) *conn {
	c := &conn{Conn: new(silentConn), first: true, number: s.accepted.Add(1), silentSince: time.Now()}
	c.r.from = c.Conn
	return c
}

// deliver passes a message to a server. The connection is nil for a script.
func deliver(s *Server, c *conn, source, method, target, body string) (text string, rep reply) {
	return deliverThrough(proxyAddress{}, s, c, source, method, target, body)
}

func deliverThrough(proxy proxyAddress, s *Server, c *conn, source, method, target, body string) (text string, rep reply) {
	req := &request{path: target, body: []byte(body), proxy: proxy}
	req.grant, _ = s.grantFor(target)
	if c != nil {
		req.worker, req.workerConn, req.first = true, c, c.first
		defer func() { c.first, c.silentSince = false, time.Now() }()
	}
	if method == "INFO" {
		req.body = nil
	}
	rep = s.handleMessage(context.Background(), netip.MustParseAddr(source), method, req)
	out := bytes.NewBuffer(rep.body)
	if rep.stream != nil {
		rep.stream(out)
	}
	return out.String(), rep
}

func (x *instance) send(l *link, method, target, fields string) (text string) {
	if (!l.isOK && method != "INFO") || !x.reaches(l.to) {
		l.isOK, l.conn = false, nil
		return ""
	}
	if l.conn == nil {
		l.conn = newSilentConn(l.to.Server)
	}
	time.Sleep(time.Millisecond)
	synctest.Wait()
	text, rep := deliverThrough(l.proxy, l.to.Server, l.conn, x.source, method, target, "JVMRoute="+string(x.route)+fields)
	x.w.trace = append(x.w.trace, fmt.Sprintf("%s at %s to %s #%d: %s %s %s: %v", x.route, x.host, l.to.cfg.Name, l.conn.number, method, target, fields, rep.err))
	l.isOK = rep.err == nil
	if !l.isOK {
		l.conn = nil
		x.errors++
	}
	return text
}

func appFields(p fsm.Path) string { return "&Alias=localhost&Context=" + string(p) }

func (x *instance) broadcast(method, target, fields string) {
	for _, l := range x.links {
		x.send(l, method, target, fields)
	}
}

var (
	infoNodeLine    = regexp.MustCompile(`Node: \[(\d+)\],Name: (\w+),`)
	infoContextLine = regexp.MustCompile(`Context: \[(\d+):\S+ Context: (\S+), Status: (\w+)`)
)

// register sends INFO, and corrects what differs.
func (x *instance) register(l *link) {
	info, shown := x.send(l, "INFO", "/", ""), map[fsm.Path]string{}
	for _, node := range infoNodeLine.FindAllStringSubmatch(info, -1) {
		for _, c := range infoContextLine.FindAllStringSubmatch(info, -1) {
			if node[2] == string(x.route) && c[1] == node[1] {
				shown[fsm.Path(c[2])] = c[3]
			}
		}
	}
	for _, p := range slices.Sorted(maps.Keys(shown)) {
		if x.contexts[p] == 0 {
			x.send(l, "REMOVE-APP", "/", appFields(p))
		}
	}
	x.send(l, "CONFIG", "/", "&Host="+x.host+"&Port=8080&Type=http"+x.settings)
	for _, p := range slices.Sorted(maps.Keys(x.contexts)) {
		switch {
		case shown[p] == x.contexts[p].String():
		case x.contexts[p] == fsm.Enabled:
			x.send(l, "ENABLE-APP", "/", appFields(p))
		default:
			x.send(l, "STOP-APP", "/", appFields(p))
		}
		if x.idleVersions[p] && (shown[p] == "" || shown[p] == "ENABLED") {
			x.send(l, "STOP-APP", "/", appFields(p))
		}
	}
}

func (x *instance) report() {
	if !x.isRunning {
		return
	}
	for _, l := range x.links {
		if !l.isOK {
			x.register(l)
		}
	}
	x.broadcast("STATUS", "/", fmt.Sprint("&Load=", x.load))
}

func (x *instance) start() {
	x.isRunning = true
	x.report()
}

func (x *instance) deploy(p fsm.Path) {
	x.contexts[p] = fsm.Enabled
	x.broadcast("ENABLE-APP", "/", appFields(p))
}

func (x *instance) stop(p fsm.Path) {
	x.broadcast("DISABLE-APP", "/", appFields(p))
	x.broadcast("STOP-APP", "/", appFields(p))
	x.contexts[p] = fsm.Stopped
}

func (x *instance) undeploy(p fsm.Path) {
	x.stop(p)
	x.broadcast("REMOVE-APP", "/", appFields(p))
	delete(x.contexts, p)
}

func (x *instance) shutDown() {
	installed := maps.Clone(x.contexts)
	for _, p := range slices.Sorted(maps.Keys(installed)) {
		x.undeploy(p)
	}
	x.broadcast("REMOVE-APP", "/*", "")
	x.contexts = installed
	x.crash()
}

func (x *instance) crash() {
	x.isRunning = false
	for _, l := range x.links {
		l.isOK, l.conn = false, nil
	}
}

// reconnect closes the connections in a way that the client does not take for an error.
func (x *instance) reconnect() {
	for _, l := range x.links {
		l.conn = nil
	}
}
