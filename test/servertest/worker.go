package servertest

import (
	"cmp"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

// A Worker describes a mock application server. Its responses have its name in the header X-Worker.
type Worker struct {
	Name     string
	Contexts []string // at least one context path
	Domain   string
	Zone     string
	Host     string           // the name under which it registers; defaults to its address
	Alias    string           // defaults to localhost
	Balancer string           // defaults to shared.default_balancer
	Handler  http.HandlerFunc // defaults to an empty response with status 200

	OtherHosts []string // the aliases of further virtual hosts with the same contexts
}

// AddWorker starts a worker on a free loopback port and registers it over MCMP. When it returns,
// the worker is in the routing table.
//
// The worker unregisters and stops when the test ends, or earlier if the returned function is
// called. Stopping waits for the calls of its handler to return.
func (s *Server) AddWorker(t testing.TB, w Worker) (stop func()) {
	t.Helper()
	backend := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		out.Header().Set("X-Worker", w.Name)
		if w.Handler != nil {
			w.Handler(out, r)
		}
	}))
	stop = sync.OnceFunc(func() {
		defer backend.Close()
		// The reply is ignored, because the test may have removed the worker already.
		s.sendMCMP(t, "REMOVE-APP", "/*", w.Name, url.Values{})
	})
	t.Cleanup(stop)

	host, port, _ := net.SplitHostPort(backend.Listener.Addr().String())
	node := url.Values{"Type": {"http"}, "Host": {cmp.Or(w.Host, host)}, "Port": {port}, "StickySessionForce": {"No"}}
	if w.Domain != "" {
		node.Set("Domain", w.Domain)
	}
	if w.Zone != "" {
		node.Set("Zone", w.Zone)
	}
	if w.Balancer != "" {
		node.Set("Balancer", w.Balancer)
	}
	s.sendMCMP(t, "CONFIG", "/", w.Name, node).Want(t, http.StatusOK)
	for _, path := range w.Contexts {
		for _, alias := range append([]string{cmp.Or(w.Alias, "localhost")}, w.OtherHosts...) {
			application := url.Values{"Alias": {alias}, "Context": {path}}
			s.sendMCMP(t, "ENABLE-APP", "/", w.Name, application).Want(t, http.StatusOK)
		}
	}
	testenv.Eventually(t, "the replica reaches "+w.Name, func() bool {
		reply := s.sendMCMP(t, "STATUS", "/", w.Name, url.Values{"Load": {"100"}})
		return strings.Contains(reply.Body, "State=OK")
	})
	return stop
}

func (s *Server) sendMCMP(t testing.TB, command, target, worker string, fields url.Values) Response {
	t.Helper()
	fields.Set("JVMRoute", worker)
	reply := s.send(t, command, "http://"+s.MCMP+target, fields.Encode(), []string{"Connection: close"})
	reply.Body += reply.Header.Get("Mess") // the text of an error
	return reply
}
