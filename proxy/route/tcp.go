package route

import (
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/rules"
)

// The contexts of TCP workers are in a tree of their own, Table.tcpPaths, and their virtual hosts are in no index.
// No request can therefore find a TCP worker, and no connection another one. Rules, sites and aliases do not
// apply to connections. The remaining steps of a decision are those of a request without a session.

// tcpAliases is the alias set of every TCP worker.
var tcpAliases = newAliases(nil, false)

// noRules is what connections match. It is never modified.
var noRules rules.Matched

// NewTCPRequest returns the Request for a connection to a TCP listener of the balancer.
func NewTCPRequest(balancer string) Request { return newTCPRequest(string(fsm.TCPPath(balancer))) }

func newTCPRequest(path string) Request {
	// PartialBody keeps the connection out of the experiments of outlier detection, which judge responses.
	return Request{Path: Path{Match: path}, PartialBody: true, isTCP: true, rulePath: path, matched: &noRules}
}

// IsTCP reports whether f stands for a connection to a TCP listener.
func (f *Request) IsTCP() bool { return f.isTCP }

// requestFor returns a request without a session that is routed to the application with a host and a context path.
func requestFor(host, path string) Request {
	if fsm.Path(path).IsTCP() {
		return newTCPRequest(path)
	}
	return Request{host: host, Path: Path{Match: path}}
}

// canBelongTo reports whether f has the protocol of the application with the given path.
func (f *Request) canBelongTo(path string) bool { return f.isTCP == fsm.Path(path).IsTCP() }

// pathsFor returns the tree for a context path.
func (t *Table) pathsFor(path string) *trie[*pathGroup] {
	if fsm.Path(path).IsTCP() {
		return &t.tcpPaths
	}
	return &t.paths
}

// fillTCPEntries is fillEntries for a TCP worker. It ignores all contexts but that of the worker's balancer, and
// the lingering ones, which serve only sessions.
func (w *worker) fillTCPEntries(n *fsm.Node) {
	path := fsm.TCPPath(n.Config.Balancer)
	for i := range n.VHosts {
		v := &n.VHosts[i]
		for j := range v.Contexts {
			if c := &v.Contexts[j]; c.Path == path && len(w.entries) == 0 {
				w.addEntry(tcpAliases, new(string), contextID{v.ID, path}, int64(v.ID), contextStatus(n.Effective(c)))
			}
		}
	}
}

// TCPContext returns the context of a TCP worker, or nil if n has none.
func (t *Table) TCPContext(n *Node) *Context {
	if !n.isTCP {
		return nil
	}
	w, ok := t.nodes.get(n.Route)
	if !ok || len(w.entries) == 0 {
		return nil
	}
	return w.entries[0].context
}

// HasTCPCheck reports whether the application of a connection has workers and a health check.
func (t *Table) HasTCPCheck(f *Request) bool {
	if !t.hasApplications {
		return false
	}
	g, _ := t.tcpPaths.get(f.Path.Match)
	return g != nil && len(g.hostGroups) > 0 && g.hostGroups[0].anyContext().Application().Check().IsEnabled()
}

// MayBeLastResort reports whether a TCP worker gets connections while no worker passes the health check. It does if it
// has passed, or has served before there was a check, and no other worker has superseded it since.
func (c *Context) MayBeLastResort() bool { return c.mayBeLastResort.Load() }

// SetLastResort sets the result of MayBeLastResort.
func (c *Context) SetLastResort(on bool) { c.mayBeLastResort.Store(on) }

// NoteConnection records that the worker has accepted a client's connection, so that adding a health check which
// fails everywhere does not take the application down.
func (c *Context) NoteConnection() {
	if !c.MayBeLastResort() && !c.Application().Check().IsEnabled() {
		c.SetLastResort(true)
	}
}

// LastResorts lists the TCP workers for which MayBeLastResort is true. A process reports them to its successor.
func (t *Table) LastResorts() (routes []string) {
	for _, n := range t.Nodes() {
		if c := t.TCPContext(n); c != nil && c.MayBeLastResort() {
			routes = append(routes, n.Route)
		}
	}
	return routes
}

// InheritLastResorts applies the LastResorts of a replaced process.
func (t *Table) InheritLastResorts(routes []string) {
	for _, n := range t.Nodes() {
		if c := t.TCPContext(n); c != nil && slices.Contains(routes, n.Route) {
			c.SetLastResort(true)
		}
	}
}

// decideForConnection implements decide for a connection.
func (d *Decision) decideForConnection(t *Table, f *Request, tr *trace) {
	g, _ := t.tcpPaths.get(f.Path.Match)
	d.Path = f.Path.Match
	if tr != nil {
		tr.group = g
	}
	hold, _ := t.appHoldFor(f, new(contextFilter), g)
	if hold != nil { // no connection has a session, so a drain admits none either
		d.respondOnHold(hold, tr)
		return
	}
	if g == nil {
		d.respondWithoutTCPWorker(t, f, tr)
		return
	}
	e := selection{table: t, tried: f.tried}
	d.findBalancer(&e, f, g, nil, tr)
	if d.Why != None {
		return
	}
	if t.trials.byPath != nil {
		d.joinRollout(&e, f)
	}
	best := d.balance(&e, f, tr)
	if best == nil {
		d.Status = http.StatusServiceUnavailable
		return
	}
	d.forwardTo(best, &e, f)
}

func (d *Decision) respondWithoutTCPWorker(t *Table, f *Request, tr *trace) {
	if missing := t.missingTCPApp(f.Path.Match); missing != nil {
		d.respondMissing(missing, tr)
		return
	}
	d.respondLocally(NoWorker, http.StatusServiceUnavailable)
	if tr != nil {
		balancer, _ := fsm.Path(f.Path.Match).TCPBalancer()
		tr.add("choose", "the balancer %s has no worker with a tcp:// address; see `quorate workers`", balancer)
	}
}

// missingTCPApp returns the expected application with a TCP path, or nil.
func (t *Table) missingTCPApp(path string) *expectedApp {
	for _, chunk := range t.expected.outages {
		if a := firstAt(chunk, path); a != nil {
			return a
		}
	}
	return firstAt(t.expected.required, path)
}

// firstAt returns the first application with the path in a sorted list, or nil.
func firstAt(list []*expectedApp, path string) *expectedApp {
	at, found := slices.BinarySearchFunc(list, path, func(a *expectedApp, path string) int { return strings.Compare(a.path, path) })
	if !found {
		return nil
	}
	return list[at]
}
