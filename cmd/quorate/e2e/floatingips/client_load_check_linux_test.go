//go:build check

package floatingips

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// A loadedCluster is a trio whose leader holds the floating IP address. Its tests must run in namespaces.
type loadedCluster struct {
	*sharedAddressCluster
	leader int
	worker *localcluster.Worker
}

// startLoadedCluster starts the cluster with further settings. The test fails if an election or a
// move of the address follows.
func startLoadedCluster(t *testing.T, settings ...string) *loadedCluster {
	c := &loadedCluster{sharedAddressCluster: &sharedAddressCluster{e2ekit.NewMachines(t), byQuorate}}
	c.Set = slices.Concat(c.Set, settings, []string{"shared.floating_ips=" + e2ekit.SharedAddresses[0]})
	c.SetDNS(true)
	c.StartAll()
	_, balancers := c.Addresses()
	c.worker = e2ekit.NewWorker(t, localcluster.WorkerConfig{
		Name: "w1", Contexts: []string{"/shop"}, Balancers: balancers, Listen: "192.0.2.254:0", Intercept: serveLargeText,
	})
	c.worker.Register()
	c.AwaitWorkersUp("w1")
	c.AwaitHealthy(0, 1, 2)
	c.leader = c.LeaderIndex()
	e2ekit.WaitFor(t, e2ekit.Timeout, "the leader to hold the address", func() error {
		c.RunCLI(c.leader, "floating-ips", "move", e2ekit.SharedAddresses[0], c.Replicas[c.leader].Name)
		if holders := c.Holders()[0]; !slices.Equal(holders, []int{c.leader}) {
			return fmt.Errorf("the holders are %v", holders)
		}
		return requestOnce(new(net.Dialer), floatingAddress("8080"))
	})
	term, acquisitions := c.Status(c.leader).Cluster.Term, c.acquisitions()
	t.Cleanup(func() {
		for i, r := range c.Replicas {
			if now := c.Status(i).Cluster.Term; now != term {
				t.Errorf("the term of %s rose from %d to %d", r.Name, term, now)
			}
		}
		if moves := c.acquisitions() - acquisitions; moves > 0 {
			t.Errorf("the floating IP address moved %d times", moves)
		}
	})
	return c
}

func floatingAddress(port string) string { return net.JoinHostPort(e2ekit.SharedAddresses[0], port) }

// largeText is a megabyte that gzip reduces by about half.
var largeText = sync.OnceValue(func() []byte {
	random := make([]byte, 1<<19)
	rand.Read(random)
	return hex.AppendEncode(nil, random)
})

func serveLargeText(w http.ResponseWriter, r *http.Request) bool {
	if r.URL.Path != "/shop/large" {
		return false
	}
	w.Header().Set("Content-Type", "text/plain")
	w.Write(largeText())
	return true
}

// Thousands of clients start an RSA handshake with the leader at once, as after a failover. A connected
// client waits at most three times as long as with HAProxy, in the median round and in the worst.
func TestCheckLatencyDuringHandshakeBurst(t *testing.T) {
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	const rounds = 5
	keyPair := filepath.Join(t.TempDir(), "rsa.pem")
	if err := os.WriteFile(keyPair, []byte(newRSAKeyPair(t)), 0o600); err != nil {
		t.Fatal(err)
	}
	c := startLoadedCluster(t,
		"traffic.listeners[1].address=:8443", "traffic.listeners[1].tls.cert_file="+keyPair, "traffic.listeners[1].tls.key_file="+keyPair)
	peerSecure := e2ekit.FreeAddress(t)
	peer := c.StartHAProxy(fmt.Sprintf(" bind %s ssl crt %s\n server w1 %s\n", peerSecure, keyPair, c.worker.Address))
	hello := recordClientHello()

	for _, clients := range testenv.IfShort([]int{1500}, []int{1500, 5000}) {
		var ours, theirs []time.Duration
		for range rounds {
			ours = append(ours, longestWait(t, floatingAddress("8080"), func() error { return burst(floatingAddress("8443"), hello, clients) }))
			theirs = append(theirs, longestWait(t, peer, func() error { return burst(peerSecure, hello, clients) }))
		}
		slices.Sort(ours)
		slices.Sort(theirs)
		t.Logf("figure: longest wait during %d handshakes: quorate %v, HAProxy %v", clients, ours, theirs)
		for _, rank := range []int{rounds / 2, rounds - 1} {
			if ours[rank] > 3*theirs[rank] {
				t.Errorf("%d handshakes: a connected client waited %v, and %v with HAProxy", clients, ours[rank], theirs[rank])
			}
		}
	}
}

// Hundreds of clients at once make the leader hash passwords, compress responses or read its history.
// A connected client is served in between, instead of after all of them.
func TestCheckLatencyDuringExpensiveRequests(t *testing.T) {
	testenv.SkipIfShort(t)
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	users := filepath.Join(t.TempDir(), "users")
	hash, err := bcrypt.GenerateFromPassword([]byte("right"), 8)
	if err == nil {
		err = os.WriteFile(users, append([]byte("alice:"), hash...), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	c := startLoadedCluster(t, "traffic.allowed_directories="+filepath.Dir(users),
		"shared.rules[0].path_prefix=/shop/private", "shared.rules[0].auth.type=basic", "shared.rules[0].auth.file="+users,
		"shared.rules[1].path_prefix=/shop/large", "shared.rules[1].compress=true")
	first, last := c.writeHistory()
	api := "http://" + c.Replicas[c.leader].Admin + "/api/v1/"

	for _, load := range []struct {
		name     string
		url      func(client int) string
		isServed func(*http.Response) bool
	}{
		{
			"password hashes",
			func(client int) string {
				return fmt.Sprintf("http://alice:wrong%d@%s/shop/private", client, floatingAddress("8080"))
			},
			func(r *http.Response) bool { return r.StatusCode == 401 || r.StatusCode == 503 },
		},
		{
			"compressed responses",
			func(int) string { return "http://" + floatingAddress("8080") + "/shop/large" },
			func(r *http.Response) bool { return r.Header.Get("Content-Encoding") == "gzip" },
		},
		{
			"history queries",
			func(client int) string {
				queries := []string{"workers?at=", "status?at=", "changes?from=", "history?limit=1000&until="}
				return fmt.Sprint(api, queries[client%len(queries)], first+uint64(client)%(last-first))
			},
			func(r *http.Response) bool { return r.StatusCode == http.StatusOK },
		},
	} {
		const clients = 300
		began := time.Now()
		longest := longestWait(t, floatingAddress("8080"), func() error { return getConcurrently(clients, load.url, load.isServed) })
		took := time.Since(began)
		t.Logf("figure: %d %s took %v, and a connected client waited at most %v", clients, load.name, took, longest)
		if longest > took/10 {
			t.Errorf("%s: a connected client waited for %v of %v", load.name, longest, took)
		}
	}
}

// writeHistory registers many workers, and returns the range of log indexes in which all of them exist.
func (c *loadedCluster) writeHistory() (first, last uint64) {
	const workers, contexts = 100, 50
	send := func(command, body string) {
		c.Must(e2ekit.SendMCMPUntilAccepted(c.Replicas[c.leader].MCMP, command, body))
	}
	for worker := range workers {
		name := fmt.Sprint("idle", worker)
		var paths []string
		for n := range contexts {
			paths = append(paths, fmt.Sprintf("/app%d-%d", worker, n))
		}
		send("CONFIG", e2ekit.ConfigBody(name, 20000+worker))
		send("ENABLE-APP", e2ekit.AppBody(name, strings.Join(paths, ",")))
	}
	first = c.Status(c.leader).Replica.AppliedIndex
	for worker := range workers {
		send("DISABLE-APP", e2ekit.AppBody(fmt.Sprint("idle", worker), fmt.Sprintf("/app%d-0", worker)))
	}
	return first, c.Status(c.leader).Replica.AppliedIndex
}

// getConcurrently sends one request for each client at once, and discards the responses without decoding them.
func getConcurrently(clients int, url func(client int) string, isServed func(*http.Response) bool) error {
	sender := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 2 * time.Minute}
	get := func(client int) error {
		request, err := http.NewRequest(http.MethodGet, url(client), nil)
		if err != nil {
			return err
		}
		request.Header.Set("Accept-Encoding", "gzip")
		response, err := sender.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if !isServed(response) {
			return fmt.Errorf("%s: %s", request.URL, response.Status)
		}
		_, err = io.Copy(io.Discard, response.Body)
		return err
	}
	errs := make([]error, clients)
	var group sync.WaitGroup
	for client := range clients {
		group.Go(func() { errs[client] = get(client) })
	}
	group.Wait()
	return cmp.Or(errs...)
}

// newRSAKeyPair returns a self-signed certificate and its RSA-2048 key as PEM.
func newRSAKeyPair(t *testing.T) string {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"localhost"}, NotBefore: time.Now(), NotAfter: time.Now().AddDate(1, 0, 0)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))
}

// recordingConn keeps what is written to it, and has nothing to read.
type recordingConn struct {
	net.Conn
	written bytes.Buffer
}

func (c *recordingConn) Write(b []byte) (int, error) { return c.written.Write(b) }
func (c *recordingConn) Read([]byte) (int, error)    { return 0, io.EOF }

// recordClientHello returns the first message of a TLS client. All clients send the same one, so that this
// process computes nothing that could delay its own measurement.
func recordClientHello() []byte {
	var conn recordingConn
	tls.Client(&conn, &tls.Config{ServerName: "localhost", CurvePreferences: []tls.CurveID{tls.X25519}}).Handshake()
	return conn.written.Bytes()
}

// longestWait returns the longest response time on one connection to plain, while the load runs.
func longestWait(t *testing.T, plain string, load func() error) (longest time.Duration) {
	connected := &http.Client{Transport: new(http.Transport), Timeout: e2ekit.Timeout}
	defer connected.CloseIdleConnections()
	request := func() time.Duration {
		began := time.Now()
		resp, err := connected.Get("http://" + plain + "/shop/")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s, %v", plain, resp.Status, err)
		}
		return time.Since(began)
	}
	request()
	ended := make(chan error, 1)
	go func() { ended <- load() }()
	for {
		select {
		case err := <-ended:
			if err != nil {
				t.Fatal(err)
			}
			return longest
		case <-time.After(5 * time.Millisecond):
			longest = max(longest, request())
		}
	}
}

// burst sends the ClientHello on many new connections, and waits until each has the server's response,
// which includes its signature.
func burst(address string, hello []byte, clients int) error {
	const handshakeRecord, minResponse = 22, 256
	var all []net.Conn
	for range clients {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(e2ekit.Timeout))
		if _, err := conn.Write(hello); err != nil {
			return err
		}
		all = append(all, conn)
	}
	response := make([]byte, minResponse)
	for _, conn := range all {
		if _, err := io.ReadFull(conn, response); err != nil || response[0] != handshakeRecord {
			return fmt.Errorf("no ServerHello: %x, %v", response[:8], err)
		}
	}
	return nil
}
