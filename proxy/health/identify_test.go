package health

import (
	"bufio"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/restartgate"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/statetest"
)

// A restarted is the worker w1 with the context /shop. Its address has refused a connection, and
// accepts them again. Another worker has the route w1.b.
type restarted struct {
	*Worker
	shop *route.Context
	now  time.Time
}

func newRestarted(t *testing.T, scheme, address string, app fsm.Application, others ...fsm.Path) *restarted {
	host, port := split(address)
	app.Context = "/shop"
	if c := &app.HealthCheck; c.Path != "" {
		c.Interval, c.Timeout, c.Rise, c.Fall = 5000, 2000, 1, 1
	}
	settings := fsm.DefaultSettings()
	settings.Applications = []fsm.Application{app}
	table := route.Compile(statetest.MustApply(t, statetest.Newest(t),
		fsm.Command{Op: fsm.OpSettings, Settings: &settings},
		fsm.Command{Op: fsm.OpConfig, Route: "w1.b", Config: &fsm.NodeConfig{Type: scheme, Host: host, Port: 1, Cookie: "JSESSIONID"}},
		fsm.Command{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Type: scheme, Host: host, Port: port, Cookie: "JSESSIONID"}},
		fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"shop.example"}, Contexts: append(others, "/shop")},
		fsm.Command{Op: fsm.OpStatus, Route: "w1", Load: 100}), route.Options{Carries: anyType})
	c := newChecker(t, Settings{})
	if err := c.Reconfigure(Settings{Probe: "tcp"}, true); err != nil {
		t.Fatal(err)
	}
	r := &restarted{Worker: c.Worker(table.Node("w1")), now: time.Unix(1e9, 0)}
	c.Now, c.Table = func() time.Time { return r.now }, func() *route.Table { return table }
	for d := range table.Deployments() {
		if d.Context.Path == "/shop" {
			r.shop = d.Context
		}
	}
	r.RecordStatus(restartgate.Status{Cadence: restartgate.Periodic})
	r.Suspect(syscall.ECONNREFUSED)
	r.now = r.now.Add(time.Second)
	r.Check(t.Context())
	return r
}

// identify reports whether the worker is in service after a call of Identify.
func (r *restarted) identify() bool {
	r.Identify(r.shop, "shop.example", "")
	r.checker.Wait()
	return !r.node.Suspect()
}

// A site responds with a redirect that sets the cookie of the request's path, and records its GETs.
type site struct {
	cookies map[string]string

	mu       sync.Mutex
	requests []string // the host, the path and X-Token of each
}

func (s *site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests = append(s.requests, r.Host+r.URL.Path+r.Header.Get("X-Token"))
	if cookie := s.cookies[r.URL.Path]; cookie != "" {
		w.Header().Add("Set-Cookie", "theme=dark")
		w.Header().Add("Set-Cookie", cookie+"; Path=/shop; HttpOnly")
	}
	http.Redirect(w, r, "/shop/login", http.StatusFound)
}

func (s *site) received() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.requests)
}

// serve starts the site with only the given protocol, and returns its address.
func (s *site) serve(t *testing.T, scheme, protocol string) string {
	if scheme == "ajp" {
		return listen(t, func(conn net.Conn) {
			q, err := ajptest.ReadRequest(bufio.NewReader(conn))
			if err == nil && q.Header("Host") == "shop.example" {
				io.WriteString(conn, ajptest.Head(302, "Set-Cookie", s.cookies["/shop/"]))
			}
		})
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if (r.ProtoMajor == 2) == (protocol == fsm.ProtocolHTTP2) {
			s.ServeHTTP(w, r)
		}
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // the probe tcp sends no handshake
	t.Cleanup(server.Close)
	if scheme == "https" {
		server.EnableHTTP2 = protocol == fsm.ProtocolHTTP2
		server.StartTLS()
	} else {
		server.Config.Protocols = new(http.Protocols)
		server.Config.Protocols.SetHTTP1(true)
		server.Config.Protocols.SetUnencryptedHTTP2(true)
		server.Start()
	}
	return server.Listener.Addr().String()
}

func siteWithCookie(cookie string) *site {
	return &site{cookies: map[string]string{"/shop/": cookie}}
}

func TestSessionIDIdentifiesAWorkerOverEveryProtocol(t *testing.T) {
	for _, c := range [][2]string{{"http"}, {"https"}, {"ajp"}, {"http", fsm.ProtocolHTTP2}, {"https", fsm.ProtocolHTTP2}} {
		for cookie, want := range map[string]bool{"JSESSIONID=a.w1": true, "JSESSIONID=a.w2": false} {
			address := siteWithCookie(cookie).serve(t, c[0], c[1])
			if got := newRestarted(t, c[0], address, fsm.Application{Protocol: c[1]}).identify(); got != want {
				t.Errorf("%s with %s: in service: %t", c, cookie, got)
			}
		}
	}
}

func TestOnlyACookieThatRoutesToTheWorkerIdentifiesIt(t *testing.T) {
	for _, c := range []struct {
		routeCookie, cookie string
		want                bool
	}{
		{"", `JSESSIONID="a.w1"`, true},
		{"", "JSESSIONID=a.w1.w2", true},
		{"", "JSESSIONID=a.w2.w1", false},
		{"", "JSESSIONID=a.w10", false},
		{"", "JSESSIONID=a.w1.b", false},
		{"", "JSESSIONID=w1.w2", false},
		{"", "JSESSIONID=a", false},
		{"", "version=a.w1", false},
		{"", "", false},
		{"SRV", "SRV=a.w1", true},
		{"SRV", "SRV=w1", true},
		{"SRV", "SRV=w1.w2", true},
		{"SRV", "JSESSIONID=a.w1", false},
	} {
		r := newRestarted(t, "http", siteWithCookie(c.cookie).serve(t, "http", ""), fsm.Application{RouteCookie: c.routeCookie})
		if got := r.identify(); got != c.want {
			t.Errorf("%s, route_cookie %q: in service: %t", c.cookie, c.routeCookie, got)
		}
	}
}

func TestSessionOfAnotherApplicationIdentifiesNoWorker(t *testing.T) {
	for _, c := range []struct {
		status     int
		cookiePath string
		others     []fsm.Path
		want       bool
	}{
		{404, "/", nil, false}, // an unregistered root application
		{404, "/", []fsm.Path{"/"}, false},
		{302, "/", []fsm.Path{"/"}, false},
		{200, "", []fsm.Path{"/"}, false},
		{200, "/shopping", []fsm.Path{"/"}, false},
		{404, "/shop", []fsm.Path{"/"}, true},
		{200, "/shop/", []fsm.Path{"/"}, true},
		{200, "/", nil, true}, // sessionCookiePath="/"
		{401, "/", []fsm.Path{"/sho", "/shop/admin"}, true},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.SetCookie(w, &http.Cookie{Name: "JSESSIONID", Value: "a.w1", Path: c.cookiePath})
			w.WriteHeader(c.status)
		}))
		t.Cleanup(server.Close)
		if got := newRestarted(t, "http", server.Listener.Addr().String(), fsm.Application{}, c.others...).identify(); got != c.want {
			t.Errorf("%d with Path=%s, beside %q: in service: %t", c.status, c.cookiePath, c.others, got)
		}
	}
}

func TestIncompleteResponseIdentifiesNoWorker(t *testing.T) {
	address := listen(t, func(conn net.Conn) {
		conn.Read(make([]byte, 1024))
		io.WriteString(conn, "HTTP/1.1 200 OK\r\nSet-Cookie: JSESSIONID=a.w1")
	})
	if newRestarted(t, "http", address, fsm.Application{}).identify() {
		t.Error("the worker is in service")
	}
}

func TestSessionIsRequestedOnlyAtTheRootAndTheHealthCheck(t *testing.T) {
	const root = "shop.example/shop/"
	token := []fsm.Header{{Name: "X-Token", Value: "!"}}
	for name, c := range map[string]struct {
		check     fsm.HealthCheck
		sessionAt string
		requests  []string
		want      bool
	}{
		"root":                 {fsm.HealthCheck{Path: "/shop/up"}, "/shop/", []string{root}, true},
		"check":                {fsm.HealthCheck{Path: "/shop/up"}, "/shop/up", []string{root, "shop.example/shop/up"}, true},
		"host, but no headers": {fsm.HealthCheck{Path: "/shop/up", Host: "internal", Headers: token}, "/shop/up", []string{root, "internal/shop/up"}, true},
		"management port":      {fsm.HealthCheck{Path: "/shop/up", Port: 1}, "/shop/up", []string{root}, false},
		"after a redirect":     {fsm.HealthCheck{}, "/shop/login", []string{root}, false},
	} {
		s := &site{cookies: map[string]string{c.sessionAt: "JSESSIONID=a.w1"}}
		got := newRestarted(t, "http", s.serve(t, "http", ""), fsm.Application{HealthCheck: c.check}).identify()
		if got != c.want || !slices.Equal(s.received(), c.requests) {
			t.Errorf("%s: in service: %t, after the requests %q", name, got, s.received())
		}
	}
}

func TestAttemptsAreRarerIfTheyMayStartSessions(t *testing.T) {
	for cookie, want := range map[string]int{"": 16, "JSESSIONID=a": 2} {
		s := siteWithCookie(cookie)
		r := newRestarted(t, "http", s.serve(t, "http", ""), fsm.Application{})
		for range 80 {
			r.Identify(r.shop, "shop.example", "")
			r.identify()
			r.now = r.now.Add(50 * time.Millisecond)
		}
		if got := len(s.received()); got != want {
			t.Errorf("cookie %q: %d requests in 4 s, want %d", cookie, got, want)
		}
	}
}

func TestNoSessionIsRequestedWithoutNeed(t *testing.T) {
	for name, prepare := range map[string]func(*restarted){
		"after STATUS":             func(r *restarted) { r.CheckAfterStatus(t.Context()) },
		"while the port is closed": func(r *restarted) { r.Suspect(syscall.ECONNREFUSED) },
	} {
		s := siteWithCookie("JSESSIONID=a.w1")
		r := newRestarted(t, "http", s.serve(t, "http", ""), fsm.Application{})
		prepare(r)
		if r.identify(); len(s.received()) > 0 {
			t.Errorf("%s: received %q", name, s.received())
		}
	}
}

func TestRefusalDuringAnAttemptOutdatesItsProof(t *testing.T) {
	asked, respond := make(chan bool), make(chan bool)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		close(asked)
		<-respond
		w.Header().Set("Set-Cookie", "JSESSIONID=a.w1")
	}))
	defer server.Close()
	r := newRestarted(t, "http", server.Listener.Addr().String(), fsm.Application{})
	r.Identify(r.shop, "shop.example", "")
	<-asked
	r.now = r.now.Add(time.Second)
	r.Suspect(syscall.ECONNREFUSED)
	close(respond)
	if r.checker.Wait(); !r.node.Suspect() {
		t.Error("the worker is in service")
	}
}

func TestIdentificationNeverSendsTheAJPSecret(t *testing.T) {
	for scheme, isAsked := range map[string]bool{"ajp": false, "http": true} {
		r := newRestarted(t, scheme, siteWithCookie("JSESSIONID=a.w1").serve(t, scheme, ""), fsm.Application{})
		r.Identify(r.shop, "shop.example", "secret")
		r.checker.Wait()
		if isIdentified := !r.node.Suspect(); isIdentified != isAsked {
			t.Errorf("%s: identified: %t", scheme, isIdentified)
		}
	}
}
