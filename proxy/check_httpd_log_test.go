//go:build check

package proxy

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/accesslog"
	"github.com/quorate/quorate/test/testenv"
)

// comparedLogFormat has the directives whose values do not depend on the server or the exact time.
const comparedLogFormat = `%h %a %{c}a %A %l %u "%r" %>s %s %b %B %m "%U" "%q" %H %V %I %X 100%% "%{Referer}i" "%{User-Agent}i" ` +
	`"%{X-Test}i" "%{sid}C" "%{Content-Type}o" "%{Set-Cookie}o" "%{X-Out}o" %{Content-Length}o %404{X-Test}i %!200,302m %{%Y %z}t\t%T`

// httpd and quorate, in front of the same worker and with the same header edits, write the same
// access log lines.
func TestCheckAccessLogMatchesHTTPD(t *testing.T) {
	w := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		status, body := "200 OK", "hello"
		if strings.HasPrefix(q.target(), "/missing") {
			status = "404 Not Found"
		}
		if strings.HasPrefix(q.line, "HEAD") {
			body = ""
		}
		return respondWith("HTTP/1.1 "+status+"\r\nContent-Type: text/html; charset=utf-8\r\nSet-Cookie: a=1; Domain=internal\r\n"+
			"Set-Cookie: b=2; domain=internal; Path=/\r\nX-Out: a-b-\"\xe9\"\r\nContent-Length: 5\r\n\r\n"+body)(c, q)
	})
	dir := t.TempDir()
	ours, theirs := filepath.Join(dir, "quorate.log"), filepath.Join(dir, "httpd.log")
	httpd := startHTTPD(t, dir, fmt.Sprintf(`ProxyPass / http://%s/
Header edit Set-Cookie "(?i)(domain)=internal" "$1=example.org"
Header edit* X-Out - +
CustomLog %s "%s"`, w.addr, theirs, strings.ReplaceAll(comparedLogFormat, `"`, `\"`)))

	access, err := accesslog.Open(accesslog.Config{Output: ours, Format: comparedLogFormat, Sample: 1})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	written := make(chan error, 1)
	go func() { written <- access.Run(ctx) }()
	defer func() { cancel(); <-written }()
	r := startProxy(t, func(c *Config) { c.AccessLog = access })
	r.register("w1", w)
	r.setRules(fsm.Rule{ResponseHeaders: fsm.HeaderChanges{Edit: []fsm.HeaderEdit{
		{Name: "Set-Cookie", Regex: "(?i)(domain)=internal", Replacement: "$1=example.org"}, {Name: "X-Out", Regex: "-", Replacement: "+", All: true}}}})

	for i, request := range []string{
		"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n",
		"GET /a%20b/caf%C3%A9;p=1?x=%20&y=\" HTTP/1.1\r\nHost: shop.example:8080\r\nUser-Agent: a \"b\" \\c\r\nReferer: http://a/\xe9\r\n\r\n",
		"GET /missing? HTTP/1.1\r\nHost: localhost\r\nX-Test: 1\r\nx-test: t\tab\r\nCookie: a=1; SID=x\"y; z=2\r\n\r\n",
		"HEAD /a HTTP/1.1\r\nHost: localhost\r\nX-Test:\r\nConnection: close\r\n\r\n",
		"POST /a HTTP/1.0\r\nHost: localhost\r\nContent-Length: 3\r\n\r\nabc",
	} {
		var lines [2]string
		for k, server := range []struct{ addr, log string }{{r.addr, ours}, {httpd, theirs}} {
			c := dial(t, server.addr)
			c.send(request)
			c.read(strings.Fields(request)[0])
			testenv.Eventually(t, "the line in "+server.log, func() bool {
				text, _ := os.ReadFile(server.log)
				all := strings.Split(string(text), "\n")
				if len(all) > i+1 {
					lines[k], _, _ = strings.Cut(all[i], "\t") // the duration follows the tab
				}
				return lines[k] != ""
			})
		}
		if t.Log(lines[0]); lines[0] != lines[1] {
			t.Errorf("%q:\nquorate: %s\nhttpd:   %s", request, lines[0], lines[1])
		}
	}
}

// startHTTPD runs Debian's httpd on loopback with the given directives, and returns its address.
func startHTTPD(t *testing.T, dir, directives string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := l.Addr().String()
	l.Close()
	conf := fmt.Sprintf("ServerRoot %s\nServerName localhost\nListen %s\nPidFile pid\nErrorLog /dev/stderr\nUser nobody\nGroup nogroup\n", dir, addr)
	for _, module := range []string{"mpm_event", "authz_core", "proxy", "proxy_http", "headers"} {
		conf += fmt.Sprintf("LoadModule %[1]s_module /usr/lib/apache2/modules/mod_%[1]s.so\n", module)
	}
	file := filepath.Join(dir, "httpd.conf")
	if err := os.WriteFile(file, []byte(conf+directives+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("/usr/sbin/apache2", "-X", "-f", file)
	cmd.Stderr, cmd.WaitDelay = os.Stderr, time.Second
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	testenv.Eventually(t, "httpd to listen", func() bool {
		c, err := net.Dial("tcp", addr)
		return err == nil && c.Close() == nil
	})
	return addr
}
