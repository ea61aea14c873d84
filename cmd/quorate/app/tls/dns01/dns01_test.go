package dns01

import (
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// `make suite NAME=check-dns-01` tests the updates with BIND.

const (
	challenge = "_acme-challenge.shop.example"

	baseRecords = `shop.example. SOA ns1.shop.example. ops.shop.example. 1 1 1 1 1
shop.example. NS ns1.shop.example.
shop.example. NS ns2.shop.example.
ns1.shop.example. A 192.0.2.1
ns1.shop.example. AAAA 2001:db8::1
ns2.shop.example. A 192.0.2.2
acme.example. SOA ns1.shop.example. ops.shop.example. 1 1 1 1 1
acme.example. NS ns1.shop.example.`
)

// A testServer responds with authority from a list of records. It supports wildcards of one label.
type testServer struct {
	address string

	mu      sync.Mutex
	records []dns.RR
	rcode   int    // if set, the response to everything
	broken  string // if set, SOA queries for this name fail
	asked   []string
}

func startServer(t *testing.T, lines ...string) *testServer {
	s := new(testServer)
	s.add(t, slices.Concat(strings.Split(baseRecords, "\n"), lines)...)
	s.address = serve(t, s)
	return s
}

// serve runs a handler over UDP and TCP, and returns its address.
func serve(t *testing.T, handler dns.Handler) string {
	udp, tcp := listenOnOnePort(t)
	for _, server := range []*dns.Server{{PacketConn: udp}, {Listener: tcp}} {
		started := make(chan struct{})
		server.Handler = handler
		server.NotifyStartedFunc = func() { close(started) }
		go server.ActivateAndServe()
		<-started
		t.Cleanup(func() { server.Shutdown() })
	}
	return udp.LocalAddr().String()
}

// listenOnOnePort finds a port that is free for both UDP and TCP.
func listenOnOnePort(t *testing.T) (net.PacketConn, net.Listener) {
	for {
		tcp, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		udp, err := net.ListenPacket("udp", tcp.Addr().String())
		if err == nil {
			return udp, tcp
		}
		tcp.Close()
	}
}

func (s *testServer) add(t *testing.T, lines ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, line := range lines {
		rr, err := dns.NewRR(line)
		if err != nil {
			t.Fatal(err)
		}
		s.records = append(s.records, rr)
	}
}

func (s *testServer) fail(rcode int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rcode = rcode
}

func (s *testServer) timesAsked(name string) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, asked := range s.asked {
		if asked == name+"." {
			n++
		}
	}
	return n
}

func (s *testServer) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := query.Question[0]
	s.asked = append(s.asked, q.Name)
	response := new(dns.Msg).SetRcode(query, s.rcode)
	if q.Name == s.broken && q.Qtype == dns.TypeSOA {
		w.WriteMsg(response.SetRcode(query, dns.RcodeServerFailure))
		return
	}
	response.Authoritative = true
	owner := q.Name
	isOwner := func(rr dns.RR) bool { return rr.Header().Name == owner }
	if !slices.ContainsFunc(s.records, isOwner) {
		owner = "*." + parentOf(q.Name)
	}
	if s.rcode == 0 && !slices.ContainsFunc(s.records, isOwner) {
		response.Rcode = dns.RcodeNameError
	}
	for _, rr := range s.records {
		if isOwner(rr) && (rr.Header().Rrtype == q.Qtype || rr.Header().Rrtype == dns.TypeCNAME) {
			answer := dns.Copy(rr)
			answer.Header().Name = q.Name
			response.Answer = append(response.Answer, answer)
		}
	}
	if w.LocalAddr().Network() == "udp" {
		response.Truncate(dns.MinMsgSize)
	}
	w.WriteMsg(response)
}

// A testDNS is a resolver and two name servers with the same records. The IPv6 address of ns1 always fails.
type testDNS struct {
	*Solver
	resolver, ns1, ns2 *testServer
}

func startDNS(t *testing.T, lines ...string) testDNS {
	d := testDNS{resolver: startServer(t, lines...), ns1: startServer(t, lines...), ns2: startServer(t, lines...)}
	broken := startServer(t)
	broken.fail(dns.RcodeRefused)
	addresses := map[string]string{"192.0.2.1": d.ns1.address, "192.0.2.2": d.ns2.address, "2001:db8::1": broken.address}
	d.Solver = &Solver{
		Resolvers:          []string{broken.address, d.resolver.address},
		PropagationTimeout: time.Minute,
		pollInterval:       time.Millisecond,
		serverAddress:      func(ip string) string { return addresses[ip] },
	}
	return d
}

func wantError(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("got the error %v, want %q", err, text)
		}
	}
}

func TestLocateFollowsOnlyADelegation(t *testing.T) {
	const wildcard = "*.shop.example. CNAME lb.acme.example."
	for name, c := range map[string]struct {
		host       string
		records    []string
		want, zone string
	}{
		"a host":     {"shop.example", nil, challenge, "shop.example."},
		"a wildcard": {"*.shop.example", nil, challenge, "shop.example."},
		"a deep host that is an alias": {"a.b.shop.example", []string{"a.b.shop.example. CNAME acme.example."},
			"_acme-challenge.a.b.shop.example", "shop.example."},
		"two aliases": {"shop.example", []string{challenge + ". CNAME A.acme.example.", "a.acme.example. CNAME b.acme.example."},
			"b.acme.example", "acme.example."},
		"a wildcard's alias":     {"*.shop.example", []string{wildcard}, challenge, "shop.example."},
		"an alias beside it":     {"*.shop.example", []string{wildcard, challenge + ". CNAME a.acme.example."}, "a.acme.example", "acme.example."},
		"a zone of its own":      {"shop.example", []string{challenge + ". SOA a. b. 1 1 1 1 1"}, challenge, challenge + "."},
		"another client's value": {"shop.example", []string{challenge + ". TXT other"}, challenge, "shop.example."},
	} {
		t.Run(name, func(t *testing.T) {
			d := startDNS(t, c.records...)
			got, err := d.Locate(t.Context(), c.host)
			if got != c.want || err != nil {
				t.Fatalf("got %q and %v, want %q", got, err, c.want)
			}
			if found, err := d.inspect(t.Context(), got+"."); found.zone != c.zone {
				t.Errorf("got the zone %q and %v, want %q", found.zone, err, c.zone)
			}
			if d.resolver.timesAsked(got) > 0 {
				t.Error("the resolver can have cached the absence of the record")
			}
		})
	}
}

// A resolver follows the host's CNAME, here to a load balancer that does not respond to SOA queries.
func TestLocateSkipsAnAliasThatDoesNotResolve(t *testing.T) {
	d := startDNS(t, "www.shop.example. CNAME lb.other.test.")
	d.resolver.mu.Lock()
	d.resolver.broken = "www.shop.example."
	d.resolver.mu.Unlock()
	if found, err := d.inspect(t.Context(), "_acme-challenge.www.shop.example."); found.zone != "shop.example." {
		t.Errorf("got %+v and %v", found, err)
	}

	// A name that is no alias can be a zone whose servers are down, so its parent would be a guess.
	d = startDNS(t, "www.shop.example. NS ns.other.test.")
	d.resolver.mu.Lock()
	d.resolver.broken = "www.shop.example."
	d.resolver.mu.Unlock()
	_, err := d.Locate(t.Context(), "www.shop.example")
	wantError(t, err, "SERVFAIL")
}

func TestLocateNamesWhatFails(t *testing.T) {
	_, err := startDNS(t, challenge+". CNAME "+challenge+".").Locate(t.Context(), "shop.example")
	wantError(t, err, challenge, "form a loop")
	_, err = startDNS(t, challenge+". CNAME --zone.acme.example.").Locate(t.Context(), "shop.example")
	wantError(t, err, challenge, "not a host name")
	_, err = startDNS(t).Locate(t.Context(), "other.test")
	wantError(t, err, "_acme-challenge.other.test", "know no zone")

	d := startDNS(t)
	d.resolver.fail(dns.RcodeServerFailure)
	_, err = d.Locate(t.Context(), "shop.example")
	wantError(t, err, challenge, d.resolver.address, "SERVFAIL")
}

func TestBehindAFirewallADelayReplacesTheCheck(t *testing.T) {
	d := startDNS(t, challenge+". CNAME a.acme.example.")
	d.ns1.fail(dns.RcodeRefused)
	d.ns2.fail(dns.RcodeRefused)
	name, err := d.Locate(t.Context(), "shop.example")
	if name != "a.acme.example" {
		t.Fatal(name, err)
	}
	d.PropagationTimeout = 50 * time.Millisecond
	wantError(t, d.Await(t.Context(), Record{name, "v"}), name, "ns1.shop.example", "REFUSED", "propagation_delay")

	d.PropagationDelay = 20 * time.Millisecond
	began := time.Now()
	if err := d.Await(t.Context(), Record{name, "v"}); err != nil || time.Since(began) < d.PropagationDelay {
		t.Errorf("got %v after %s", err, time.Since(began))
	}
}

func TestAwaitNeedsEveryServerThatResponds(t *testing.T) {
	d, record := startDNS(t), Record{challenge, "ours"}
	d.PropagationTimeout = 50 * time.Millisecond
	d.ns1.add(t, challenge+". TXT ours")
	d.resolver.add(t, challenge+". TXT ours")
	wantError(t, d.Await(t.Context(), record), challenge, "ns2.shop.example ("+d.ns2.address+") responded with NXDOMAIN", "acme.dns.resolvers")
	d.ns2.add(t, challenge+". TXT other")
	wantError(t, d.Await(t.Context(), record), "only other TXT values")

	d.PropagationTimeout = time.Minute
	d.ns2.fail(dns.RcodeServerFailure)
	before := d.ns2.timesAsked(challenge)
	if err := d.Await(t.Context(), record); err != nil || d.ns2.timesAsked(challenge)-before <= maxSilentPolls {
		t.Errorf("beside a failing server: got %v after %d questions", err, d.ns2.timesAsked(challenge)-before)
	}

	d.ns2.fail(0)
	d.ns2.add(t, challenge+". TXT ours")
	if err := d.Await(t.Context(), record); err != nil {
		t.Error(err)
	}
}

func TestCommandReceivesItsArgumentsAndIsLimited(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the commands need a POSIX shell")
	}
	log := filepath.Join(t.TempDir(), "log")
	script := func(text string) *Solver {
		return &Solver{Command: []string{"/bin/sh", "-c", text, log}, CommandTimeout: time.Minute}
	}
	record := Record{challenge, "-a b;$(c)"}
	logging := script(`printf '[%s]' "$@" >> "$0"`)
	addErr, deleteErr := logging.Add(t.Context(), record), logging.Delete(t.Context(), record)
	got, _ := os.ReadFile(log)
	if want := "[add][" + challenge + "][-a b;$(c)][delete][" + challenge + "][-a b;$(c)]"; string(got) != want || addErr != nil || deleteErr != nil {
		t.Errorf("got %s, %v and %v", got, addErr, deleteErr)
	}

	err := script(`yes | head -n 100000; echo no such zone >&2; exit 3`).Add(t.Context(), record)
	wantError(t, err, "cannot add the TXT record "+challenge, "/bin/sh failed: exit status 3", "no such zone")
	if err != nil && len(err.Error()) > 2*maxCommandOutput {
		t.Errorf("the error has %d bytes", len(err.Error()))
	}

	hanging := script(`sleep 600 & wait`)
	hanging.CommandTimeout = 50 * time.Millisecond
	wantError(t, hanging.Delete(t.Context(), record), "cannot delete", "killed after 50ms (acme.dns.command_timeout)")
}

func TestCanceledCommandLeavesNoChild(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the commands need a POSIX shell")
	}
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := exec.Command("mkfifo", pipe).Run(); err != nil {
		t.Fatal(err)
	}
	const script = `(sleep 20; echo a late change) > "$0" & wait`
	solver := &Solver{Command: []string{"/bin/sh", "-c", script, pipe}, CommandTimeout: time.Minute}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- solver.Add(ctx, Record{challenge, "v"}) }()

	fromChild, err := os.Open(pipe) // blocks until the child runs
	if err != nil {
		t.Fatal(err)
	}
	defer fromChild.Close()
	cancel()
	err = <-result
	wantError(t, err, "cannot add")
	if err != nil && strings.Contains(err.Error(), "command_timeout") {
		t.Errorf("the cancellation counts as a timeout: %v", err)
	}
	if output, err := io.ReadAll(fromChild); len(output) > 0 || err != nil {
		t.Errorf("the child has survived: got %q and %v", output, err)
	}
}

func TestTruncatedResponseIsRepeatedOverTCP(t *testing.T) {
	var lines []string
	for n := range 20 { // more than fits into a datagram
		lines = append(lines, challenge+". TXT "+strings.Repeat("v", 43+n))
	}
	s := startServer(t, lines...)
	response, err := exchange(t.Context(), s.address, challenge+".", dns.TypeTXT, false)
	if err != nil {
		t.Fatal(err)
	}
	if len(response.Answer) != len(lines) {
		t.Errorf("got %d values, want %d", len(response.Answer), len(lines))
	}
}

func TestUpdateChangesOneValueAndNamesARefusal(t *testing.T) {
	key, _ := ParseKey("hmac-sha256:quorate:c2VjcmV0")
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	updates, started := make(chan string, 3), make(chan struct{})
	server := &dns.Server{
		Listener:          listener,
		TsigSecret:        map[string]string{key.name: key.secret},
		NotifyStartedFunc: func() { close(started) },
		MsgAcceptFunc:     func(dns.Header) dns.MsgAcceptAction { return dns.MsgAccept },
		Handler: dns.HandlerFunc(func(w dns.ResponseWriter, update *dns.Msg) {
			response := new(dns.Msg).SetReply(update)
			if update.IsTsig() == nil || w.TsigStatus() != nil {
				response.Rcode = dns.RcodeRefused
			}
			updates <- update.Question[0].Name + " " + strings.Join(strings.Fields(update.Ns[0].String()), " ")
			w.WriteMsg(response)
		}),
	}
	go server.ActivateAndServe()
	<-started
	defer server.Shutdown()

	d, record := startDNS(t), Record{challenge, "v"}
	d.Server, d.Key = listener.Addr().String(), key
	if err := d.Add(t.Context(), record); err != nil {
		t.Fatal(err)
	}
	if err := d.Delete(t.Context(), record); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{` 10 IN TXT "v"`, ` 0 NONE TXT "v"`} {
		if got := <-updates; got != "shop.example. "+challenge+"."+want {
			t.Errorf("got the update %s, want%s", got, want)
		}
	}
	d.Key, _ = ParseKey("hmac-sha256:quorate:b3RoZXI=")
	wantError(t, d.Add(t.Context(), record), challenge, d.Server, "zone shop.example with REFUSED", "update policy")
}

const bindKey = "key \"Quorate\" {\r\n\talgorithm hmac-sha256;\r\n\tsecret \"c2VjcmV0\";\r\n};\r\n"

func TestParseKey(t *testing.T) {
	const knotKey = "# hmac-sha256:quorate:c2VjcmV0\nkey:\n  - id: quorate\n    algorithm: hmac-sha256\n    secret: c2VjcmV0\n"
	for _, text := range []string{bindKey, knotKey, "HMAC-SHA256:quorate.:c2VjcmV0\r\n", `key quorate { secret c2VjcmV0; algorithm "hmac-sha256"; };`,
		`key quorate { secret "c2Vj cmV0"; algorithm hmac-sha256; };`} {
		if key, err := ParseKey(text); err != nil || *key != (Key{"quorate.", "hmac-sha256.", "c2VjcmV0"}) {
			t.Errorf("%q: got %+v and %v", text, key, err)
		}
	}
	for text, want := range map[string]string{
		"c2VjcmV0":                      "must contain one TSIG key",
		bindKey + bindKey:               "must contain one TSIG key",
		`key a { secret "c2VjcmV0"; };`: "needs an algorithm",
		"hmac-md5:a:c2VjcmV0":           `"hmac-md5" is not supported`,
		"hmac-sha256:a..b:c2VjcmV0":     "must be a domain name",
		"hmac-sha256:a:c2VjcmV0!":       "must be in base64",
	} {
		_, err := ParseKey(text)
		wantError(t, err, want)
		if err != nil && strings.Contains(err.Error(), "c2Vj") {
			t.Errorf("the error has the secret: %v", err)
		}
	}
}

// Every key that is accepted can sign a message.
func FuzzParseKey(f *testing.F) {
	f.Add(bindKey)
	f.Add("hmac-sha512:a.b:c2VjcmV0")
	f.Fuzz(func(t *testing.T, text string) {
		key, err := ParseKey(text)
		if err != nil {
			return
		}
		update := new(dns.Msg).SetUpdate("example.").SetTsig(key.name, key.algorithm, tsigFudge, 1)
		if _, _, err := dns.TsigGenerate(update, key.secret, "", false); err != nil {
			t.Errorf("%+v: %v", key, err)
		}
	})
}
