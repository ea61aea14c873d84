package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

// Using plain HTTP on a TLS listener, or the reverse, results in an error that explains the fix.
func TestClientExplainsTLS(t *testing.T) {
	ok := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "no such page", http.StatusNotFound) })
	plain, secure := httptest.NewServer(ok), httptest.NewUnstartedServer(ok)
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer plain.Close()
	defer secure.Close()
	file := filepath.Join(t.TempDir(), "ca.pem")
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
	if err := os.WriteFile(file, certificate, 0o600); err != nil {
		t.Fatal(err)
	}
	address := func(s *httptest.Server) string { return s.Listener.Addr().String() }
	_, port, _ := net.SplitHostPort(address(secure))
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"--addr", address(secure)}, address(secure) + " requires TLS\n  Use --ca-file FILE"},
		{[]string{"--addr", "https://" + address(plain)}, "https://" + address(plain) + " does not use TLS\n  Omit https://"},
		{[]string{"--addr", "https://" + address(secure)}, "unknown authority\n  Use --ca-file FILE to trust the CA"},
		{[]string{"--addr", "localhost:" + port, "--ca-file", file}, "\n  Use a host name that the certificate lists: --addr NAME:PORT"},
		{[]string{"--addr", address(secure), "--ca-file", file}, ": 404 Not Found\n  Check that --addr HOST:PORT is the admin address of a replica"},
	} {
		var out, errs bytes.Buffer
		if code := run(append([]string{"status"}, c.args...), nil, &out, &errs); code != 1 || !strings.Contains(errs.String(), c.want) {
			t.Errorf("%v: exit %d, %s\nwant %s", c.args, code, &errs, c.want)
		}
	}
}

// With --wait, status still fails immediately on 401, because waiting cannot fix a missing token.
func TestStatusDoesNotWaitForAToken(t *testing.T) {
	asked := 0
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked++
		w.WriteHeader(http.StatusUnauthorized)
		_, _ = w.Write([]byte(`{"code":"unauthorized","detail":"a token with the view role is required: no token was supplied"}`))
	}))
	defer s.Close()
	var out, errs bytes.Buffer
	code := run([]string{"status", "--wait", "1h", "--addr", s.Listener.Addr().String()}, nil, &out, &errs)
	if code != 1 || asked != 1 || !strings.Contains(errs.String(), "no token was supplied\n  Provide a token with --token-file FILE") {
		t.Errorf("exit %d after %d questions: %s", code, asked, &errs)
	}
}

// `status --wait` succeeds even if an application has no available worker. The cluster is then
// unhealthy, but a rolling upgrade can continue.
func TestStatusDoesNotWaitForWorkers(t *testing.T) {
	for problem, waited := range map[string]int{"no_usable_worker": 0, "replica_unreachable": 3} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			status := sampleStatus()
			status.Cluster.Healthy, status.Problems = false, []api.Problem{{Code: problem}}
			_ = json.NewEncoder(w).Encode(status)
		}))
		for args, want := range map[string]int{"status": 3, "status --wait 1ms": waited} {
			var out, errs bytes.Buffer
			if code := run(append(strings.Fields(args), "--addr", s.Listener.Addr().String()), nil, &out, &errs); code != want {
				t.Errorf("%s with %s: exit %d, want %d: %s", args, problem, code, want, &errs)
			}
		}
		s.Close()
	}
}

// The errors for a wrong port and for an unresponsive replica include a hint.
func TestClientExplainsWrongPortAndTimeout(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() { // close each connection without a response, as the cluster port does
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_, _ = conn.Read(make([]byte, 1))
			_ = conn.(*net.TCPConn).CloseWrite()
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
		}
	}()
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "worker w1\n") }))
	defer worker.Close()
	known := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusUnauthorized)
		_, _ = w.Write([]byte(`{"code":"unauthorized","detail":"a token with the view role is required: the supplied token is not listed in admin.tokens_file"}`))
	}))
	defer known.Close()
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte(strings.Repeat("a", 43)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const port = "\n  Check that --addr HOST:PORT is the admin address of a replica"
	for _, c := range []struct{ args, want string }{
		{"status --addr " + l.Addr().String(), l.Addr().String() + " did not send an HTTP response" + port},
		{"status --addr " + worker.Listener.Addr().String(), "responded, but not with quorate's admin API" + port},
		{"health --addr " + worker.Listener.Addr().String(), "responded, but not with quorate's admin API" + port},
		{"events --addr " + worker.Listener.Addr().String(), "responded, but not with quorate's admin API" + port},
		{"status --addr " + known.Listener.Addr().String() + " --token-file " + token, "is not listed in admin.tokens_file\n  Provide a different token with --token-file FILE"},
	} {
		var out, errs bytes.Buffer
		if code := run(strings.Fields(c.args), nil, &out, &errs); code != 1 || !strings.Contains(errs.String(), c.want) {
			t.Errorf("%s: exit %d, %s\nwant %s", c.args, code, &errs, c.want)
		}
	}
}

// If a replica dies while handling a change, the change may or may not have been applied.
func TestLostResponseReportsUnknownOutcome(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		panic(http.ErrAbortHandler)
	}))
	defer s.Close()
	file := filepath.Join(t.TempDir(), "q.yaml")
	if err := os.WriteFile(file, []byte("shared: {no_context_status: 410}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	addr := s.Listener.Addr().String()
	for args, want := range map[string]string{
		"config apply " + file:                 addr + ": the connection closed without a response, so the change may or may not have been applied\n  Run `quorate events --addr " + addr + "` to check whether it was applied.",
		"config apply --dry-run " + file:       addr + " did not send an HTTP response\n",
		"hold w1":                              "so the change may or may not have been applied\n",
		"workers remove w1":                    "so the change may or may not have been applied\n",
		"status":                               addr + " did not send an HTTP response\n",
		"workers add f1 --url http://10.0.0.5": "so the change may or may not have been applied\n",
	} {
		var out, errs bytes.Buffer
		if code := run(append(strings.Fields(args), "--addr", addr), nil, &out, &errs); code != 1 || !strings.Contains(errs.String(), want) {
			t.Errorf("%s: exit %d, %s\nwant %s", args, code, &errs, want)
		}
	}
}

func TestClientNamesEachSilentReplica(t *testing.T) {
	broken := clitest.Stubs{clitest.On(api.CheckLive, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))}
	first, second := broken.Start(t), broken.Start(t)
	command := "events --addr " + first + "," + second
	runOffline(command).want(t, 1, "no replica responded: "+first, second)

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if code := runContext(ctx, []string{"hosts", "--addr", first + "," + second}, nil, io.Discard, io.Discard); code != 130 {
		t.Errorf("exit code %d after an interrupt, want 130", code)
	}
}
