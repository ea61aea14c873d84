package proxy

import (
	"net/netip"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// perDay returns a limit whose buckets do not refill during a test.
func perDay(requests int, header string) fsm.RateLimit {
	return fsm.RateLimit{Requests: requests, Per: 24 * 3600_000, Header: header}
}

func trustLoopback(c *Config) {
	c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
}

func TestRateLimitRespondsWith429(t *testing.T) {
	limited := fsm.Rule{PathPrefix: "/api", RateLimit: perDay(4, "")}
	r := startRules(t, nil, fsm.Rule{PathPrefix: "/api/health", RateLimit: perDay(0, "")}, limited)
	expect := func(target string, status int) {
		t.Helper()
		for _, s := range r.requestAllWays("POST", target, "body") {
			wait, _ := strconv.Atoi(s.responseHeader("Retry-After"))
			if s.status != status || (s.target == "") != (status == 429) || (status == 429 && (wait < 5*3600 || wait > 6*3600)) {
				t.Errorf("%s %s: status %d, Retry-After %d, forwarded as %q", s.way, target, s.status, wait, s.target)
			}
		}
	}
	expect("/api/a", 200)
	expect("/api/b", 429)
	expect("/api/health", 200)
	expect("/other", 200)
	r.wantLoggedOnce(t, "shared.rules[].rate_limit")

	r.setRules(fsm.Rule{PathPrefix: "/a", Action: "reject"}, fsm.Rule{PathPrefix: "/b", RateLimit: limited.RateLimit}, limited)
	r.Reset(1, r.state)
	expect("/api/a", 429)
	expect("/b", 200)
	limited.RateLimit.Burst = 5
	r.setRules(limited)
	expect("/api/a", 200)
}

func TestRulesThatDifferOnlyInASecretHaveSeparateLimits(t *testing.T) {
	forKey := func(key string) fsm.Rule {
		return fsm.Rule{When: []fsm.Condition{{Header: "X-Api-Key", Equals: key}}, RateLimit: perDay(1, "")}
	}
	r := startRules(t, nil, forKey("a"), forKey("b"))
	r.get("/", "X-Api-Key: a").want(t, 200, "")
	r.get("/", "X-Api-Key: b").want(t, 200, "")
	r.get("/", "X-Api-Key: a").want(t, 429, "")
}

func TestRateLimitKeys(t *testing.T) {
	for name, c := range map[string]struct {
		configure func(*Config)
		header    string
		requests  []string // the status, followed by header lines
	}{
		"untrusted peer": {nil, "", []string{"200|X-Forwarded-For: 192.0.2.1", "429|X-Forwarded-For: 192.0.2.2"}},
		"trusted proxy": {trustLoopback, "", []string{
			"200|X-Forwarded-For: 192.0.2.1", "200|X-Forwarded-For: 192.0.2.2", "429|X-Forwarded-For: 192.0.2.9, 192.0.2.1",
			"200|X-Forwarded-For: 2001:db8::1", "429|X-Forwarded-For: 2001:db8::2", "200|X-Forwarded-For: 2001:db8:0:1::1",
			"200|X-Forwarded-For: unknown", "429|X-Forwarded-For: other"}},
		"header": {nil, "X-Api-Key", []string{
			"200|X-Api-Key: a", "429|x-api-key:  a ", "200|X-Api-Key: b", "429|X-Api-Key: c|X-Api-Key: a",
			"200", "429", "429|X-Api-Key:", "429|X-Api-Key: d|Connection: X-Api-Key"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := startProxy(t, c.configure)
			r.register("w1", startWorker(t, respondWithName("w1")))
			r.setRules(fsm.Rule{RateLimit: perDay(1, c.header)})
			for _, request := range c.requests {
				parts := strings.Split(request, "|")
				if got := r.get("/", parts[1:]...).StatusCode; strconv.Itoa(got) != parts[0] {
					t.Errorf("%s: status %d", request, got)
				}
			}
		})
	}
}

func TestConnectionsPerClient(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Limits.ConnectionsPerClient = 2 })
	r.register("w1", startWorker(t, respondWithName("w1")))
	first, second := dial(t, r.addr), dial(t, r.addr)
	first.get().want(t, 200, "")
	second.get().want(t, 200, "")
	a := r.get("/")
	if a.want(t, 429, "Too many connections"); !a.Close || a.Header.Get("Retry-After") == "" {
		t.Errorf("headers: %v", a.Header)
	}
	second.get().want(t, 200, "")
	first.Close()
	testenv.Eventually(t, "a new connection is served", func() bool {
		c := dial(t, r.addr)
		defer c.Close()
		return c.getRepeatedly(1) == ""
	})
}

func TestConnectionsPerClientBehindAProxy(t *testing.T) {
	r := startProxy(t, func(c *Config) {
		trustLoopback(c)
		c.Listeners[0].ProxyProtocol, c.Limits.ConnectionsPerClient = true, 1
	})
	r.register("w1", startWorker(t, respondWithName("w1")))
	for _, c := range []struct {
		client string
		status int
	}{{"192.0.2.1", 200}, {"192.0.2.2", 200}, {"192.0.2.1", 429}, {"127.0.0.1", 200}, {"127.0.0.1", 200}} {
		conn := dial(t, r.addr)
		conn.send("PROXY TCP4 " + c.client + " 192.0.2.100 1234 80\r\n")
		conn.get().want(t, c.status, "")
	}
}
