package route

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/test/testenv"
)

// sizes are realistic numbers of workers. Each worker has 50 contexts, and each context is on at
// most 50 workers.
var sizes = []int{10, 100, 1000}

const perWorker = 50

// reportCPU starts measuring CPU time, which is more stable than wall time on a busy host. The
// returned function reports the CPU time used per operation.
func reportCPU(b *testing.B) func() {
	start := testenv.CPUTime()
	return func() { b.ReportMetric(float64(testenv.CPUTime()-start)/float64(b.N), "cpu-ns/op") }
}

// fleetFixture registers n workers in one entry.
func fleetFixture(t testing.TB, n int) *fixture {
	w := newFixture()
	var commands []fsm.Command
	for i := range n {
		route := "w" + strconv.Itoa(i)
		team := i / perWorker
		paths := make([]string, perWorker)
		for j := range paths {
			paths[j] = fmt.Sprintf("/app%d-%d", team, j)
		}
		commands = append(commands,
			fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Config: nodeConfig(8000 + i)},
			appCommand(fsm.OpEnable, route, "localhost,www.example.com", paths...),
			statusCommand(route, 1+i%100))
	}
	w.apply(t, commands...)
	w.table = Compile(w.state, Options{})
	return w
}

// fleetRequests returns requests that are spread over the workers of a fleet.
func fleetRequests(n int, cookie func(i int) string) []*Request {
	list := make([]*Request, 64)
	for i := range list {
		worker := i * 7919 % n
		path, _ := ParsePath(fmt.Sprintf("/app%d-%d/shop/index.html?a=1", worker/perWorker, i*31%perWorker), PathOptions{})
		var cookies []string
		if cookie != nil {
			cookies = []string{cookie(worker)}
		}
		f := NewFacts("www.example.com:8080", path, cookies)
		list[i] = &f
	}
	return list
}

func noSessionCookie(int) string { return "lang=en; theme=dark" }

func stickyCookie(i int) string {
	return "lang=en; JSESSIONID=0123456789ABCDEF0123456789ABCDEF.w" + strconv.Itoa(i)
}

func failoverCookie(int) string { return "JSESSIONID=0123456789ABCDEF0123456789ABCDEF.w99999" }

func BenchmarkDecide(b *testing.B) {
	for _, n := range sizes {
		w := fleetFixture(b, n)
		for _, kind := range []struct {
			name   string
			cookie func(int) string
		}{{"new", noSessionCookie}, {"sticky", stickyCookie}, {"failover", failoverCookie}} {
			b.Run(fmt.Sprintf("%s/%dx%d", kind.name, n, perWorker), func(b *testing.B) {
				list := fleetRequests(n, kind.cookie)
				for i := range 16 * len(list) { // warm up the cursors
					d := Decide(w.table, list[i%len(list)])
					d.Begin()
				}
				b.ReportAllocs()
				defer reportCPU(b)()
				var d Decision
				i := 0
				for b.Loop() {
					d.Decide(w.table, list[i&63])
					if d.Node == nil {
						b.Fatal(d.Why)
					}
					i++
				}
			})
		}
	}
}

// BenchmarkParseDecideCount measures the whole routing cost of one exchange.
func BenchmarkParseDecideCount(b *testing.B) {
	w := fleetFixture(b, 1000)
	cookies := []string{"lang=en"}
	b.ReportAllocs()
	defer reportCPU(b)()
	var f Request
	var d Decision
	var scratch []byte
	for b.Loop() {
		scratch, _ = f.Path.Parse("/app3-7/shop/index.html?a=1", PathOptions{}, scratch[:0])
		scratch = f.Reuse("www.example.com:8080", cookies, scratch)
		d.Decide(w.table, &f)
		d.Begin()
		d.End()
	}
}

// BenchmarkUpdate measures a table update after one ENABLE or DISABLE of a context.
func BenchmarkUpdate(b *testing.B) {
	for _, n := range sizes {
		w := fleetFixture(b, n)
		on := w.state
		off, _, err := fsm.Apply(on, fsm.Entry{Schema: 1, Time: w.now, Commands: []fsm.Command{appCommand(fsm.OpDisable, "w7", "localhost", "/app0-7")}})
		if err != nil {
			b.Fatal(err)
		}
		nodes := []fsm.JVMRoute{"w7"}
		b.Run(fmt.Sprintf("context/%dx%d", n, perWorker), func(b *testing.B) {
			b.ReportAllocs()
			defer reportCPU(b)()
			t := w.table
			for i := 0; b.Loop(); i++ {
				if i%2 == 0 {
					t = t.Update(off, nodes, nil, false)
				} else {
					t = t.Update(on, nodes, nil, false)
				}
			}
		})
		slow, _, err := fsm.Apply(on, fsm.Entry{Schema: 1, Time: w.now, Commands: []fsm.Command{statusCommand("w7", 99)}})
		if err != nil {
			b.Fatal(err)
		}
		b.Run(fmt.Sprintf("load/%dx%d", n, perWorker), func(b *testing.B) {
			b.ReportAllocs()
			defer reportCPU(b)()
			t := w.table
			for i := 0; b.Loop(); i++ {
				if i%2 == 0 {
					t = t.Update(slow, nodes, nil, false)
				} else {
					t = t.Update(on, nodes, nil, false)
				}
			}
		})
	}
}

func BenchmarkCompile(b *testing.B) {
	w := fleetFixture(b, 1000)
	for b.Loop() {
		Compile(w.state, Options{})
	}
}

func BenchmarkParsePath(b *testing.B) {
	for _, path := range []string{"/shop/cart/item?id=7", "/shop/cart;jsessionid=8F.w1?id=7", "/shop/My%20File.pdf"} {
		b.Run(path, func(b *testing.B) {
			b.ReportAllocs()
			var p Path
			var scratch []byte
			for b.Loop() {
				scratch, _ = p.Parse(path, PathOptions{}, scratch[:0])
			}
		})
	}
}

// BenchmarkMatch uses five rules for each of up to 1000 hosts. A request should pay only for the
// rules of its own host.
func BenchmarkMatch(b *testing.B) {
	for _, hosts := range []int{0, 20, 1000} {
		b.Run(fmt.Sprintf("%dx5", hosts), func(b *testing.B) {
			table, f := tableWithRules(b, typicalRules(hosts)...), requestFromText(b, "https://h7.example/app/a/b?c=d")
			b.ReportAllocs()
			defer reportCPU(b)()
			var m Matched
			for b.Loop() {
				table.Match(f, &m)
				if m.Any() != (hosts > 0) {
					b.Fatal(m)
				}
				m.Reset()
			}
		})
	}
}

// typicalRules returns, for each host, five rules that are typical of a migrated httpd virtual
// host.
func typicalRules(hosts int) (all []fsm.Rule) {
	yes, size := true, int64(10<<20)
	for i := range hosts {
		names := []string{fmt.Sprintf("h%d.example", i)}
		all = append(all,
			fsm.Rule{Hosts: names, PathPrefix: "/admin", AllowClients: []string{"10.0.0.0/8"}},
			fsm.Rule{Hosts: names, PathPrefix: "/old", Action: "redirect", To: "/app", KeepPath: true},
			fsm.Rule{Hosts: names, PathPrefix: "/upload", BodyBytes: &size},
			fsm.Rule{Hosts: names, Scheme: "http", RedirectToHTTPS: &yes},
			fsm.Rule{Hosts: names, ResponseHeaders: fsm.HeaderChanges{Set: []fsm.Header{{Name: "Strict-Transport-Security", Value: "max-age=31536000"}}}})
	}
	return all
}

// wantWorker keeps an allocation test from passing because the request was refused early.
func wantWorker(t *testing.T, d *Decision) {
	if d.Node == nil {
		t.Fatalf("no worker was selected: %s", d.Why)
	}
}

func TestDecideDoesNotAllocate(t *testing.T) {
	w := fleetFixture(t, 100)
	for name, cookie := range map[string]func(int) string{"new": noSessionCookie, "sticky": stickyCookie, "failover": failoverCookie} {
		for _, f := range fleetRequests(100, cookie)[:8] {
			if n := testing.AllocsPerRun(100, func() {
				d := Decide(w.table, f)
				wantWorker(t, &d)
				d.Begin()
				d.End()
			}); n != 0 {
				t.Errorf("%s: %v allocations to decide and count", name, n)
			}
		}
	}
	cookies := []string{"JSESSIONID=8F.w1"}
	if n := testing.AllocsPerRun(100, func() {
		path, _ := ParsePath("/app0-1/x.html;jsessionid=8F.w1?q", PathOptions{})
		f := NewFacts("www.example.com:8080", path, cookies)
		d := Decide(w.table, &f)
		wantWorker(t, &d)
	}); n != 0 {
		t.Errorf("%v allocations to parse a target and decide", n)
	}
	// Parse and route a request as the proxy does: reuse one Request and one scratch buffer for all
	// rewritten strings.
	var f Request
	var d Decision
	scratch := make([]byte, 0, 1024)
	f.Avoid(w.table.Node("w99"))
	for _, target := range []string{"/app0-1", "/app0-1/;x=1/a%20b;jsessionid=8F.w1?q", "/app0-1//y", "/app0-1/x/..//%2F/z?q"} {
		if n := testing.AllocsPerRun(100, func() {
			b, why := f.Path.Parse(target, PathOptions{EncodedSlash: SlashDecode, ResolveDots: true, MergeSlashes: true}, scratch)
			b = f.Reuse("WWW.Example.com:8080", cookies, b)
			if d.Decide(w.table, &f); d.Node == nil || why != None || len(b) == 0 {
				t.Fatal(why, d.Why)
			}
			f.Avoid(w.table.Node("w98"))
		}); n != 0 {
			t.Errorf("%s: %v allocations in place", target, n)
		}
	}
}

// The table retains no reference to the request, so its memory can be overwritten after a decision.
func TestRequestMemoryIsNotRetained(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/app")
	w.start(t, 2, "localhost", 100, "/app")
	w.apply(t, fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: "w2", Whole: true})
	before := dumpTable(w.table)
	var f Request
	for _, route := range []string{"w1", "w2", "w3"} {
		buffer := []byte("/app/a%20b;jsessionid=1?q LOCALHOST:80 JSESSIONID=8F." + route)
		target, rest, _ := strings.Cut(bytesconv.UnsafeString(buffer), " ")
		host, cookie, _ := strings.Cut(rest, " ")
		scratch, why := f.Path.Parse(target, PathOptions{}, nil)
		scratch = f.Reuse(host, []string{cookie}, scratch)
		x := Explain(w.table, &f)
		d := Decide(w.table, &f)
		if why != None || d.Node == nil || d.Wanted != route {
			t.Fatalf("%s: %s, %+v", route, why, d)
		}
		d.Begin()
		d.End()
		said := fmt.Sprint(x.Steps, x.Outcome, d.Path)
		clear(buffer)
		clear(scratch[:cap(scratch)])
		if is := fmt.Sprint(x.Steps, x.Outcome, d.Path); strings.Clone(said) != is {
			t.Errorf("%s: from %s to %s", route, said, is)
		}
	}
	if after := dumpTable(w.table); after != before {
		t.Errorf("from\n%s\nto\n%s", before, after)
	}
}
