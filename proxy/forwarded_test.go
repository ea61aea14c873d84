package proxy

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/accesslog"
	"github.com/quorate/quorate/proxy/ajp"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/forwarded/forwardedtest"
	"github.com/quorate/quorate/test/h2test"
	"github.com/quorate/quorate/test/testenv"
)

// redirect_to_https, HTTP workers, AJP workers and the access log all interpret a trusted proxy's
// forwarding headers in the same way, and ignore those from anyone else.
func TestOriginIsConsistentAcrossConsumers(t *testing.T) {
	for _, trusted := range []bool{true, false} {
		t.Run(fmt.Sprintf("trusted=%v", trusted), func(t *testing.T) {
			o := startOriginRig(t, trusted)
			clients := map[string]string{} // the expected client address for each request path
			for i, front := range forwardedtest.Fronts {
				want, element := front.Want(trusted), front.Forwarded(trusted)
				head := func(worker string) string {
					return fmt.Sprintf("GET /%d HTTP/1.1\r\nHost: %s\r\nCookie: JSESSIONID=1.%s\r\n%s\r\n", i, front.Host, worker,
						strings.Join(append(front.Sends, ""), "\r\n"))
				}
				for consumer, wrong := range map[string]string{
					"redirect":    o.checkRedirect(head("web"), want),
					"HTTP worker": o.checkHTTP1(head("web"), element, want),
					"AJP worker":  o.checkAJP(head("ajp"), want),
					"HTTP/2":      o.checkHTTP2(i, &front, element, want),
				} {
					if wrong != "" {
						t.Errorf("%s: %s: %s", front.Name, consumer, wrong)
					}
				}
				clients[fmt.Sprintf("/%d", i)] = want.Address
			}
			o.checkAccessLog(clients)
		})
	}
}

// A client behind a trusted proxy cannot spoof its address, and does not inherit the proxy's access
// rights.
func TestAllowClientsBehindTrustedProxy(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} })
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.setRules(fsm.Rule{AllowClients: []string{"10.0.0.0/8", "127.0.0.0/8"}})
	for line, status := range map[string]int{
		`Forwarded: for=10.0.0.1`:                       200,
		`Forwarded: x=", for=10.0.0.1`:                  200,
		`Forwarded: for=10.0.0.1;x=", for=203.0.113.7`:  403,
		`Forwarded: for=203.0.113.7, ,for=127.0.0.2`:    403,
		`Forwarded: for=10.0.0.1, for="203.0.113.7`:     403,
		`X-Forwarded-For: 10.0.0.1, unknown`:            403,
		`X-Forwarded-For: 10.0.0.1, unknown, 127.0.0.2`: 403,
	} {
		if a := r.get("/", line); a.StatusCode != status {
			t.Errorf("%s: status %d, want %d", line, a.StatusCode, status)
		}
	}
}

func TestRedirectToAForwardedHostIsNotStored(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} })
	r.setRules(fsm.Rule{Path: "/old", Action: "redirect", Status: 301, To: "https://new.example/"},
		fsm.Rule{PathPrefix: "/login", RedirectToHTTPS: new(true)},
		fsm.Rule{ResponseHeaders: fsm.HeaderChanges{Set: headerPairs("Cache-Control", "max-age=60")}})
	const forged = "X-Forwarded-Host: other.example"
	for _, c := range []struct {
		path  string
		lines []string
		want  string
	}{
		{"/login", nil, "https://localhost/login max-age=60"},
		{"/login", []string{"X-Forwarded-Host: LOCALHOST:80"}, "https://LOCALHOST/login max-age=60"},
		{"/login", []string{forged}, "https://other.example/login no-store"},
		{"/login", []string{forged, "Forwarded: for=192.0.2.1;host=localhost"}, "https://localhost/login max-age=60"},
		{"/old", []string{forged}, "https://new.example/ max-age=60"},
	} {
		a := r.get(c.path, c.lines...)
		if got := a.Header.Get("Location") + " " + a.Header.Get("Cache-Control"); got != c.want {
			t.Errorf("%s with %q: got %s, want %s", c.path, c.lines, got, c.want)
		}
	}
}

// An originRig is a Proxy with every component that uses the client's address or scheme: a
// redirecting listener, an HTTP worker, an AJP worker and an access log.
type originRig struct {
	*rig
	redirecting string // the address of a listener with redirect_to_https
	webWorker   *worker
	ajpWorker   *ajpWorker
	peer        *h2test.Client
	log         *logBuffer
}

func startOriginRig(t *testing.T, trusted bool) *originRig {
	o := &originRig{}
	var access *accesslog.Log
	access, o.log = startAccessLog(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	o.redirecting = l.Addr().String()
	o.rig = startProxy(t, func(c *Config) {
		if trusted {
			c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		}
		c.Listeners[0].Protocols = []string{"h2", "http/1.1"}
		c.Listeners = append(c.Listeners, Listener{Listener: l, RedirectToHTTPS: true})
		c.Upstream.Forwarded = true
		c.AccessLog = access
	})
	o.webWorker = startWorker(t, respondWith(okHead+"ok"))
	o.ajpWorker = startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.End))
	o.register("web", o.webWorker)
	o.register("ajp", o.ajpWorker.worker, isAJP)
	o.peer = dialH2(t, o.addr, nil)
	return o
}

// startAccessLog starts a JSON access log without sampling.
func startAccessLog(t *testing.T) (*accesslog.Log, *logBuffer) {
	lines := &logBuffer{}
	access, err := accesslog.Open(accesslog.Config{Writer: lines, Sample: 1, Format: "json"})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	written := make(chan error, 1)
	go func() { written <- access.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-written })
	return access, lines
}

func (o *originRig) checkRedirect(raw string, want forwarded.Origin) string {
	c := dial(o.t, o.redirecting)
	defer c.Close()
	c.send(raw)
	a := c.read("GET")
	path := strings.Split(raw, " ")[1]
	if location := a.Header.Get("Location"); (want.HTTPS && a.StatusCode != 200) || (!want.HTTPS && location != "https://"+forwarded.HostOf(want.Host)+path) {
		return fmt.Sprintf("%s to %q, want %s://%s", a.Status, location, want.Scheme(), want.Host)
	}
	return ""
}

func (o *originRig) checkHTTP1(raw, element string, want forwarded.Origin) string {
	o.do(raw).want(o.t, 200, "ok")
	return o.checkLastRequest(element, want)
}

func (o *originRig) checkHTTP2(i int, front *forwardedtest.Front, element string, want forwarded.Origin) string {
	id, path := uint32(2*i+1), fmt.Sprintf("/%d", i)
	lines := []string{":method: GET", ":scheme: http", ":authority: " + front.Host, ":path: " + path, "cookie: JSESSIONID=1.web"}
	for _, line := range front.Sends {
		name, value, _ := strings.Cut(line, ":")
		lines = append(lines, strings.ToLower(name)+":"+value)
	}
	if err := o.peer.SendHeaders(id, true, lines...); err != nil {
		return err.Error()
	}
	if a := o.peer.WaitResponse(id); a.Status != 200 {
		return fmt.Sprintf("%+v", a)
	}
	return o.checkLastRequest(element, want)
}

// checkLastRequest checks the forwarding headers of the HTTP worker's last request. It interprets
// X-Forwarded-For like Tomcat's RemoteIpValve, and uses the first element of Forwarded, like
// Spring.
func (o *originRig) checkLastRequest(element string, want forwarded.Origin) string {
	all := o.webWorker.requests()
	q := all[len(all)-1]
	chain := strings.Split(q.header("X-Forwarded-For"), ", ")
	client := chain[len(chain)-1]
	for i := len(chain) - 2; i >= 0 && strings.HasPrefix(client, "127."); i-- {
		client = chain[i]
	}
	got := strings.Join([]string{client, q.header("X-Forwarded-Proto"), q.header("X-Forwarded-Host"), q.header("X-Forwarded-Port")}, " ")
	if s := strings.Join([]string{want.Address, want.Scheme(), want.Host, want.AskedPort}, " "); got != s {
		return fmt.Sprintf("X-Forwarded: %s, want %s", got, s)
	}
	if !strings.HasPrefix(q.header("Forwarded"), element) {
		return fmt.Sprintf("Forwarded: %s, want %s first", q.header("Forwarded"), element)
	}
	return ""
}

func (o *originRig) checkAJP(raw string, want forwarded.Origin) string {
	o.do(raw).want(o.t, 200, "")
	all := o.ajpWorker.requests()
	q := all[len(all)-1]
	port := q.Attribute(ajp.RemotePort)
	if want.Address == "127.0.0.1" { // ignore the port of a direct client, because it is ephemeral
		port = ""
	}
	got := strings.TrimSpace(fmt.Sprintf("%s %v %s", q.RemoteAddr, q.TLS, port))
	s := fmt.Sprintf("%s %v %d", want.Address, want.HTTPS, want.Port)
	if s = strings.TrimSuffix(s, " 0"); got != s {
		return fmt.Sprintf("%s, want %s", got, s)
	}
	return ""
}

// checkAccessLog checks the client addresses in the access log.
func (o *originRig) checkAccessLog(clients map[string]string) {
	testenv.Eventually(o.t, "the access log is written", func() bool { return strings.Count(o.log.String(), "\n") == 4*len(clients) })
	for line := range strings.Lines(o.log.String()) {
		var r struct{ Path, Client string }
		if err := json.Unmarshal([]byte(line), &r); err != nil || r.Client != clients[r.Path] {
			o.t.Errorf("access log: client %s, want %s: %v, %s", r.Client, clients[r.Path], err, line)
		}
	}
}
