package proxy

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// startSNIWorker registers an https worker that responds with the server name of the connection. It presents
// the first certificate that is valid for that name, or else the first one.
func startSNIWorker(t *testing.T, r *rig, aliases []string, certs ...testcert.Certificate) *worker {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	conf := new(tls.Config)
	for _, c := range certs {
		conf.Certificates = append(conf.Certificates, c.TLS)
	}
	w := startWorkerOn(t, tls.NewListener(l, conf), func(c net.Conn, q *receivedRequest) bool {
		name := c.(*tls.Conn).ConnectionState().ServerName
		return respondWithName("<"+name+">")(c, q)
	})
	r.register("w1", w, func(n *fsm.NodeConfig) { n.Type = "https" })
	r.registerAliases("w1", aliases...)
	return w
}

func (r *rig) registerAliases(worker fsm.JVMRoute, aliases ...string) {
	r.t.Helper()
	r.apply(fsm.Command{Op: fsm.OpEnable, Route: worker, Aliases: append([]string{"localhost"}, aliases...), Contexts: []fsm.Path{"/"}})
}

func (r *rig) getHost(host string) *clientResponse {
	r.t.Helper()
	defer testenv.Eventually(r.t, "the request completes", func() bool { return r.Stats().InFlight == 0 })
	return r.do("GET / HTTP/1.1\r\nHost: " + host + "\r\n\r\n")
}

func TestServerNameFollowsTheHostHeader(t *testing.T) {
	for _, limit := range []int{0, 1} {
		t.Run(fmt.Sprint("max_connections ", limit), func(t *testing.T) {
			r := startProxy(t, func(c *Config) { c.Upstream.TLS.Verify, c.Upstream.MaxConnections = "none", limit })
			w := startSNIWorker(t, r, nil, testcert.New("any"))
			for range 2 {
				for host, name := range map[string]string{
					"shop.example": "shop.example", "Shop.Example.:8443": "shop.example", "blog.example": "blog.example",
					"192.0.2.1": "", "[2001:db8::1]:443": "",
				} {
					r.getHost(host).want(t, 200, "<"+name+">")
				}
			}
			if n := w.connections(); limit == 0 && n != 3 {
				t.Errorf("%d connections for 3 server names", n)
			}
		})
	}
}

func TestServerNameOverrides(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Upstream)
		rules  []fsm.Rule
		want   string
	}{
		"server_name":         {change: func(u *Upstream) { u.TLS.ServerName = "app.internal" }, want: "app.internal"},
		"preserve_host false": {change: func(u *Upstream) { u.PreserveHost = false }},
		"rule that sets Host": {change: func(*Upstream) {}, rules: []fsm.Rule{{RequestHeaders: fsm.HeaderChanges{Set: headerPairs("Host", "api.internal")}}}, want: "api.internal"},
	} {
		t.Run(name, func(t *testing.T) {
			r := startProxy(t, func(conf *Config) { trustAll(conf); c.change(&conf.Upstream) })
			startSNIWorker(t, r, nil, testcert.New("any"))
			r.setRules(c.rules...)
			r.getHost("shop.example").want(t, 200, "<"+c.want+">")
		})
	}
}

// A certificate must be valid for the worker's own name or for a host that the worker registers, never
// merely for a name that the client chose.
func TestVerificationWithServerName(t *testing.T) {
	ca := testcert.New("ca")
	own, shop := ca.Issue("127.0.0.1"), ca.Issue("shop.example")
	for name, c := range map[string]struct {
		aliases []string
		certs   []testcert.Certificate
		status  int
		sent    string
	}{
		"the worker's own name":             {nil, []testcert.Certificate{own}, 200, "<shop.example>"},
		"a registered host":                 {[]string{"Shop.Example"}, []testcert.Certificate{shop}, 200, "<shop.example>"},
		"a registered wildcard":             {[]string{"*.example"}, []testcert.Certificate{shop}, 200, "<shop.example>"},
		"an unregistered host":              {[]string{"blog.example", "*"}, []testcert.Certificate{shop}, 503, ""},
		"a registered host from another CA": {[]string{"shop.example"}, []testcert.Certificate{testcert.New("shop.example")}, 503, ""},
		"fallback to the default name":      {nil, []testcert.Certificate{own, shop}, 200, "<>"},
	} {
		t.Run(name, func(t *testing.T) {
			r := startProxy(t, func(conf *Config) { conf.Upstream.TLS.RootCAs = ca.Pool() })
			startSNIWorker(t, r, c.aliases, c.certs...)
			r.getHost("shop.example").want(t, c.status, c.sent)
		})
	}
}

func TestHealthCheckSendsServerName(t *testing.T) {
	shop := testcert.New("shop.example")
	r := startProxy(t, func(c *Config) { c.Upstream.TLS.RootCAs, c.Upstream.Health = shop.Pool(), Health{Interval: time.Hour} })
	w := startSNIWorker(t, r, []string{"shop.example"}, testcert.New("default"), shop)
	if err := r.Check(t.Context(), "w1"); err != nil {
		t.Fatal(err)
	}
	if host := w.requests()[0].header("Host"); host != "shop.example" {
		t.Errorf("Host: %s", host)
	}
}

func TestHealthCheckHost(t *testing.T) {
	for name, c := range map[string]struct {
		aliases     []string
		configured  string
		rewriteHost bool
		status      map[string]int // the worker's status per Host header (ADDRESS is its own address); 400 for others
		probes      string
		healthy     bool
	}{
		"stock aliases":         {aliases: []string{"default-host"}, status: map[string]int{"ADDRESS": 200}, probes: "ADDRESS", healthy: true},
		"first exact alias":     {aliases: []string{"*", "*.example", "Shop.Example", "b.example"}, status: map[string]int{"shop.example": 200}, probes: "shop.example", healthy: true},
		"wildcard alias":        {aliases: []string{"*.example"}, status: map[string]int{"www.example": 200}, probes: "www.example", healthy: true},
		"only the default host": {aliases: []string{"shop.example"}, status: map[string]int{"shop.example": 404, "ADDRESS": 200}, probes: "shop.example ADDRESS", healthy: true},
		"application is down":   {aliases: []string{"shop.example"}, status: map[string]int{"shop.example": 503, "ADDRESS": 200}, probes: "shop.example"},
		"every host rejected":   {aliases: []string{"shop.example"}, probes: "shop.example ADDRESS"},
		"configured":            {aliases: []string{"shop.example"}, configured: "status.example", status: map[string]int{"ADDRESS": 200}, probes: "status.example"},
		"preserve_host false":   {aliases: []string{"shop.example"}, rewriteHost: true, status: map[string]int{"ADDRESS": 200}, probes: "ADDRESS", healthy: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := startProxy(t, func(conf *Config) {
				conf.Upstream.PreserveHost = !c.rewriteHost
				conf.Upstream.Health = Health{Probe: "get", Path: "/health", Host: c.configured, Interval: 1000 * time.Hour}
			})
			hostOf := func(q *receivedRequest) string {
				if strings.HasPrefix(q.header("Host"), "127.0.0.1:") {
					return "ADDRESS"
				}
				return q.header("Host")
			}
			w := startWorker(t, func(conn net.Conn, q *receivedRequest) bool {
				fmt.Fprintf(conn, "HTTP/1.1 %d Status\r\n\r\n", cmp.Or(c.status[hostOf(q)], 400))
				return false
			})
			r.register("w1", w)
			r.registerAliases("w1", c.aliases...)
			err := r.Check(t.Context(), "w1")
			var probes []string
			for _, q := range w.requests() {
				probes = append(probes, hostOf(q))
			}
			if got := strings.Join(probes, " "); got != c.probes || (err == nil) != c.healthy {
				t.Errorf("probes for %q with result %v; want %q, healthy %t", got, err, c.probes, c.healthy)
			}
		})
	}
}

func TestHTTP2WorkerReceivesTheServerName(t *testing.T) {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		fmt.Fprintf(w, "%s <%s>", q.Proto, q.TLS.ServerName)
	}))
	s.EnableHTTP2 = true
	s.StartTLS()
	t.Cleanup(s.Close)
	r := startProxy(t, trustAll)
	r.setApplication(fsm.Application{Protocol: fsm.ProtocolHTTP2})
	r.register("w1", &worker{addr: s.Listener.Addr().String()}, func(n *fsm.NodeConfig) { n.Type = "https" })
	for _, host := range []string{"shop.example", "blog.example"} {
		r.getHost(host).want(t, 200, "HTTP/2.0 <"+host+">")
	}
}

func TestProbeSendsItsVirtualHostOrElseTheWorkersName(t *testing.T) {
	r := startProxy(t, nil)
	for virtualHost, want := range map[string]string{"": "worker.example", "shop.example": "shop.example"} {
		if got := r.workers.probeTLS("worker.example", virtualHost, "none"); got.ServerName != want || got.VerifyConnection != nil {
			t.Errorf("%q: sends %q, verifies: %t", virtualHost, got.ServerName, got.VerifyConnection != nil)
		}
	}
}

func TestApplicationWithTheGlobalVerificationHasNoSecondPool(t *testing.T) {
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, respondWithName("w1")), func(n *fsm.NodeConfig) { n.Type = "https" })
	w := r.workers.targetOf("w1")
	if u := r.workers.upstream(w); r.workers.verifiedUpstream(w, u, "full") != u {
		t.Error("it has one")
	}
}
