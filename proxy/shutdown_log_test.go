package proxy

import (
	"context"
	"crypto/tls"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

// The access log attributes a request that the shutdown deadline aborts to quorate, not to its client.
func TestShutdownDeadlineIsLoggedAsTheCause(t *testing.T) {
	cases := []string{"h1 headers", "h1 body", "h2 headers", "h2 body"}
	inParallel(t, cases, func(t *testing.T, name string) {
		protocol, awaited, _ := strings.Cut(name, " ")
		access, lines := startAccessLog(t)
		r, secure, _ := runTLS(t, func(c *Config) { c.AccessLog = access })
		held := holdRequests(r, "http")
		if protocol == "h2" {
			dialH2(t, secure, &tls.Config{InsecureSkipVerify: true}).Request(1, true, "GET", "/poll")
		} else {
			dial(t, r.addr).send(longPoll)
		}
		if q := <-held; awaited == "body" {
			q.send("HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\nhalf", "")
		}
		testenv.Eventually(t, "the request is parked", func() bool { return r.parkedJobs() > 0 })
		expired, cancel := context.WithCancel(t.Context())
		cancel()
		if r.Drain(expired) == nil {
			t.Error("Drain did not report the request in flight")
		}
		testenv.Eventually(t, "the request is logged", func() bool { return strings.HasSuffix(lines.String(), "\n") })
		if line := lines.String(); !strings.Contains(line, `"closed_by":"quorate"`) || !strings.Contains(line, errAborted.Error()) {
			t.Errorf("access log: %s", line)
		}
		if sent := map[string]string{"headers": `"status":499,`, "body": `"status":200,`}[awaited]; !strings.Contains(lines.String(), sent) {
			t.Errorf("the access log lacks %s: %s", sent, lines)
		}
	})
}
