package proxy

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/clientca"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// trustIn returns the trust in one CA.
func trustIn(t *testing.T, ca testcert.Certificate) *clientca.Trust {
	t.Helper()
	file, _, err := ca.Write(t.TempDir(), "ca")
	if err != nil {
		t.Fatal(err)
	}
	trust, err := clientca.Source{CAFile: file, MaxDepth: -1}.Load()
	if err != nil {
		t.Fatal(err)
	}
	return trust
}

// requireCertificate makes a listener accept the clients of ca, and add them to conns.
func requireCertificate(l *Listener, ca testcert.Certificate, conns *clientca.Conns) {
	l.TLS = &tls.Config{Certificates: []tls.Certificate{ca.TLS}, ClientCAs: ca.Pool(), ClientAuth: tls.RequireAndVerifyClientCert}
	l.Verified = conns
}

func dialSecurely(t *testing.T, addr string, conf *tls.Config) *rawClient {
	c := tls.Client(dial(t, addr).Conn, conf)
	return &rawClient{c, t, bufio.NewReader(c)}
}

func TestRemovedCAEndsEveryKindOfConnection(t *testing.T) {
	ca := testcert.New("ca")
	var conns clientca.Conns
	conns.SetTrust(trustIn(t, ca))
	r := startTCP(t, func(c *Config, l *Listener) {
		c.Upstream.Upgrade.Protocols = []string{"websocket"}
		requireCertificate(&c.Listeners[0], ca, &conns)
		requireCertificate(l, ca, &conns)
	})
	r.addWorker("db1", greetAs("db1"))
	w := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		switch {
		case q.header("Upgrade") != "":
			greetAndEcho(c, q)
		case q.target() == "/poll":
			io.Copy(io.Discard, q.r)
		default:
			return respondWithName("w1")(c, q)
		}
		return false
	})
	r.register("w1", w)
	alice := &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{ca.Issue("alice").TLS}}

	gone := dialSecurely(t, r.addr, alice)
	gone.get().want(t, 200, "w1")
	gone.Close()
	testenv.Eventually(t, "the first connection has ended", func() bool { return r.Stats().ClientConnections == 0 })

	idle := dialSecurely(t, r.addr, alice)
	idle.get().want(t, 200, "w1")
	polling := dialSecurely(t, r.addr, alice)
	polling.send(longPoll)
	webSocket := dialSecurely(t, r.addr, alice)
	webSocket.send(askWebSocket)
	webSocket.read("GET")
	expectBytes(t, webSocket.r, []byte("hello "))
	tcp := dialSecurely(t, r.tcpAddr, alice)
	expectBytes(t, tcp.r, []byte("db1\n"))
	h2 := dialH2(t, r.addr, alice)
	h2.Request(1, true, "GET", "/poll")
	h2.SendHeaders(3, false, ":method: CONNECT", ":protocol: websocket", ":scheme: https", ":authority: localhost", ":path: /ws", "sec-websocket-version: 13")
	h2.Wait("the greeting", func() bool { return h2.Stream(3).Body == "hello " })
	r.awaitParked(2 + 2 + 3*3) // two connections, two polls, and three tunnels with their directions

	if closed := conns.SetTrust(trustIn(t, testcert.New("other"))); len(closed) != 5 {
		t.Errorf("closed %d connections, want 5", len(closed))
	}
	for _, c := range []*rawClient{idle, polling, webSocket, tcp} {
		wantEnd(t, c)
	}
	testenv.Eventually(t, "nothing is left", func() bool { return r.Stats().ClientConnections == 0 && r.Stats().InFlight == 0 })
	testenv.Eventually(t, "the access log has the cause", func() bool { return strings.Count(r.access.String(), errClientExcluded.Error()) == 5 })

	// The listener's TLS configuration is still the old one, as in a handshake that began before the change.
	late := dialSecurely(t, r.addr, alice)
	io.WriteString(late, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
	wantEnd(t, late)
}

func TestRemovedCASparesClientsWithoutValidCertificate(t *testing.T) {
	ca := testcert.New("ca")
	var conns clientca.Conns
	conns.SetTrust(trustIn(t, ca))
	r := startProxy(t, func(c *Config) {
		l := &c.Listeners[0]
		l.TLS = &tls.Config{Certificates: []tls.Certificate{ca.TLS}, ClientAuth: tls.RequestClientCert}
		l.ClientCAs = func() *x509.CertPool { return ca.Pool() }
		l.Verified = &conns
	})
	r.register("w1", startWorker(t, respondWithName("w1")))
	connect := func(certificates ...tls.Certificate) *rawClient {
		c := dialSecurely(t, r.addr, &tls.Config{InsecureSkipVerify: true, Certificates: certificates})
		c.get().want(t, 200, "w1")
		return c
	}
	alice, stranger, anonymous := connect(ca.Issue("alice").TLS), connect(testcert.New("stranger").TLS), connect()

	conns.SetTrust(trustIn(t, testcert.New("other")))
	wantEnd(t, alice)
	stranger.get().want(t, 200, "w1")
	anonymous.get().want(t, 200, "w1")
}

func TestRemovedProxyLosesOnlyItsProxiedConnections(t *testing.T) {
	direct := testenv.Listen(t)
	r, _ := runProxied(t, "127.0.0.0/8", func(c *Config) { c.Listeners = append(c.Listeners, Listener{Listener: direct}) })
	trust := func(network string) {
		tuning := *r.tuning.Load()
		tuning.TrustedProxies = []netip.Prefix{netip.MustParsePrefix(network)}
		r.Tune(tuning)
	}
	proxied, plain := dial(t, r.addr), dial(t, direct.Addr().String())
	proxied.send("PROXY TCP4 192.0.2.7 192.0.2.1 4660 80\r\n")
	proxied.get().want(t, 200, "192.0.2.7")
	plain.get().want(t, 200, "")

	trust("127.0.0.1/32")
	proxied.get().want(t, 200, "192.0.2.7")

	r.SetTrustedProxies([]netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")})
	wantEnd(t, proxied)
	plain.get().want(t, 200, "")
	r.wantLoggedOnce(t, `msg="client connections closed" connections=1 reason="the address is not in traffic.trusted_proxies"`)
}

func TestSuccessorsAllowlistEndsOnlyTheConnectionsOutsideIt(t *testing.T) {
	r := startTCP(t, func(c *Config, l *Listener) {
		c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		l.ProxyProtocol = true
	})
	r.addWorker("db1", greetAs("db1"))
	connect := func(client string) *rawClient {
		c := dial(t, r.tcpAddr)
		c.send("PROXY TCP4 " + client + " 192.0.2.1 4660 80\r\n")
		return c
	}
	inside, outside := connect("192.0.2.7"), connect("198.51.100.7")
	expectBytes(t, inside.r, []byte("db1\n"))
	expectBytes(t, outside.r, []byte("db1\n"))

	for _, harmless := range []map[string][]netip.Prefix{r.TCPAllowlists(), {"127.0.0.1:1": {netip.MustParsePrefix("10.0.0.0/8")}}} {
		r.NarrowTCPAllowlists(harmless)
		outside.wantEcho("still here")
	}

	r.NarrowTCPAllowlists(map[string][]netip.Prefix{r.tcpAddr: {netip.MustParsePrefix("192.0.2.0/24")}})
	wantEnd(t, outside)
	wantEnd(t, connect("198.51.100.8"))
	inside.wantEcho("still here")
	r.wantLoggedOnce(t, `msg="client connections closed" connections=1 reason="`+errClientNotAllowed.Error())
}
