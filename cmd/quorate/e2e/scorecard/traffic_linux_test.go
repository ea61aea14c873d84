//go:build check

package scorecard

import (
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/sitetest"
)

const (
	// visitInterval is the time between two requests of a shopper or a visitor.
	visitInterval = time.Second
	// visitorsPerSecond is the rate at which sessions start.
	visitorsPerSecond = 2
	// patience is how long a client waits for a response. It differs from the ten seconds for which a
	// short fault lasts on the last worker.
	patience = 15 * time.Second
)

// A column is the clients of one load balancer. All columns get their requests at the same instants,
// however slow the responses are.
//
// A shopper returns every second with a session that began before the event, and keeps its ID whatever
// happens. It stands for all users of its worker, each of whom notices the event only once. A visitor
// starts a session, and sends one POST in it through the next replica. Like a front-end load balancer,
// a client tries the next address if one does not listen. It repeats nothing else.
type column struct {
	name      string
	addresses []string
	shoppers  []shopper

	shopperLoad *loadgen.Load // nil if there are no shoppers
	visitorLoad *loadgen.Load
	webSockets  []*webSocket

	mu     sync.Mutex
	probes loadgen.Records // the requests, messages and commands of the event itself
}

// A shopper is a client of one address, with a session on one worker.
type shopper struct {
	address string
	worker  *worker
	session string
}

// sessionRequest starts or continues a session in the shop.
func (s *shop) sessionRequest() loadgen.Request {
	return loadgen.Request{Host: shopSite, Path: s.context + "/session", Check: sitetest.SessionRequest.Check}
}

// probe sends one request outside the load. The session can be empty.
func (s *shop) probe(address, session string, request loadgen.Request, timeout time.Duration) loadgen.Record {
	cfg := loadgen.Config{Sessions: true, Fresh: true, Timeout: timeout}
	if s.certificate != nil && s.isBalancer(address) {
		cfg.TLS = s.clientTLS()
	}
	client := loadgen.NewClient(cfg)
	if session != "" {
		client.SetSession(session)
	}
	return client.SendTo(address, request)
}

func (s *shop) isBalancer(address string) bool {
	return slices.ContainsFunc(s.columns, func(c *column) bool { return slices.Contains(c.addresses, address) })
}

// getDirectly starts a session on a worker, without a load balancer.
func (s *shop) getDirectly(w *worker) loadgen.Record {
	return s.probe(w.directAddress(), "", s.sessionRequest(), patience)
}

// openSessions starts a session on each worker for each address, and waits until all are routed. An
// event thus never begins with a column that is already failing.
func (c *column) openSessions(s *shop) {
	for _, w := range s.shopWorkers() {
		for _, address := range c.addresses {
			first := s.getDirectly(w)
			s.must(first.Err)
			u := shopper{address: address, worker: w, session: first.NewSession}
			e2ekit.WaitFor(s.t, e2ekit.Timeout, c.name+" to use "+w.route, func() error { return s.probeSession(u).Err })
			c.shoppers = append(c.shoppers, u)
		}
	}
}

// probeSession sends a request of a shopper, which fails unless it reaches the shopper's worker.
func (s *shop) probeSession(u shopper) loadgen.Record {
	r := s.probe(u.address, u.session, s.sessionRequest(), patience)
	if r.Err == nil && r.Worker != u.worker.route {
		r.Err = errors.New("the session has reached " + r.Worker)
	}
	return r
}

// openWebSockets connects to the last worker through each address. Most events concern the first
// worker, so these are the connections of bystanders.
func (c *column) openWebSockets(s *shop) {
	if s.hasOnlyVisitors {
		return
	}
	for _, u := range c.shoppers[len(c.shoppers)-len(c.addresses):] {
		c.webSockets = append(c.webSockets, s.openWebSocket(u))
	}
}

// startTraffic starts the arrivals. It must not block, or the next column's would lag behind.
func (c *column) startTraffic(s *shop) {
	cfg := loadgen.Config{Targets: c.addresses, Sessions: true, Fresh: true, Failover: true, MayFail: true, Timeout: patience, TLS: s.clientTLS()}
	get := s.sessionRequest()
	post := get
	post.Method = http.MethodPost
	post.Body = "item=1"

	visitors := cfg
	visitors.Rate = visitorsPerSecond
	visitors.Visit = func(client *loadgen.Client) {
		if client.Send(get).IsServed() && client.Pause(visitInterval) {
			client.NextTarget()
			client.Send(post)
		}
	}
	if s.loadsScripts {
		visitors.Rate = pageLoadsPerSecond
		visitors.Visit = s.loadPageAndScript
	}
	c.visitorLoad = loadgen.Start(s.t, visitors)
	if s.hasOnlyVisitors {
		return
	}

	// Client k starts with address k modulo their number, which is the order of the shoppers.
	shoppers := cfg
	shoppers.Rate = float64(len(c.shoppers)) / visitInterval.Seconds()
	shoppers.Visit = func(client *loadgen.Client) {
		client.SetSession(c.shoppers[client.ID%len(c.shoppers)].session)
		client.Send(get)
	}
	c.shopperLoad = loadgen.Start(s.t, shoppers)
}

// stopTraffic ends the arrivals, and waits for the last response.
func (c *column) stopTraffic() {
	for _, w := range c.webSockets {
		w.close()
	}
	var stopping sync.WaitGroup
	for _, load := range []*loadgen.Load{c.shopperLoad, c.visitorLoad} {
		if load != nil {
			stopping.Go(func() { load.Stop() })
		}
	}
	stopping.Wait()
}

// record adds a request of the event itself to the figures.
func (c *column) record(r loadgen.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.probes = append(c.probes, r)
}

// recordAction adds a command or a message to the figures, as if it were a request. It is never slow.
func (c *column) recordAction(what string, began time.Time, err error) {
	c.record(loadgen.Record{Request: loadgen.Request{Method: what}, Sent: began, Err: err})
}

// probeAll sends a request to each address of every column, and records the results.
func (s *shop) probeAll(session string, request loadgen.Request) {
	for _, c := range s.columns {
		for _, address := range c.addresses {
			c.record(s.probe(address, session, request, patience))
		}
	}
}

// probeWorker records, for each address of every column, whether a new session reaches a worker.
func (s *shop) probeWorker(w *worker) {
	first := s.getDirectly(w)
	s.must(first.Err)
	for _, c := range s.columns {
		for _, address := range c.addresses {
			c.record(s.probeSession(shopper{address: address, worker: w, session: first.NewSession}))
		}
	}
}

// records returns the requests that have ended, without the attempts at an address that did not listen.
func (c *column) records() loadgen.Records {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := slices.Concat(c.probes, c.visitorLoad.Records())
	if c.shopperLoad != nil {
		all = append(all, c.shopperLoad.Records()...)
	}
	slices.SortFunc(all, func(a, b loadgen.Record) int { return a.Sent.Compare(b.Sent) })
	return all.Where(func(r loadgen.Record) bool { return r.Excuse == "" })
}
