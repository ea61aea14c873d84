//go:build check || soak

package appserver

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// Faults lists the situations in which a server refuses requests although its last MCMP message
// asks for them. No load balancer can avoid these failures, so they are counted separately.
type Faults struct {
	EnablesEarly    bool // on deployment, it sends ENABLE-APP first, and responds with 404 until that is complete
	DisablesLate    bool // on shutdown, it responds with errors before it has sent DISABLE-APP and STOP-APP
	OmitsStop       bool // it stops an application after DISABLE-APP, without sending STOP-APP
	RefusesSessions bool // on shutdown, it responds to its own sessions with 503; see wildflyScenario in package interop
}

// Scenario provides steps that take a Server out of service while clients with and without
// sessions send 100 requests per second. Another worker must be available for /shop.
type Scenario struct {
	e2ekit.Report
	Cluster       *e2ekit.Cluster
	Traffic, MCMP []string
	Faults        Faults
}

// StartBrowsers starts clients and waits until w owns some of their sessions.
func (k *Scenario) StartBrowsers(w Server) *loadgen.Load {
	k.T.Helper()
	users := e2ekit.StartBrowsers(k.T, k.Traffic, 12, 100, ShopRequests)
	users.WaitSession(w.Route())
	return users
}

// TolerateRefusedSessions permits a worker to respond to its own sessions with 503 from now on,
// instead of the worker of an earlier call.
func TolerateRefusedSessions(users *loadgen.Load, route string) {
	users.Tolerate("refused by the session's worker", func(r loadgen.Record) bool {
		return r.Status == http.StatusServiceUnavailable && strings.HasPrefix(r.Body, "<html>") && strings.HasSuffix(r.Session, "."+route)
	})
}

// tolerateErrorPagesIf permits a faulty server's error response to any request that is sent before
// end is called. It does not permit quorate's own errors, whose body starts with the status code.
func tolerateErrorPagesIf(users *loadgen.Load, faulty bool) (end func()) {
	if !faulty {
		return func() {}
	}
	const name = "error page of an enabled application"
	isErrorPage := func(r loadgen.Record) bool {
		return r.Status >= http.StatusBadRequest && !strings.HasPrefix(r.Body, fmt.Sprint(r.Status))
	}
	users.Tolerate(name, isErrorPage)
	return func() {
		ended := time.Now()
		users.Tolerate(name, func(r loadgen.Record) bool { return isErrorPage(r) && r.Sent.Before(ended) })
	}
}

// CheckRedeploy undeploys the application and deploys it again.
func (k *Scenario) CheckRedeploy(name string, w Server) {
	users := k.StartBrowsers(w)
	undeployed := tolerateErrorPagesIf(users, k.Faults.OmitsStop)
	w.Undeploy()
	for i, r := range k.Cluster.Replicas {
		e2ekit.WaitFor(k.T, e2ekit.Timeout, r.Name+" to remove /shop from "+w.Route(), func() error {
			if a := k.Cluster.WorkerAt(i, w.Route()); HasContext(a, "/shop", "") {
				return fmt.Errorf("contexts: %+v", a.Contexts)
			}
			return nil
		})
	}
	undeployed()
	users.WaitRequests(30) // let in-flight requests finish
	before := len(users.Records().ServedBy(w.Route()))
	users.WaitRequests(100)
	if n := len(users.Records().ServedBy(w.Route())) - before; n != 0 {
		k.T.Errorf("%s served %d requests for /shop after the undeploy", w.Route(), n)
	}
	deployed := tolerateErrorPagesIf(users, k.Faults.EnablesEarly)
	w.Deploy()
	users.WaitSession(w.Route())
	deployed()
	users.WaitRequests(50)
	k.AddRequests(name+": undeploy and redeploy", users.Stop())
}

// CheckKill kills w and waits until the server that restart returns has taken over some sessions.
// Only requests that are in flight around the kill may be lost.
func (k *Scenario) CheckKill(name, how string, w Server, restart func() Server) {
	users := k.StartBrowsers(w)
	users.ExpectWorkerKill()
	// quorate resets the connection if a worker dies after a part of its response has been forwarded.
	users.Tolerate("reset", func(r loadgen.Record) bool { return errors.Is(r.Err, syscall.ECONNRESET) })
	w.Kill()
	users.WaitRequests(50)
	k.AddRequests(name+": kill -9", users.Stop())
	users = e2ekit.StartBrowsers(k.T, k.Traffic, 12, 100, ShopRequests)
	users.WaitSession(restart().Route())
	k.AddRequests(name+": "+how, users.Stop())
}

// CheckGracefulStop stops w with SIGTERM.
func (k *Scenario) CheckGracefulStop(name string, w Server) {
	users := k.StartBrowsers(w)
	if k.Faults.RefusesSessions {
		TolerateRefusedSessions(users, w.Route())
	}
	tolerateErrorPagesIf(users, k.Faults.DisablesLate || k.Faults.OmitsStop)
	if err := w.Stop(); err != nil {
		k.T.Errorf("%s: %v after SIGTERM", w.Route(), err)
	}
	users.WaitRequests(100)
	k.AddRequests(name+": graceful stop (SIGTERM)", users.Stop())
	for i, r := range k.Cluster.Replicas {
		if a := k.Cluster.WorkerAt(i, w.Route()); a != nil && a.Status != "removed" {
			k.T.Errorf("%s: %s has stopped, but is %s: %s", r.Name, w.Route(), a.Status, a.Why)
		}
	}
}

// ShopRequests is the request mix of the shop's clients: requests with a session, requests without
// one that any worker can serve, slow requests that ensure some are always in flight, and POSTs.
var ShopRequests = []loadgen.Request{
	{Method: http.MethodGet, Path: "/shop/session", Counted: true},
	{Method: http.MethodGet, Path: "/shop/", NoCookie: true},
	{Method: http.MethodGet, Path: "/shop/slow?ms=60", NoCookie: true},
	{Method: http.MethodGet, Path: "/shop/session", Counted: true},
	{Method: http.MethodPost, Path: "/shop/echo", Body: "one article", NoCookie: true},
}
