package proxy

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// A modelRequest is a client's request, with what the manual says about it.
type modelRequest struct {
	host, target, language, theme string
	user                          modelUser
	rules                         int // counts the changes of the rule
	ignoresTracker                bool
}

type modelUser struct{ header, class string }

var modelUsers = []modelUser{
	{"X-Nothing: 1", "anonymous"},
	{"Cookie: _ga=1", "tracked"},
	{"Cookie: _ga=2; remember=alice", "cookies"},
	{"Cookie: remember=bob", "cookies"},
	{"Cookie: JSESSIONID=alice.a", "identified"},
	{"Cookie: _ga=3; JSESSIONID=bob.b", "identified"},
	{"Authorization: Bearer carol", "identified"},
	{"X-API-Key: dave", "identified"},
}

func (q *modelRequest) class() string {
	switch {
	case q.user.class != "tracked":
		return q.user.class
	case q.ignoresTracker:
		return "anonymous"
	}
	return "cookies"
}

// A modelResponse is what a worker has made for a request.
type modelResponse struct {
	request         modelRequest
	worker          string
	status          int
	control, other  string
	hasTTL, isEnded bool
}

// forbids returns why the manual does not allow a response to be reused for a request, or "".
func (m *modelResponse) forbids(q *modelRequest) string {
	was := &m.request
	isShared := strings.Contains(m.control, "public, max-age") || strings.Contains(m.control, "s-maxage")
	hasLifetime := strings.Contains(m.control, "age=600") || (m.hasTTL && m.status == 200 && !strings.Contains(m.control, "age="))
	switch {
	case m.isEnded:
		return "it was purged, or its version has gone"
	case was.host != q.host || was.target != q.target || was.language != q.language || was.rules != q.rules:
		return "it has another key"
	case was.class() != q.class():
		return "it belongs to another class"
	case m.other == "Vary: X-Theme" && was.theme != q.theme:
		return "it is another variant"
	case m.other == "Set-Cookie: a=b", m.other == "Vary: *", m.status == 404, strings.Contains(m.control, "private"), strings.Contains(m.control, "no-"):
		return "it must not be stored"
	case !hasLifetime || (was.class() != "anonymous" && !isShared):
		return "it is not shared"
	}
	return ""
}

// A cacheModel drives a proxy with two workers, whose bodies are indexes into made.
type cacheModel struct {
	*rig
	random *rand.Rand
	rule   fsm.Rule
	rules  int

	mu      sync.Mutex // guards the following fields, and random
	current modelRequest
	made    []*modelResponse
}

func pick[T any](random *rand.Rand, list ...T) T { return list[random.IntN(len(list))] }

func (m *cacheModel) serveAs(worker string) func(net.Conn, *receivedRequest) bool {
	return func(c net.Conn, q *receivedRequest) bool {
		m.mu.Lock()
		made := &modelResponse{request: m.current, worker: worker, hasTTL: m.rule.Cache.TTL > 0,
			status: pick(m.random, 200, 200, 200, 200, 302, 404),
			control: pick(m.random, "public, max-age=600", "public, max-age=600", "max-age=600", "max-age=600", "s-maxage=600", "public", "unknown",
				"private, max-age=600", "public, max-age=600, no-store", "no-cache, max-age=600", "public, max-age=0"),
			other: pick(m.random, "Server: x", "Server: x", "Server: x", "Vary: X-Theme", "Vary: X-Theme", "Vary: *", "Set-Cookie: a=b")}
		m.made = append(m.made, made)
		text := reply(made.status, strconv.Itoa(len(m.made)-1), "Cache-Control: "+made.control, made.other)
		m.mu.Unlock()
		return respondWith(text)(c, q)
	}
}

func (m *cacheModel) end(concerns func(*modelResponse) bool) {
	for _, made := range m.made {
		made.isEnded = made.isEnded || concerns(made)
	}
}

// change purges, deploys or changes the rule.
func (m *cacheModel) change() {
	m.mu.Lock()
	defer m.mu.Unlock()
	worker := pick(m.random, "a", "b")
	isOfWorker := func(made *modelResponse) bool { return made.worker == worker }
	switch m.random.IntN(6) {
	case 0, 1:
		prefix := pick(m.random, "/a", "/a/b", "/c")
		m.purge(pick(m.random, "", "localhost"), prefix)
		m.end(func(made *modelResponse) bool {
			return strings.HasPrefix(strings.ReplaceAll(made.request.target, "%61", "a"), prefix)
		})
	case 2:
		m.announce(fsm.JVMRoute(worker))
		m.end(isOfWorker)
	case 3:
		m.tell(fsm.OpStop, fsm.JVMRoute(worker), "/")
		m.tell(fsm.OpEnable, fsm.JVMRoute(worker), "/")
		m.end(isOfWorker)
	case 4:
		m.apply(fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, By: "ops", Route: fsm.JVMRoute(worker)})
		m.apply(fsm.Command{Op: fsm.OpRelease, Origin: fsm.FromOperator, By: "ops", Route: fsm.JVMRoute(worker)})
		m.end(isOfWorker)
	default:
		m.rules++
		m.rule = cacheRule(func(rule *fsm.Rule) {
			rule.Cache.TTL = pick[int64](m.random, 0, 600_000)
			rule.Cache.StaleFor = int64(m.rules)
			rule.Cache.IgnoreCookies = pick(m.random, nil, []string{"_g*"})
		})
		m.setRules(m.rule)
	}
}

// visit sends a random request, and reports whether it was a hit.
func (m *cacheModel) visit(c *rawClient) (isHit bool) {
	m.mu.Lock()
	q := modelRequest{host: pick(m.random, "localhost", "localhost", "localhost", "localhost:8443"), target: pick(m.random, "/a", "/a", "/a/b?x", "/%61/b", "/c"),
		language: pick(m.random, "de", "de", "de", "fr"), theme: pick(m.random, "dark", "light"), user: pick(m.random, modelUsers...),
		rules: m.rules, ignoresTracker: slices.Contains(m.rule.Cache.IgnoreCookies, "_g*")}
	m.current = q
	before := len(m.made)
	m.mu.Unlock()
	c.send(fmt.Sprintf("GET %s HTTP/1.1\r\nHost: %s\r\nAccept-Language: %s\r\nX-Theme: %s\r\n%s\r\n\r\n", q.target, q.host, q.language, q.theme, q.user.header))
	got := c.read("GET")
	n, err := strconv.Atoi(got.text)
	if err != nil {
		m.t.Fatalf("%+v got %s: %q", q, got.Status, got.text)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if why := m.made[n].forbids(&q); n < before && why != "" {
		m.t.Fatalf("%+v got %+v, although %s", q, *m.made[n], why)
	}
	return n < before
}

func TestCacheAgreesWithAModelOfTheManual(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			m := &cacheModel{rig: startProxy(t, nil), random: rand.New(rand.NewPCG(seed, 0)), rule: cacheRule()}
			for _, name := range []string{"a", "b"} {
				w := &worker{handler: m.serveAs(name), quiet: true}
				w.start(t, testenv.Listen(t))
				m.register(name, w)
			}
			m.setRules(m.rule)
			hits := 0
			for range 30 {
				c := dial(t, m.addr)
				for range 100 {
					if m.visit(c) {
						hits++
					}
				}
				c.Close()
				m.change()
			}
			if hits < 600 {
				t.Errorf("only %d of 3,000 requests were hits", hits)
			}
		})
	}
}
