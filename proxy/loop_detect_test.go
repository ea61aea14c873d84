package proxy

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/loopdetect"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testenv"
)

func ofCluster(id string) func(*Config) {
	return func(c *Config) { c.Cluster = func() string { return id } }
}

// A worker that registers a replica's address is unhealthy with every probe type, and gets no
// requests.
func TestWorkerIsReplica(t *testing.T) {
	secure, addr, _ := runTLS(t, ofCluster("one"))
	modern := startProxy(t, func(c *Config) {
		ofCluster("one")(c)
		c.Listeners[0].Protocols = []string{"h2"}
	})
	for _, c := range []struct{ probe, scheme, addr string }{
		{"auto", "http", secure.addr},
		{"get", "http", secure.addr},
		{"head", "http", secure.addr},
		{"tcp", "http", secure.addr},
		{"none", "http", secure.addr},
		{"auto", "https", addr},
		{"tcp", "https", addr},
		// The registered protocol does not match the listener.
		{"auto", "ajp", secure.addr},
		{"auto", "ajp", addr},
		{"auto", "https", secure.addr},
		{"auto", "http", addr},
		// The listener accepts only HTTP/2.
		{"auto", "http", modern.addr},
		{"tcp", "http", modern.addr},
		{"auto", "ajp", modern.addr},
	} {
		t.Run(c.probe+" "+c.scheme+" "+c.addr, func(t *testing.T) {
			r := startProxy(t, func(conf *Config) {
				ofCluster("one")(conf)
				conf.Upstream.Health = Health{Probe: c.probe, Interval: time.Hour, Fails: 3}
			})
			r.register("w1", &worker{addr: c.addr}, func(n *fsm.NodeConfig) { n.Type = c.scheme })
			want := c.addr + " is the traffic port of replica lb1, not a worker"
			if err := r.Check(t.Context(), "w1"); err == nil || err.Error() != "check w1: "+want {
				t.Error(err)
			}
			if status, why := r.Table().Why("w1", 0); status != "suspect" || why != want {
				t.Errorf("%s: %s", status, why)
			}
			r.get("/").want(t, 503, msgNoWorker)
			r.wantLoggedOnce(t, `msg="worker unreachable" worker=w1`)
			if text := r.logs.String(); !strings.Contains(text, want) {
				t.Error(text)
			}
			r.apply(fsm.Command{Op: fsm.OpRemove, Route: "w1", Whole: true}) // the worker then registers its correct address
			r.register("w1", startWorker(t, respondWithName("w1")))
			if err := r.Check(t.Context(), "w1"); err != nil {
				t.Error(err)
			}
			r.get("/").want(t, 200, "w1")
		})
	}
}

// A worker that rejects OPTIONS * gets a second probe to rule out that it is a replica, and is
// healthy.
func TestWorkerRefusesOptions(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startProxy(t, func(c *Config) {
		ofCluster("one")(c)
		c.Upstream.Health = Health{Interval: time.Hour}
	})
	w := startWorker(t, respondWith("HTTP/1.1 400 No\r\nContent-Length: 0\r\n\r\n"))
	r.register("w1", w)
	for range 3 {
		if err := r.Check(t.Context(), "w1"); err != nil || r.Table().Node("w1").Suspect() {
			t.Error(err)
		}
	}
	if n := w.connections(); n != 4 {
		t.Errorf("%d connections", n)
	}
}

// A request can pass through two different clusters in a row.
func TestChainOfClusters(t *testing.T) {
	for _, scheme := range []string{"http", "ajp"} {
		t.Run(scheme, func(t *testing.T) {
			front, back := startProxy(t, func(c *Config) {
				ofCluster("front")(c)
				c.Upstream.Health = Health{Interval: time.Hour}
			}), startProxy(t, ofCluster("back"))
			front.register("w1", &worker{addr: back.addr})
			if err := front.Check(t.Context(), "w1"); err != nil {
				t.Error(err)
			}
			var passed func() string
			if scheme == "ajp" {
				w := startAJP(t, ajpRespondWith(ajptest.Head(200, "Content-Length", "0"), ajptest.End))
				back.register("w1", w.worker, isAJP)
				passed = func() string { return w.requests()[0].Header(loopdetect.Passed) }
			} else {
				w := startWorker(t, respondWithName(""))
				back.register("w1", w)
				passed = func() string { return w.requests()[0].header(loopdetect.Passed) }
			}
			front.get("/").want(t, 200, "")
			first, second, _ := strings.Cut(passed(), "|")
			if !strings.HasPrefix(first, loopdetect.Name("front")+"-") || !strings.HasPrefix(second, loopdetect.Name("back")+"-") || strings.Contains(second, "|") {
				t.Errorf("the worker got %q and %q", first, second)
			}
		})
	}
}

// forwardTo returns a handler that acts as a gateway: it forwards each request, with its headers,
// to an address.
func forwardTo(to string, path func(string) string) func(net.Conn, *receivedRequest) bool {
	return func(c net.Conn, q *receivedRequest) bool {
		up, err := net.Dial("tcp", to)
		if err != nil {
			return false
		}
		defer up.Close()
		method, _, _ := strings.Cut(q.line, " ")
		io.WriteString(up, method+" "+path(q.target())+" HTTP/1.1\r\n"+strings.ReplaceAll(q.head, "\n", "\r\n")+"\r\n")
		answer, err := http.ReadResponse(bufio.NewReader(up), nil)
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		return answer.Write(c) == nil && !answer.Close
	}
}

// A proxy behind a worker points back to this replica. The request loops once, or a few times if it
// changes on each pass.
func TestProxyLoopIsRefused(t *testing.T) {
	for _, c := range []struct {
		name string
		path func(string) string
		most int // the most requests that the worker may receive
	}{
		{"same path", func(path string) string { return path }, 1},
		{"longer each time", func(path string) string { return path + "x" }, maxPasses},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, addr, client := runTLS(t, ofCluster("one"))
			w := startWorker(t, forwardTo(r.addr, c.path))
			r.register("w1", w)
			r.get("/a").want(t, 508, "Proxy loop detected")
			if n := len(w.requests()); n != c.most {
				t.Errorf("%d requests", n)
			}
			answer, err := client.Get("https://" + addr + "/b") // repeat the request over HTTP/2
			if err != nil {
				t.Fatal(err)
			}
			answer.Body.Close()
			if n := len(w.requests()); answer.StatusCode != 508 || answer.ProtoMajor != 2 || n != 2*c.most {
				t.Errorf("HTTP/%d: %d, %d requests", answer.ProtoMajor, answer.StatusCode, n)
			}
			r.wantLoggedOnce(t, "request goes in a circle")
		})
	}
}

// An application can call another application on the same worker through the load balancer.
func TestCallThroughBalancer(t *testing.T) {
	r := startProxy(t, ofCluster("one"))
	w := startWorker(t, nil)
	gateway, shop := forwardTo(r.addr, func(string) string { return "/shop" }), respondWithName("shop")
	w.handler = func(c net.Conn, q *receivedRequest) bool {
		if q.target() == "/gateway" {
			return gateway(c, q)
		}
		return shop(c, q)
	}
	r.register("w1", w)
	r.get("/gateway").want(t, 200, "shop")

	w.handler = func(c net.Conn, q *receivedRequest) bool { // the same path on another virtual host
		if host := "Host: " + q.header("Host"); host != "Host: shop.example" {
			q.head = strings.Replace(q.head, host, "Host: shop.example", 1)
			return forwardTo(r.addr, strings.Clone)(c, q)
		}
		return shop(c, q)
	}
	r.get("/same").want(t, 200, "shop")
}
