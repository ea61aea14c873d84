package mcmp

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/mcmp/client/trace"
	"github.com/quorate/quorate/test/testenv"
)

var rewriteGolden = flag.Bool("rewrite-golden", false, "write testdata/golden anew")

// The test sends the bytes of every recorded worker to a listener and compares the replies with the
// golden files. A reply whose status or Type differs from the recording must be explained by a line
// of testdata/differences.txt, and every line of that file must be used.
func TestRecordedTracesMatchGoldenFiles(t *testing.T) {
	testenv.SkipIfShort(t)
	rules := readDifferences(t)
	files, err := filepath.Glob("testdata/traces/*.txt")
	shared, err2 := filepath.Glob("client/trace/testdata/*.txt") // shared with the tests of package client
	if err := errors.Join(err, err2); err != nil || len(files) == 0 || len(shared) == 0 {
		t.Fatalf("no traces: %v", err)
	}
	files = append(files, shared...)
	asked, differing := 0, 0
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			p := play(t, file, rules)
			asked += p.asked
			differing += p.differing
			golden := "testdata/golden/" + filepath.Base(file)
			if *rewriteGolden {
				if err := os.WriteFile(golden, p.out.Bytes(), 0o644); err != nil {
					t.Fatal(err)
				}
				return
			}
			want, err := os.ReadFile(golden)
			if err != nil {
				t.Fatal(err)
			}
			if diff := firstDifference(string(want), p.out.String()); diff != "" {
				t.Errorf("%s: %s", golden, diff)
			}
		})
	}
	for _, r := range rules {
		if r.used == 0 && !t.Failed() {
			t.Errorf("testdata/differences.txt: %q explains nothing", r.line)
		}
	}
	t.Logf("%d recorded requests answered, %d answers explained as different", asked, differing)
}

func firstDifference(want, got string) string {
	w, g := strings.Split(want, "\n"), strings.Split(got, "\n")
	for i := range min(len(w), len(g)) {
		if w[i] != g[i] {
			return fmt.Sprintf("line %d:\nwant %s\n got %s", i+1, w[i], g[i])
		}
	}
	if len(w) != len(g) {
		return fmt.Sprintf("want %d lines, got %d", len(w), len(g))
	}
	return ""
}

// player sends the requests of one trace and records the replies.
type player struct {
	t     *testing.T
	rules []*difference
	out   bytes.Buffer
	rigs  map[string]*tracedServer // test server for each recorded load balancer, such as B1
	links map[string]*workerConn   // open connections, keyed by "PEER/NUMBER"

	asked, differing int
	before           map[string][]string // previous body for each request, to print only the changes
}

// tracedServer is a test server that imitates the conditions of one load balancer in a trace.
type tracedServer struct {
	*testServer
	period time.Duration
	at     time.Duration                  // time of the current request
	heard  map[fsm.JVMRoute]time.Duration // time of each worker's last STATUS
	down   map[fsm.JVMRoute]bool          // workers whose last health check failed
	ok     bool                           // health checks currently succeed
	inUse  int                            // current number of requests in flight
}

func play(t *testing.T, file string, rules []*difference) *player {
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	tr, err := trace.Parse(f)
	if err != nil {
		t.Fatal(err)
	}
	p := &player{t: t, rules: rules, rigs: map[string]*tracedServer{}, links: map[string]*workerConn{}, before: map[string][]string{}}
	fmt.Fprintf(&p.out, "# %s\n", tr.Header["title"])
	period := defaultPeriod
	if n, err := strconv.Atoi(strings.SplitN(tr.Header["period"], " ", 2)[0]); err == nil {
		period = time.Duration(n) * time.Second
	}
	exchanges := tr.Exchanges("B")
	next := 0
	for _, e := range tr.Events {
		switch {
		case e.Kind == trace.Note:
			p.note(e)
		case e.Kind == trace.Sent && strings.HasPrefix(e.Peer, "B"):
			s := p.rigs[e.Peer]
			if s == nil {
				s = newTracedServer(t, period)
				p.rigs[e.Peer] = s
			}
			p.exchange(s, exchanges[next])
			next++
		}
	}
	for _, l := range p.links {
		l.Close()
	}
	return p
}

// note copies a note to the output. If the recorded load balancer lost its tables, it also resets
// the server's state.
func (p *player) note(e trace.Event) {
	fmt.Fprintf(&p.out, "\n# %s\n", e.Text)
	if (strings.Contains(e.Text, "empty tables") && strings.HasPrefix(e.Text, "balancer")) || strings.Contains(e.Text, "balancer: quick restart") {
		s := p.rigs["B1"]
		s.mu.Lock()
		s.state = newState(p.t)
		s.mu.Unlock()
	}
}

func newTracedServer(t *testing.T, period time.Duration) *tracedServer {
	s := &tracedServer{period: period, heard: map[fsm.JVMRoute]time.Duration{}, down: map[fsm.JVMRoute]bool{}}
	s.testServer = newTestServer(t, func(r *testServer, c *Config) {
		c.Rate = -1
		r.check = func(_ context.Context, route fsm.JVMRoute) error {
			s.down[route] = !s.ok
			if !s.ok {
				return errors.New("as recorded")
			}
			return nil
		}
		r.inUse = func(fsm.JVMRoute, fsm.Path) int { return s.inUse }
		r.gone = func(route fsm.JVMRoute) bool {
			return s.down[route] || s.at-s.heard[route] > s.period*3/2
		}
		c.CheckAddress = func(context.Context, string, string, int) error { return r.check(context.Background(), "") }
	})
	return s
}

var requests = regexp.MustCompile(`Requests=(\d+)`)

// exchange sends one block of the worker's data, which can hold several requests.
func (p *player) exchange(s *tracedServer, e trace.Exchange) {
	recorded := parseRecordedReplies(e.Answer)
	s.at = e.At
	s.tick(e.At)
	s.ok = !bytes.Contains(e.Answer, []byte("State=NOTOK"))
	s.inUse = 0
	if m := requests.FindSubmatch(e.Answer); m != nil {
		s.inUse, _ = strconv.Atoi(string(m[1]))
	}
	l := p.link(s, e)
	l.writeRaw(string(e.Request))
	rest := bufio.NewReader(bytes.NewReader(e.Request))
	for i := 0; ; i++ {
		req, err := http.ReadRequest(rest)
		if err != nil {
			break
		}
		body, _ := io.ReadAll(req.Body)
		p.asked++
		got := l.readReply(req.Method)
		if got.close {
			delete(p.links, key(e))
			l.Close()
		}
		was := testReply{}
		if i < len(recorded) {
			was = recorded[i]
		}
		p.write(s, e, req, string(body), was, got)
		if m, err := Parse(req.Method, false, body); err == nil && m.Method == methodStatus && got.status == 200 {
			s.heard[m.Command.Route] = e.At
		}
	}
}

func key(e trace.Exchange) string { return fmt.Sprintf("%s/%d", e.Peer, e.Conn) }

// link returns the connection for an exchange. It dials a new one if there is none, for example
// because the server has closed it.
func (p *player) link(s *tracedServer, e trace.Exchange) *workerConn {
	l := p.links[key(e)]
	if l == nil {
		l = s.dial(p.t)
		p.links[key(e)] = l
	}
	return l
}

// parseRecordedReplies parses a load balancer's replies to one block, skipping interim responses.
func parseRecordedReplies(raw []byte) (list []testReply) {
	r := bufio.NewReader(bytes.NewReader(raw))
	for {
		a, err := readTestReply(r, "")
		if err != nil {
			return list
		}
		if a.status >= 200 {
			list = append(list, a)
		}
	}
}

var (
	generation = regexp.MustCompile(`id=-?\d+`)
	shown      = 8 // maximum number of lines of a body that is printed in full
)

// write adds a request and its reply to the golden output.
func (p *player) write(s *tracedServer, e trace.Exchange, req *http.Request, body string, was, got testReply) {
	line := req.Method + " " + req.RequestURI
	if body != "" {
		line += " " + shorten(body)
	}
	if a := req.Header.Get("Accept"); a != "" {
		line += " (Accept: " + a + ")"
	}
	fmt.Fprintf(&p.out, "%s +%.3f %s\n  %s%s\n", e.Peer, e.At.Seconds(), line, got, p.explain(req, body, was, got))
	if got.kind() == "" {
		p.body(strings.ToUpper(req.Method)+req.Header.Get("Accept"), generation.ReplaceAllString(got.body, "id=N"))
	}
	p.wellFormed(s, e, req, got)
}

// shorten abbreviates runs of one character to keep lines readable.
func shorten(s string) string {
	var b strings.Builder
	for i := 0; i < len(s); {
		n := i
		for n < len(s) && s[n] == s[i] {
			n++
		}
		if n-i > 12 {
			fmt.Fprintf(&b, "{%c*%d}", s[i], n-i)
		} else {
			b.WriteString(s[i:n])
		}
		i = n
	}
	return b.String()
}

// body prints a reply body. For a long body it prints only the lines that are new since the
// previous identical request.
func (p *player) body(question, body string) {
	if body == "" {
		return
	}
	lines := strings.Split(strings.TrimSuffix(body, "\n"), "\n")
	old := p.before[question]
	p.before[question] = lines
	for _, l := range lines {
		if len(lines) <= shown || !slices.Contains(old, l) {
			fmt.Fprintf(&p.out, "  |%s\n", shorten(l))
		}
	}
	if len(lines) > shown {
		fmt.Fprintf(&p.out, "  |(%d lines)\n", len(lines))
	}
}

// wellFormed checks the properties that every reply must have.
func (p *player) wellFormed(s *tracedServer, e trace.Exchange, req *http.Request, got testReply) {
	h := got.header
	switch {
	case h.Get("Content-Length") == "" || h.Get("Transfer-Encoding") != "":
		p.t.Errorf("+%v %s: not framed by Content-Length: %v", e.At, req.Method, h)
	case got.status == 500 && (h.Get("Version") != protocolVersion || !strings.HasPrefix(h.Get("Mess"), got.kind()+": ") || got.body != h.Get("Mess")+"\n"):
		p.t.Errorf("+%v %s: %v %q", e.At, req.Method, h, got.body)
	case !isASCII(got.body) && !got.close:
		p.t.Errorf("+%v %s: a body that is not ASCII must end the connection", e.At, req.Method)
	}
	if strings.EqualFold(req.Method, "INFO") && got.status == 200 && h.Get("Content-Type") == "text/plain" {
		if _, err := client.ParseInfo(got.body); err != nil {
			p.t.Errorf("+%v INFO: %v", e.At, err)
		}
	}
}

// difference is one line of testdata/differences.txt.
type difference struct {
	line      string
	method    string // "*" matches any method
	was, ours string // recorded and actual outcome: status and Type, or "none" for no reply
	body      *regexp.Regexp
	why       string
	used      int
}

// readDifferences parses lines of the form "METHOD WAS -> OURS /BODY/ reason".
func readDifferences(t *testing.T) []*difference {
	text, err := os.ReadFile("testdata/differences.txt")
	if err != nil {
		t.Fatal(err)
	}
	form := regexp.MustCompile(`^(\S+) +(.+?) -> (.+?) +/(.*)/ +(.*\S)$`)
	var rules []*difference
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		m := form.FindStringSubmatch(line)
		if m == nil {
			t.Fatalf("testdata/differences.txt: %q: want METHOD WAS -> OURS /BODY/ why", line)
		}
		rules = append(rules, &difference{line: line, method: m[1], was: m[2], ours: m[3], body: regexp.MustCompile(m[4]), why: m[5]})
	}
	return rules
}

// outcome returns the status and Type, which must match the recording unless a difference is
// listed.
func (a testReply) outcome() string {
	if a.status == 0 {
		return "none"
	}
	return strings.TrimSpace(fmt.Sprintf("%d %s", a.status, a.kind()))
}

// explain returns the annotation for a reply that differs from the recording.
func (p *player) explain(req *http.Request, body string, was, got testReply) string {
	if was.outcome() == got.outcome() {
		return ""
	}
	p.differing++
	for _, r := range p.rules {
		if (r.method == "*" || r.method == req.Method) && r.was == was.outcome() && r.ours == got.outcome() && r.body.MatchString(req.RequestURI+" "+body) {
			r.used++
			return fmt.Sprintf("   # recorded %s: %s", was.outcome(), r.why)
		}
	}
	p.t.Errorf("%s %s %s: recorded %s, ours %s: not explained", req.Method, req.RequestURI, shorten(body), was, got)
	return fmt.Sprintf("   # recorded %s: UNEXPLAINED", was.outcome())
}
