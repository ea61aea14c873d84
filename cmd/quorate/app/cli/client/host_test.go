package client

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/output"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/test/testcert"
)

// A testHost is a host whose default admin address is a free port.
type testHost struct {
	t                      *testing.T
	dir                    string
	defaultAddr, otherAddr string
	options                *Options
	stderr                 strings.Builder
}

func newTestHost(t *testing.T) *testHost {
	for _, name := range []string{"QUORATE_ADDR", "QUORATE_CA_FILE"} {
		t.Setenv(name, "")
	}
	h := &testHost{t: t, dir: t.TempDir()}
	for _, addr := range []*string{&h.defaultAddr, &h.otherAddr} {
		reserved := httptest.NewServer(nil)
		defer reserved.Close()
		*addr = reserved.Listener.Addr().String()
	}
	h.options = &Options{Addr: h.defaultAddr, ConfigFile: filepath.Join(h.dir, "quorate.yaml")}
	return h
}

func (h *testHost) streams() *output.Streams { return &output.Streams{Stderr: &h.stderr} }

func (h *testHost) configure(format string, args ...any) {
	h.t.Helper()
	if err := os.WriteFile(h.options.ConfigFile, fmt.Appendf(nil, format, args...), 0o600); err != nil {
		h.t.Fatal(err)
	}
}

// install writes a certificate as if that had happened long ago, and returns its file.
func (h *testHost) install(name string, certificate testcert.Certificate) string {
	h.t.Helper()
	file, _, err := certificate.Write(h.dir, name)
	if err == nil {
		err = os.Chtimes(file, time.Time{}, time.Now().Add(-time.Hour))
	}
	if err != nil {
		h.t.Fatal(err)
	}
	return file
}

// serve starts a replica that responds with its name. conf can be nil.
func (h *testHost) serve(name, addr string, conf *tls.Config) *httptest.Server {
	return h.serveHandler(addr, conf, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, "%q", name) })
}

func (h *testHost) serveHandler(addr string, conf *tls.Config, handler http.HandlerFunc) *httptest.Server {
	h.t.Helper()
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		h.t.Fatal(err)
	}
	if conf != nil {
		listener = tls.NewListener(listener, conf)
	}
	s := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler, ErrorLog: log.New(io.Discard, "", 0)}}
	s.Start()
	h.t.Cleanup(s.Close)
	return s
}

func presenting(c testcert.Certificate) *tls.Config {
	return &tls.Config{Certificates: []tls.Certificate{c.TLS}}
}

func (h *testHost) NewClient() *Client {
	h.t.Helper()
	c, err := h.options.NewClient(h.streams())
	if err != nil {
		h.t.Fatal(err)
	}
	return c
}

// reach returns the name of the replica that responds to c, or the error as the operator sees it.
func (h *testHost) reach(c *Client) string {
	body, err := c.Do(context.Background(), api.CheckLive.Request(endpoint.None{}))
	if err != nil {
		return h.streams().FormatError(err, "")
	}
	return string(body)
}

func wantPart(t *testing.T, got any, part string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), part) {
		t.Errorf("%q is not in:\n%v", part, got)
	}
}

func (h *testHost) wantReached(want string) {
	h.t.Helper()
	wantPart(h.t, h.reach(h.NewClient()), want)
}

func TestHostConfigurationSuppliesTheAddress(t *testing.T) {
	h := newTestHost(t)
	_, port, _ := net.SplitHostPort(h.otherAddr)
	h.serve("service", h.otherAddr, nil)
	for _, address := range []string{h.otherAddr, "0.0.0.0:" + port, "[::]:" + port, ":" + port} {
		h.stderr.Reset()
		h.configure("admin: {address: %q}\ntraffic: {misspelled: 1}", address)
		h.wantReached(`"service"`)
		wantPart(t, h.stderr.String(), "using "+h.otherAddr+", the admin.address of "+h.options.ConfigFile)
	}

	h.configure("")
	t.Setenv("QUORATE_ADMIN__ADDRESS", h.otherAddr)
	h.wantReached(`"service"`)
}

func TestHostConfigurationNeverOverrulesWhatWorksWithoutIt(t *testing.T) {
	h := newTestHost(t)
	certificate := testcert.New("lb1.example")
	file := h.install("admin", certificate)
	h.serve("service", h.otherAddr, presenting(certificate))
	demo := h.serve("demo", h.defaultAddr, nil)
	for _, address := range []string{h.defaultAddr, "[invalid", h.otherAddr} {
		h.configure("admin: {address: %s, tls: {cert_file: '%s'}}", address, file)
		h.wantReached(`"demo"`)
	}
	if h.stderr.Len() > 0 {
		t.Errorf("the commands for the demo printed %q", &h.stderr)
	}

	longCommand := h.NewClient()
	wantPart(t, h.reach(longCommand), `"demo"`)
	demo.Close()
	refused := h.defaultAddr + ": "
	wantPart(t, h.reach(longCommand), refused)
	h.wantReached(`"service"`)

	t.Setenv("QUORATE_ADDR", h.defaultAddr)
	h.wantReached(refused)
	t.Setenv("QUORATE_ADDR", "")
	h.options.IsAddrGiven = true
	h.wantReached(refused)
}

func TestDemoSuggestsItsAddressBesideAService(t *testing.T) {
	h := newTestHost(t)
	h.configure("")
	if !h.options.IsOnlyImplicitAddr(DefaultAddr) || h.options.IsOnlyImplicitAddr(h.otherAddr) {
		t.Error("without a service, only the default address needs no flag")
	}
	h.configure("admin: {address: %s}", h.otherAddr)
	if h.options.IsOnlyImplicitAddr(DefaultAddr) {
		t.Error("a suggested command would reach the service after the demo has stopped")
	}
	t.Setenv("QUORATE_ADDR", DefaultAddr)
	if !h.options.IsOnlyImplicitAddr(DefaultAddr) || h.options.IsOnlyImplicitAddr(h.otherAddr) {
		t.Error("only the exported address needs no flag")
	}
}

func TestClientFindsAReplicaThatStartsLater(t *testing.T) {
	h := newTestHost(t)
	certificate := testcert.New("lb1.example")
	h.configure("admin: {address: %s, tls: {cert_file: '%s'}}", h.otherAddr, h.install("admin", certificate))
	first, second := h.NewClient(), h.NewClient()
	wantPart(t, h.reach(first), h.otherAddr+": ")
	wantPart(t, h.reach(second), h.otherAddr+": ")
	h.serve("service", h.otherAddr, presenting(certificate))
	wantPart(t, h.reach(first), `"service"`)
	h.serve("demo", h.defaultAddr, nil)
	wantPart(t, h.reach(first), `"service"`)
	wantPart(t, h.reach(second), `"demo"`)
}

func TestClientTrustsOnlyTheCertificateOfTheHost(t *testing.T) {
	h := newTestHost(t)
	ca := testcert.New("ca")
	own, sibling := ca.Issue("lb1.example"), ca.Issue("lb1.example")
	file := h.install("admin", own)
	h.configure("admin: {address: %s, tls: {cert_file: '%s'}}", h.defaultAddr, file)

	service := h.serve("service", h.defaultAddr, presenting(own))
	longCommand := h.NewClient()
	wantPart(t, h.reach(longCommand), `"service"`)

	foreignCA := h.install("foreign", testcert.New("foreign"))
	t.Setenv("QUORATE_CA_FILE", foreignCA) // for other hosts
	h.wantReached(`"service"`)
	h.options.CAFile = foreignCA
	h.wantReached("Use --ca-file FILE")
	h.options.CAFile = ""

	service.Close()
	h.serve("impostor", h.defaultAddr, presenting(sibling))
	wantPart(t, h.reach(longCommand), "another certificate")
	h.wantReached("This host's configuration was not used: the server has another certificate than " + file)
}

func TestTokenStaysEncryptedOnTheAddressOfTheConfiguration(t *testing.T) {
	h := newTestHost(t)
	ca := testcert.New("ca")
	own := ca.Issue("127.0.0.1")
	h.configure("admin: {address: %s, tls: {cert_file: '%s'}}", h.otherAddr, h.install("admin", own))
	plain := h.serveHandler(h.otherAddr, nil, func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("a server without TLS has received a request with %q", r.Header.Get("Authorization"))
	})
	client := h.NewClient()
	client.token = "secret"
	wantPart(t, h.reach(client), "--addr http://"+h.otherAddr)
	plain.Close()

	h.configure("admin: {address: %s, tls: {cert_file: missing.pem}}", h.otherAddr)
	h.serve("service", h.otherAddr, presenting(own))
	h.wantReached("set QUORATE_CA_FILE")
	t.Setenv("QUORATE_CA_FILE", h.install("ca", ca))
	h.wantReached(`"service"`)
}

func TestOnlyTheClientCertificateIsMissingOnTheHost(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		h := newTestHost(t)
		own := testcert.New("lb1.example")
		h.configure("admin: {address: %s, tls: {cert_file: '%s'}}", h.defaultAddr, h.install("admin", own))
		conf := presenting(own)
		conf.MaxVersion = version
		conf.ClientAuth = tls.RequireAnyClientCert
		h.serve("service", h.defaultAddr, conf)
		got := h.reach(h.NewClient())
		if !strings.Contains(got, "--cert-file") || strings.Contains(got, "--ca-file") || strings.Contains(got, "--addr") {
			t.Errorf("%s: %s", tls.VersionName(version), got)
		}
		h.options.CertFile = h.install("client", testcert.New("ops"))
		h.options.KeyFile = filepath.Join(h.dir, "client-key.pem")
		h.wantReached(`"service"`)
	}
}

func TestClientSurvivesARenewal(t *testing.T) {
	h := newTestHost(t)
	old, renewed := testcert.New("lb1.example"), testcert.New("lb1.example")
	h.configure("admin: {address: %s, tls: {cert_file: '%s'}}", h.defaultAddr, h.install("admin", old))
	var handshakesUntilReload atomic.Int64
	handshakesUntilReload.Store(1000)
	h.serve("service", h.defaultAddr, &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		if handshakesUntilReload.Add(-1) < 0 {
			return &renewed.TLS, nil
		}
		return &old.TLS, nil
	}})
	longCommand := h.NewClient()
	wantPart(t, h.reach(longCommand), `"service"`)

	if _, _, err := renewed.Write(h.dir, "admin"); err != nil {
		t.Fatal(err)
	}
	wantPart(t, h.reach(longCommand), `"service"`)
	handshakesUntilReload.Store(1)
	h.wantReached(`"service"`)
	wantPart(t, h.reach(longCommand), `"service"`)
}

func TestErrorSaysWhyTheHostConfigurationWasNotUsed(t *testing.T) {
	h := newTestHost(t)
	h.wantReached("This host's configuration was not used: ")
	h.configure("admin: {adress: %s}", h.otherAddr)
	h.wantReached("admin.adress")
	h.configure("admin: {address: %s, tls: {cert_file: missing.pem}}", h.defaultAddr)
	h.serve("service", h.defaultAddr, presenting(testcert.New("lb1.example")))
	h.wantReached("This host's configuration was not used: open missing.pem")
}

func TestOneErrorNamesEverythingThatIsMissing(t *testing.T) {
	const (
		scheme      = "Use --addr https://"
		trust       = "QUORATE_CA_FILE"
		name        = "--addr NAME:PORT. It lists lb1.example"
		certificate = "--cert-file FILE"
		token       = "QUORATE_TOKEN_FILE"
	)
	ca := testcert.New("ca")
	for _, c := range []struct {
		what                 string
		serverName           string
		clientAuth           tls.ClientAuthType
		needsToken, hasToken bool
		hasCA                bool
		want                 []string
	}{
		{what: "only the CA", serverName: "127.0.0.1", want: []string{scheme, trust}},
		{what: "an optional certificate", serverName: "127.0.0.1", clientAuth: tls.RequestClientCert, want: []string{scheme, trust}},
		{what: "the manual's section", serverName: "lb1.example", needsToken: true, want: []string{scheme, trust, name, token}},
		{what: "a token is given", serverName: "lb1.example", needsToken: true, hasToken: true, want: []string{scheme, trust, name}},
		{what: "a CA is given", serverName: "lb1.example", needsToken: true, hasCA: true, want: []string{scheme, name, token}},
		{what: "mutual TLS", serverName: "127.0.0.1", clientAuth: tls.RequireAnyClientCert, want: []string{scheme, trust, certificate, token}},
	} {
		t.Run(c.what, func(t *testing.T) {
			h := newTestHost(t)
			h.options.IsAddrGiven = true
			conf := presenting(ca.Issue(c.serverName))
			conf.ClientAuth = c.clientAuth
			h.serveHandler(h.defaultAddr, conf, func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get("Authorization") != "" {
					t.Error("an unverified server has received the token")
				}
				if c.needsToken {
					w.WriteHeader(http.StatusUnauthorized)
				}
			})
			if c.hasCA {
				t.Setenv("QUORATE_CA_FILE", h.install("ca", ca))
			}
			client := h.NewClient()
			if c.hasToken {
				client.token = "secret"
			}
			got := h.reach(client)
			for _, hint := range []string{scheme, trust, name, certificate, token} {
				if isWanted := slices.Contains(c.want, hint); strings.Contains(got, hint) != isWanted {
					t.Errorf("%q is wanted: %t\n%s", hint, isWanted, got)
				}
			}
		})
	}
}

func TestCAFileVariableAppliesOnlyToTheAdminAPI(t *testing.T) {
	h := newTestHost(t)
	h.options.IsAddrGiven = true
	ca := testcert.New("ca")
	h.serve("service", h.defaultAddr, presenting(ca.Issue("127.0.0.1")))
	file := h.install("ca", ca)
	t.Setenv("QUORATE_CA_FILE", file)
	h.serve("demo", h.otherAddr, nil)
	h.options.Addr = h.otherAddr
	h.wantReached(`"demo"`)
	h.options.Addr = "https://" + h.defaultAddr
	h.wantReached(`"service"`)
	if conf, secure, err := h.options.ClientTLS(); err != nil || secure || conf.RootCAs != nil {
		t.Errorf("the agent and compare get TLS %t, CAs %v, error %v", secure, conf.RootCAs, err)
	}

	t.Setenv("QUORATE_CA_FILE", filepath.Join(h.dir, "missing.pem"))
	_, err := h.options.NewClient(h.streams())
	wantPart(t, err, "QUORATE_CA_FILE: ")
	h.options.NoVerify = true
	h.wantReached(`"service"`)
	h.options.NoVerify = false
	h.options.Addr = h.otherAddr
	h.wantReached(`"demo"`)
	h.options.Addr = h.defaultAddr
	h.options.CAFile = file
	h.wantReached(`"service"`)
}
