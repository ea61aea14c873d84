//go:build e2e

package e2e

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testcert"
)

// This file tests the effects of a configuration reload on clients.

// reloadWith inserts lines, each of the form "section:\nline", into the first replica's
// configuration file, sends SIGHUP and waits for the reload. It returns the changed keys and those
// that need a restart.
func reloadWith(c *e2ekit.Cluster, lines ...string) (changed, restart []any) {
	c.T.Helper()
	r := c.Replicas[0]
	text, err := os.ReadFile(r.File)
	if err != nil {
		c.T.Fatal(err)
	}
	for _, l := range lines {
		section, line, _ := strings.Cut(l, ":\n")
		text = bytes.Replace(text, []byte(section+":\n"), []byte(section+":\n  "+line+"\n"), 1)
	}
	c.WriteFile(r.File, string(text))
	before := len(c.LogLines(0, "configuration reloaded"))
	c.SignalReplica(syscall.SIGHUP)
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "the reload", func() error {
		all := c.LogLines(0, "configuration reloaded")
		if len(all) == before {
			return errors.New(c.LastLogLine(0))
		}
		changed, restart = all[before]["changed"].([]any), all[before]["needs_restart"].([]any)
		return nil
	})
	return changed, restart
}

// sendRaw sends a request verbatim and returns the status line and headers of the response.
func sendRaw(t *testing.T, address, text string) string {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(e2ekit.Timeout))
	if _, err := io.WriteString(conn, text); err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(conn)
	if err != nil {
		t.Fatal(err)
	}
	head, _, _ := strings.Cut(string(b), "\r\n\r\n")
	return head
}

// waitAccessLog waits for the access log entry with the given path and returns it.
func waitAccessLog(c *e2ekit.Cluster, path string) (line map[string]any) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "the access log's line for "+path, func() error {
		f, err := os.Open(filepath.Join(c.Dir, "lb1-access.log"))
		if err != nil {
			return err
		}
		defer f.Close()
		for lines := bufio.NewScanner(f); lines.Scan(); {
			line = map[string]any{}
			if err := json.Unmarshal(lines.Bytes(), &line); err != nil {
				return fmt.Errorf("%s: %w", lines.Text(), err)
			}
			if line["path"] == path {
				return nil
			}
		}
		return errors.New("not there")
	})
	return line
}

// Editing the shared section of the configuration file has no effect on a reload or restart, and
// the replica logs that it ignored the change.
func TestReloadIgnoresSharedKeys(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.StartAll()
	file := c.Replicas[0].File
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	c.WriteFile(file, string(text)+"\nshared: {no_context_status: 410}\n")
	if _, restart := reloadWith(c); len(restart) != 0 {
		t.Errorf("%v need a restart", restart)
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "the log to name the key", func() error {
		for _, line := range c.LogLines(0, "shared keys of the file have no effect") {
			if fmt.Sprint(line["keys"]) == "[shared.no_context_status]" {
				return nil
			}
		}
		return errors.New(c.LastLogLine(0))
	})
}

// The settings of the traffic section apply to the listeners, both at startup and after a reload.
func TestTrafficSettingsApplyAtStartAndReload(t *testing.T) {
	t.Parallel()
	cert, key := e2ekit.WriteCertificate(t, "shop.example")
	redirect, proxied, secured := e2ekit.FreeAddress(t), e2ekit.FreeAddress(t), e2ekit.FreeAddress(t)
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{
		"traffic.listeners[1].address=" + redirect, "traffic.listeners[1].redirect_to_https=true",
		"traffic.listeners[2].address=" + proxied, "traffic.listeners[2].proxy_protocol=true",
		"traffic.listeners[3].address=" + secured, "traffic.listeners[3].tls.cert_file=" + cert, "traffic.listeners[3].tls.key_file=" + key,
		"traffic.trusted_proxies=127.0.0.0/8",
		"access_log.fields=user_agent",
	}})
	c.StartAll()
	c.StartWorker("w1", "/shop")
	if code, text, _ := c.RunCLI(0, "status"); code != 0 || !strings.Contains(text, "\n- lb1 certificate "+cert+" expires in 23h") {
		t.Errorf("a certificate for a day: exit %d\n%s", code, text)
	}

	_, port, _ := net.SplitHostPort(secured)
	_, plain, _ := net.SplitHostPort(redirect)
	head := sendRaw(t, redirect, "GET /a?b HTTP/1.1\r\nHost: shop.example:"+plain+"\r\nConnection: close\r\n\r\n")
	if !strings.HasPrefix(head, "HTTP/1.1 308 ") || !strings.Contains(head, "\r\nLocation: https://shop.example:"+port+"/a?b") {
		t.Errorf("redirect: %s", head)
	}
	head = sendRaw(t, proxied, "PROXY TCP4 203.0.113.7 192.0.2.1 4711 80\r\nGET /shop/proxied HTTP/1.1\r\nHost: shop.example\r\nUser-Agent: probe\r\nConnection: close\r\n\r\n")
	if !strings.HasPrefix(head, "HTTP/1.1 200 ") {
		t.Errorf("behind a PROXY header: %s", head)
	}
	line := waitAccessLog(c, "/shop/proxied")
	for key, want := range map[string]any{"client": "203.0.113.7", "listener": proxied, "host": "shop.example", "status": 200.0, "worker": "w1", "context": "/shop", "user_agent": "probe"} {
		if line[key] != want {
			t.Errorf("access log: %s is %v, want %v", key, line[key], want)
		}
	}

	large := "POST /shop/ HTTP/1.1\r\nHost: shop.example\r\nConnection: close\r\nContent-Length: 20\r\n\r\n" + strings.Repeat("x", 20)
	if head := sendRaw(t, c.Replicas[0].Traffic, large); !strings.HasPrefix(head, "HTTP/1.1 200 ") {
		t.Errorf("20 bytes: %s", head)
	}
	changed, restart := reloadWith(c, "traffic:\nlimits: {body_bytes: 10}")
	if fmt.Sprint(changed, restart) != "[traffic.limits.body_bytes] []" {
		t.Errorf("changed %v, needs restart %v", changed, restart)
	}
	if head := sendRaw(t, c.Replicas[0].Traffic, large); !strings.HasPrefix(head, "HTTP/1.1 413 ") {
		t.Errorf("20 bytes after the reload: %s", head)
	}

	file := filepath.Join(c.Dir, "lb1-access.log")
	if err := os.Rename(file, file+".1"); err != nil {
		t.Fatal(err)
	}
	c.RunCLI(0, "reload", "--logs")
	e2ekit.WaitFor(t, e2ekit.Timeout, "the new access log", func() error {
		sendRaw(t, c.Replicas[0].Traffic, "GET /shop/rotated HTTP/1.1\r\nHost: shop.example\r\nConnection: close\r\n\r\n")
		_, err := os.Stat(file)
		return err
	})
	sendRaw(t, c.Replicas[0].Traffic, "GET /shop/after HTTP/1.1\r\nHost: shop.example\r\nConnection: close\r\n\r\n")
	waitAccessLog(c, "/shop/after")
	if n := c.Metric(0, "quorate_access_log_dropped_total"); n != 0 {
		t.Errorf("%v lines dropped", n)
	}
	c.StopReplica(0)
}

// Certificates are renewed repeatedly under load. No request fails, open connections stay open, and
// TLS sessions are resumed.
func TestCertificateRenewalLosesNoRequest(t *testing.T) {
	t.Parallel()
	const renewals, clients = 20, 4
	dir := t.TempDir()
	renew := func() (cert, key string) {
		t.Helper()
		cert, key, err := testcert.New("shop.example").Write(dir, "shop")
		if err != nil {
			t.Fatal(err)
		}
		return cert, key
	}
	cert, key := renew()
	secured := e2ekit.FreeAddress(t)
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{
		"traffic.listeners[1].address=" + secured, "traffic.listeners[1].tls.cert_file=" + cert, "traffic.listeners[1].tls.key_file=" + key,
	}})
	c.StartAll()
	c.StartWorker("w1", "/shop")

	startClients := func(fresh bool) *loadgen.Load {
		return loadgen.Start(t, loadgen.Config{
			Targets: []string{secured}, Clients: clients, Fresh: fresh, Host: secured, Visit: loadgen.Get("/shop/"),
			TLS: &tls.Config{ServerName: "shop.example", InsecureSkipVerify: true, ClientSessionCache: tls.NewLRUClientSessionCache(1)},
		})
	}
	kept, fresh := startClients(false), startClients(true)
	for range renewals {
		renew()
		reloadWith(c)
		kept.WaitRequests(2 * clients)
		fresh.WaitRequests(2 * clients)
	}
	requests := len(kept.Stop()) + len(fresh.Stop())
	resumed := len(fresh.Records().Where(func(r loadgen.Record) bool { return r.Resumed }))
	conn, err := tls.Dial("tcp", secured, &tls.Config{ServerName: "shop.example", InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	if last, err := tls.LoadX509KeyPair(cert, key); err != nil || !conn.ConnectionState().PeerCertificates[0].Equal(last.Leaf) {
		t.Errorf("the last certificate is not shown: %v", err)
	}
	if n := len(c.LogLines(0, "certificate reloaded")); n != renewals {
		t.Errorf("%d certificates reloaded, want %d", n, renewals)
	}
	if resumed == 0 {
		t.Error("no session was resumed")
	}
	t.Logf("%d requests, %d sessions resumed, %d certificates", requests, resumed, renewals)
	c.StopReplica(0)
}

// At the open-file limit, clients get a 503 response or are disconnected, while the admin API and
// MCMP still respond. Clients are served again once descriptors are free.
func TestClientsAreRefusedAtFileLimit(t *testing.T) {
	t.Parallel()
	const files = 200
	few := filepath.Join(t.TempDir(), "few")
	if err := os.WriteFile(few, fmt.Appendf(nil, "#!/bin/sh\nulimit -n %d\nexec '%s' \"$@\"\n", files, e2ekit.Binary), 0o700); err != nil {
		t.Fatal(err)
	}
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Program: few})
	c.StartAll()
	c.StartWorker("w1", "/shop")
	told := c.LogLines(0, "open files")
	if len(told) != 1 || told[0]["lowered_to"] != float64(e2ekit.ConnectionsFor(files)) {
		t.Fatalf("open files: %v", told)
	}
	const request = "GET /shop/ HTTP/1.1\r\nHost: shop.example\r\nConnection: close\r\n\r\n"
	var users []net.Conn
	hangUp := func() {
		for _, u := range users {
			u.Close()
		}
	}
	defer hangUp()
	for range 2 * files {
		u, err := net.Dial("tcp", c.Replicas[0].Traffic)
		if err != nil {
			t.Fatal(err)
		}
		u.SetDeadline(time.Now().Add(e2ekit.Timeout))
		// Send one byte, because the listener accepts a silent connection only after a second.
		io.WriteString(u, request[:1])
		users = append(users, u)
	}
	if _, err := c.TryStatus(0); err != nil {
		t.Errorf("the operator: %v", err)
	}
	if text := c.Info(0); !strings.Contains(text, "w1") {
		t.Errorf("INFO: %s", text)
	}
	// Complete the newest connection first. The replica accepts in order, so it has then admitted or
	// refused every connection before a completed request frees a slot.
	turnedAway := 0
	for _, u := range slices.Backward(users) {
		io.WriteString(u, request[1:])
		b, err := io.ReadAll(u)
		switch {
		case strings.HasPrefix(string(b), "HTTP/1.1 200 "):
		case strings.HasPrefix(string(b), "HTTP/1.1 503 "), len(b) == 0:
			turnedAway++
		default:
			t.Fatalf("%q, %v", b, err)
		}
	}
	if least := 2*files - e2ekit.ConnectionsFor(files); turnedAway < least {
		t.Errorf("%d of %d users were turned away, want %d", turnedAway, len(users), least)
	}
	hangUp()
	e2ekit.WaitFor(t, e2ekit.Timeout, "users to be served again", func() error {
		if head := sendRaw(t, c.Replicas[0].Traffic, request); !strings.HasPrefix(head, "HTTP/1.1 200 ") {
			return errors.New(head)
		}
		return nil
	})
	c.StopReplica(0)
}
