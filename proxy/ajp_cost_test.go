package proxy

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// BenchmarkAJPCost compares the proxy's CPU time per request for AJP and HTTP. The clients and the
// worker run in another process. The target ratio is at most 1.15 for the GET, and 2.2 and 1.6 for
// the POSTs. On a busy host, the number of read and write calls is the more reliable measure.
func BenchmarkAJPCost(b *testing.B) {
	if os.Getenv("QUORATE_LOAD") != "" {
		runLoadProcess(b)
		return
	}
	for _, x := range []struct {
		name                  string
		size, answers, packet int
		requests              int
	}{
		{"GET 1 KB", 0, 1 << 10, 8 << 10, 12000},
		{"GET 100 KB", 0, 100 << 10, 64 << 10, 4000},
		{"POST 10 KB", 10 << 10, 1 << 10, 8 << 10, 6000},
		{"POST 100 KB", 100 << 10, 1 << 10, 64 << 10, 2000},
	} {
		b.Run(x.name, func(b *testing.B) {
			// Alternate between the protocols and keep the minimum, to filter out other load on the
			// host.
			least := map[string]resourceCost{}
			for b.Loop() {
				for range 3 {
					for _, carrier := range []string{"http", "ajp"} {
						c := measureCost(b, carrier, x.size, x.answers, x.packet, x.requests)
						if had, ok := least[carrier]; !ok || c.cpu < had.cpu {
							least[carrier] = c
						}
					}
				}
			}
			b.ReportMetric(0, "ns/op")
			for carrier, c := range least {
				b.ReportMetric(c.cpu*10000, carrier+"-cpu-s/10k")
				b.ReportMetric(c.calls, carrier+"-calls/op")
			}
			b.ReportMetric(least["ajp"].cpu/least["http"].cpu, "ajp/http")
		})
	}
}

// resourceCost is what the proxy process consumes.
type resourceCost struct {
	cpu   float64 // CPU seconds
	calls float64 // read and write system calls
}

func measureCost(t testing.TB, carrier string, size, answers, packet, requests int, rules ...fsm.Rule) resourceCost {
	t.Helper()
	r := startProxy(t, func(c *Config) {
		c.Log = slog.New(slog.DiscardHandler)
		c.Upstream.AJP = AJP{MaxPacketBytes: packet, CPingAfterIdle: time.Minute}
	})
	defer r.stop()
	cmd := exec.Command(os.Args[0], "-test.run=^$", "-test.bench=^BenchmarkAJPCost$", "-test.benchtime=1x")
	cmd.Env = append(os.Environ(), fmt.Sprintf("QUORATE_LOAD=%s %s %d %d %d %d", carrier, r.addr, size, answers, packet, requests))
	cmd.Stderr = os.Stderr
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer in.Close()
	lines := bufio.NewReader(out)
	addr, err := lines.ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	w := &worker{addr: strings.TrimSpace(addr)}
	if carrier == "ajp" {
		r.register("w1", w, isAJP)
	} else {
		r.register("w1", w)
	}
	r.setRules(rules...)
	step := func() {
		io.WriteString(in, "go\n")
		if line, err := lines.ReadString('\n'); err != nil || line != "done\n" {
			t.Fatalf("the load: %q, %v", line, err)
		}
	}
	step() // warm-up
	before := costSoFar()
	step()
	after, n := costSoFar(), float64(requests)
	return resourceCost{(after.cpu - before.cpu) / n, (after.calls - before.calls) / n}
}

// costSoFar returns what this process has consumed since it started.
func costSoFar() resourceCost {
	s := resourceCost{cpu: testenv.CPUTime().Seconds()}
	text, _ := os.ReadFile("/proc/self/io") // Linux only
	for line := range strings.Lines(string(text)) {
		var n float64
		if name, value, _ := strings.Cut(line, ": "); name == "syscr" || name == "syscw" {
			fmt.Sscan(value, &n)
		}
		s.calls += n
	}
	return s
}

// runLoadProcess runs a worker and four clients in the child process. Each line on standard input
// starts one batch of requests.
func runLoadProcess(t testing.TB) {
	f := strings.Fields(os.Getenv("QUORATE_LOAD"))
	number := func(i int) int { n, _ := strconv.Atoi(f[i]); return n }
	size, answers, packet, requests := number(2), number(3), number(4), number(5)
	var w *worker
	if f[0] == "ajp" {
		w = startLeanWorker(t, serveLeanAJP(size, answers, packet), nil)
	} else {
		w = startLeanWorker(t, serveLeanHTTP(answers), nil)
	}
	fmt.Println(w.addr)
	const clients = 4
	conns := make([]net.Conn, clients)
	request := loadRequest(size)
	rounds := bufio.NewReader(os.Stdin)
	for {
		if _, err := rounds.ReadString('\n'); err != nil {
			for _, c := range conns {
				if c != nil {
					c.Close()
				}
			}
			return
		}
		var wg sync.WaitGroup
		for i := range conns {
			wg.Go(func() {
				if conns[i] == nil {
					c, err := net.Dial("tcp", f[1])
					if err != nil {
						t.Error(err)
						return
					}
					conns[i] = c
				}
				buf := make([]byte, 64<<10)
				for range requests / clients {
					if err := exchangeOnce(conns[i], request, answers, buf); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		wg.Wait()
		fmt.Println("done")
	}
}
