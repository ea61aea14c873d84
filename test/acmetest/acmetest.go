// Package acmetest runs Pebble, an ACME test server, on loopback. Pebble resolves every name to
// 127.0.0.1, and its validation requests are forwarded to the addresses that the test provides.
//
// Pebble and its DNS server are tools in go.mod. They run as subprocesses, because Pebble cannot be
// shut down and does not pass the race detector.
package acmetest

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/testcert"
)

// Paths of Pebble's resources, or their prefixes.
const (
	NewOrderPath    = "/order-plz"
	ChallengePath   = "/chalZ/"
	FinalizePath    = "/finalize-order/"
	CertPath        = "/certZ/"
	OrderPath       = "/my-order/"
	AuthzPath       = "/authZ/"
	KeyChangePath   = "/rollover-account-key"
	RenewalInfoPath = "/draft-ietf-acme-ari-03/renewalInfo/"
)

// The credentials for external account binding.
const (
	EABKeyID = "key-1"
	EABKey   = "dGhlIE1BQyBrZXkgb2YgdGhlIHRlc3QgQ0EgZm9yIEVBQg"
)

// Options configures a CA.
type Options struct {
	Validity   time.Duration // lifetime of certificates; default 90 days
	RequireEAB bool
	DNSServer  string // HOST:PORT of the server that Pebble asks; by default, one that has the values of AddTXT
}

// A CA is a running Pebble behind a reverse proxy that observes and intercepts its requests.
type CA struct {
	Directory string         // URL of the ACME directory
	CAFile    string         // the CA of that URL's server certificate
	Roots     *x509.CertPool // the CA of the issued certificates

	HTTP, TLS *Forwarder // receive the HTTP-01 and TLS-ALPN-01 validations

	Requests, Orders atomic.Int64 // requests received, and orders created

	intercept atomic.Pointer[func(http.ResponseWriter, *http.Request) bool]
	pebble    http.Handler

	dnsManagement string // HOST:PORT
}

// AddTXT adds a TXT value at the default DNS server.
func (ca *CA) AddTXT(name, value string) error {
	body, err := json.Marshal(map[string]string{"host": name + ".", "value": value})
	if err != nil {
		return err
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Post("http://"+ca.dnsManagement+"/set-txt", "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}

// Intercept passes each request to f first. If f returns true, the request does not reach Pebble.
// A nil f ends the interception.
func (ca *CA) Intercept(f func(http.ResponseWriter, *http.Request) (handled bool)) {
	ca.intercept.Store(&f)
}

// Start starts a CA that runs until the test ends.
func Start(t testing.TB, o Options) *CA {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	freeAddress := func() string {
		address, err := localcluster.FreeAddress(0)
		must(err)
		return address
	}
	dir, cert := t.TempDir(), testcert.New("127.0.0.1")
	certFile, keyFile, err := cert.Write(dir, "server")
	must(err)
	ca := &CA{CAFile: certFile, Roots: x509.NewCertPool(), HTTP: newForwarder(t), TLS: newForwarder(t)}
	listen, management, dns := freeAddress(), freeAddress(), freeAddress()
	settings, err := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": listen, "managementListenAddress": management, "certificate": certFile, "privateKey": keyFile,
		"httpPort": ca.HTTP.port, "tlsPort": ca.TLS.port, "keyAlgorithm": "ecdsa",
		"externalAccountBindingRequired": o.RequireEAB, "externalAccountMACKeys": map[string]string{EABKeyID: EABKey},
		"profiles": map[string]any{"default": map[string]any{"validityPeriod": int(o.Validity.Seconds())}},
	}})
	must(err)
	must(os.WriteFile(filepath.Join(dir, "pebble.json"), settings, 0o600))
	if o.DNSServer != "" {
		dns = o.DNSServer
	} else {
		ca.dnsManagement = freeAddress()
		startTool(t, dir, []string{dns, ca.dnsManagement}, "pebble-challtestsrv", "-dnsserver", dns, "-management", ca.dnsManagement,
			"-defaultIPv4", "127.0.0.1", "-defaultIPv6", "", "-http01", "", "-https01", "", "-tlsalpn01", "", "-doh", "")
	}
	startTool(t, dir, []string{listen, management}, "pebble", "-config", filepath.Join(dir, "pebble.json"), "-dnsserver", dns)

	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: cert.Pool()}}
	t.Cleanup(transport.CloseIdleConnections)
	response, err := (&http.Client{Transport: transport}).Get("https://" + management + "/roots/0")
	must(err)
	defer response.Body.Close()
	root, err := io.ReadAll(response.Body)
	must(err)
	ca.Roots.AppendCertsFromPEM(root)

	pair, err := tls.LoadX509KeyPair(certFile, keyFile)
	must(err)
	front := httptest.NewUnstartedServer(ca.proxyTo(listen, transport))
	front.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	front.StartTLS()
	t.Cleanup(front.Close)
	ca.Directory = front.URL + "/dir"
	return ca
}

// proxyTo returns a reverse proxy for Pebble. It keeps the Host header, from which Pebble builds its URLs.
func (ca *CA) proxyTo(address string, transport http.RoundTripper) http.Handler {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: address})
	proxy.Transport = transport
	proxy.ModifyResponse = func(r *http.Response) error {
		if r.Request.URL.Path == NewOrderPath && r.StatusCode == http.StatusCreated {
			ca.Orders.Add(1)
		}
		return nil
	}
	ca.pebble = proxy
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ca.Requests.Add(1)
		if f := ca.intercept.Load(); f == nil || *f == nil || !(*f)(w, r) {
			// Complete the request even if the client is killed, so that every order is counted.
			ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), time.Minute)
			defer cancel()
			proxy.ServeHTTP(w, r.WithContext(ctx))
		}
	})
}

// buildTools returns the paths of the executables in Go's build cache, by name.
var buildTools = sync.OnceValues(func() (map[string]string, error) {
	paths := map[string]string{}
	for _, name := range []string{"pebble", "pebble-challtestsrv"} {
		var messages strings.Builder
		cmd := exec.Command("go", "tool", "-n", name)
		cmd.Stderr = &messages
		path, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("build %s: %w\n%s", name, err, &messages)
		}
		paths[name] = strings.TrimSpace(string(path))
	}
	return paths, nil
})

// startTool starts a tool of go.mod, and waits until it listens on the addresses.
func startTool(t testing.TB, dir string, addresses []string, name string, args ...string) {
	t.Helper()
	bin, err := buildTools()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(bin[name], args...)
	cmd.Env = append(os.Environ(), "PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0", "PEBBLE_WFE_NONCEREJECT=0")
	p, err := localcluster.Start(cmd, filepath.Join(dir, name+".log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if p.Kill(); t.Failed() {
			t.Logf("the end of the log of %s:\n%s", name, p.Said(15))
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, address := range addresses {
		err := p.Await(ctx, name+" to listen", func() error {
			conn, err := net.Dial("tcp", address)
			if err == nil {
				conn.Close()
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// A Forwarder passes each connection to the next of its targets that accepts it, like a front-end
// load balancer.
type Forwarder struct {
	port int

	mu      sync.Mutex
	targets []string
	next    int
	counts  map[string]int
}

func newForwarder(t testing.TB) *Forwarder {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	f := &Forwarder{port: l.Addr().(*net.TCPAddr).Port, counts: map[string]int{}}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go f.forward(conn)
		}
	}()
	return f
}

// SetTargets replaces the targets.
func (f *Forwarder) SetTargets(addresses ...string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.targets = addresses
}

// Counts returns the number of forwarded connections by target.
func (f *Forwarder) Counts() map[string]int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.counts)
}

func (f *Forwarder) forward(client net.Conn) {
	defer client.Close()
	if target := f.dialNext(); target != nil {
		go func() {
			io.Copy(target, client)
			target.Close()
		}()
		io.Copy(client, target)
	}
}

func (f *Forwarder) dialNext() net.Conn {
	f.mu.Lock()
	defer f.mu.Unlock()
	for range f.targets {
		f.next++
		address := f.targets[f.next%len(f.targets)]
		if conn, err := net.Dial("tcp", address); err == nil {
			f.counts[address]++
			return conn
		}
	}
	return nil
}
