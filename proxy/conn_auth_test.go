package proxy

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// connAuthState is a worker's authentication state for one connection.
type connAuthState struct {
	challenged bool
	user       string
}

// authenticate handles a request with NTLM, which takes two steps, or Negotiate, which takes one.
func (s *connAuthState) authenticate(credentials string) (status int, challenge, text string) {
	switch scheme, what, _ := strings.Cut(credentials, " "); {
	case scheme == "Negotiate":
		s.user = what
	case what == "hello":
		s.challenged, s.user = true, ""
		return 401, "NTLM challenge", "go on"
	case scheme == "NTLM" && s.challenged:
		s.challenged, s.user = false, what
	}
	if s.user == "" {
		return 401, `Basic realm="x", ntlm`, "nobody"
	}
	return 200, "", s.user
}

// loginWorker starts a worker that authenticates connections.
func loginWorker(t *testing.T, r *rig, name, protocol string) *worker {
	var mu sync.Mutex
	seats := map[net.Conn]*connAuthState{}
	ask := func(c net.Conn, credentials string) (int, string, string) {
		mu.Lock()
		defer mu.Unlock()
		if seats[c] == nil {
			seats[c] = &connAuthState{}
		}
		return seats[c].authenticate(credentials)
	}
	if protocol == "ajp" {
		w := startAJP(t, func(c *ajpConn, q *ajptest.Request) bool {
			status, challenge, text := ask(c.Conn, q.Header("Authorization"))
			return c.writePackets(ajptest.Head(status, "WWW-Authenticate", challenge), ajptest.Body(text), ajptest.End)
		})
		r.register(name, w.worker, isAJP)
		return w.worker
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if protocol == "https" {
		l = tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{testcert.New("127.0.0.1").TLS}})
	}
	w := startWorkerOn(t, l, func(c net.Conn, q *receivedRequest) bool {
		status, challenge, text := ask(c, q.header("Authorization"))
		_, err := fmt.Fprintf(c, "HTTP/1.1 %d \r\nWWW-Authenticate: %s\r\nContent-Length: %d\r\n\r\n%s", status, challenge, len(text), text)
		return err == nil && !strings.Contains(q.line, "/last")
	})
	r.register(name, w, func(n *fsm.NodeConfig) { n.Type = protocol })
	return w
}

func trustAll(c *Config) { c.Upstream.TLS.Verify = "none" }

// getEach sends one request per set of header lines on this connection, and returns the joined
// responses.
func (c *rawClient) getEach(lines ...string) string {
	c.t.Helper()
	var all []string
	for _, line := range lines {
		if line != "" {
			line += "\r\n"
		}
		c.send("GET / HTTP/1.1\r\nHost: localhost\r\n" + line + "\r\n")
		all = append(all, c.read("GET").text)
	}
	return strings.Join(all, ", ")
}

// Many users log in concurrently while other clients send no credentials. Each gets their own
// identity, although there are two workers and no sessions. Pinned worker connections close with
// the client connection.
func TestConnectionAuthIsPinnedToClient(t *testing.T) {
	testenv.SkipIfShort(t)
	for _, protocol := range []string{"http", "https", "ajp"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			r := startProxy(t, trustAll)
			loginWorker(t, r, "w1", protocol)
			loginWorker(t, r, "w2", protocol)
			var users sync.WaitGroup
			for i := range 8 {
				users.Go(func() {
					for n := range 10 {
						c, name := dial(t, r.addr), fmt.Sprintf("user-%d-%d", i, n)
						ask, want := []string{"", "Authorization: NTLM hello", "Authorization: NTLM " + name, "", ""}, "nobody, go on, NAME, NAME, NAME"
						switch n % 3 {
						case 1:
							ask, want = []string{"Authorization: Negotiate " + name, ""}, "NAME, NAME"
						case 2:
							ask, want = []string{"", ""}, "nobody, nobody"
						}
						if got := c.getEach(ask...); got != strings.ReplaceAll(want, "NAME", name) {
							t.Errorf("%s: %s", name, got)
						}
						c.Close()
					}
				})
			}
			users.Wait()
			for _, w := range []string{"w1", "w2"} {
				pool := r.workers.upstream(r.workers.targetOf(fsm.JVMRoute(w))).pool
				testenv.Eventually(t, "all connections to "+w+" are closed", func() bool { return pool.Stats().Open == 0 })
			}
		})
	}
}

// A login survives requests to another worker, and ends when the worker closes the connection.
func TestLoginOnSeveralWorkers(t *testing.T) {
	r := startProxy(t, nil)
	loginWorker(t, r, "w1", "http")
	loginWorker(t, r, "w2", "http")
	const w1, w2 = "Cookie: JSESSIONID=x.w1", "Cookie: JSESSIONID=x.w2"
	c := dial(t, r.addr)
	if got := c.getEach(w1+"\r\nAuthorization: Negotiate alice", w2, w1, w2+"\r\nAuthorization: Negotiate bob", w1, w2, ""); got != "alice, nobody, alice, bob, alice, bob, bob" {
		t.Error(got)
	}
	c.send("GET /last HTTP/1.1\r\nHost: localhost\r\n" + w1 + "\r\n\r\n")
	c.read("GET").want(t, 200, "alice")
	if got := c.getEach(w1, w2); got != "nobody, bob" {
		t.Error(got)
	}
}

// If a worker's pool is full, an idle pinned connection is closed to free a slot.
func TestIdlePinnedConnectionYieldsToFullPool(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Upstream.MaxConnections = 1 })
	loginWorker(t, r, "w1", "http")
	alice, bob := dial(t, r.addr), dial(t, r.addr)
	for range 3 {
		if got := alice.getEach("Authorization: Negotiate alice", "") + ", " + bob.getEach("", ""); got != "alice, alice, nobody, nobody" {
			t.Error(got)
		}
	}
	if got := alice.getEach(""); got != "nobody" {
		t.Error(got)
	}
}

// A front-end proxy can send the requests of many clients on one connection. One client's login
// must not apply to the others.
func TestLoginBehindProxy(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} })
	loginWorker(t, r, "w1", "http")
	const alice, bob = "X-Forwarded-For: 192.0.2.1", "X-Forwarded-For: 192.0.2.2"
	if got := dial(t, r.addr).getEach(alice+"\r\nAuthorization: Negotiate alice", alice, bob, bob, alice); got != "alice, alice, nobody, nobody, nobody" {
		t.Error(got)
	}
}

// Over HTTP/2, a login applies only to its own request.
func TestLoginOverHTTP2(t *testing.T) {
	r, addr, client := runTLS(t, nil)
	loginWorker(t, r, "w1", "http")
	for _, c := range []struct{ credentials, want string }{{"", "nobody"}, {"Negotiate alice", "alice"}, {"", "nobody"}, {"Negotiate bob", "bob"}, {"", "nobody"}} {
		q, _ := http.NewRequest("GET", "https://"+addr+"/", nil)
		q.Host = "localhost"
		if c.credentials != "" {
			q.Header.Set("Authorization", c.credentials)
		}
		a, err := client.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := io.ReadAll(a.Body)
		a.Body.Close()
		if a.ProtoMajor != 2 || string(text) != c.want {
			t.Errorf("%q: %s %q, want %q", c.credentials, a.Proto, text, c.want)
		}
	}
	pool := r.workers.upstream(r.workers.targetOf("w1")).pool
	testenv.Eventually(t, "all connections to the worker are closed", func() bool { return pool.Stats().Open == 0 })
}
