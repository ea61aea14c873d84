//go:build check

package scorecard

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/sitenet"
)

const (
	// javaUserAgent is that of the mod_cluster client. Many scripts copy it.
	javaUserAgent = "ClusterListener/1.0"
	// scriptPause is long enough for every replica to apply the last message.
	scriptPause = time.Second
)

// A script sends MCMP messages to one cluster, from the host of the workers that it registers. A message
// that is refused, or has no effect, counts as a failed request.
type script struct {
	shop    *shop
	cluster *cluster
	host    *sitenet.Host

	keepsConnection bool // otherwise, each message has a new connection to the next replica
	conn            net.Conn
	connections     int
}

// A scriptedWorker is a plain web server, which a script registers.
type scriptedWorker struct {
	route string
	port  int
}

// runScripts starts web servers on a new host, and runs a script for them in each cluster.
func (s *shop) runScripts(workerCount int, run func(*script, []scriptedWorker)) {
	host := s.network.AddHost(workerSite)
	server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	s.t.Cleanup(func() { server.Close() })
	var workers []scriptedWorker
	for i := range workerCount {
		w := scriptedWorker{route: fmt.Sprint("scripted", i), port: 9000 + i}
		host.Run(func() {
			listener, err := net.Listen("tcp", fmt.Sprint(":", w.port))
			s.must(err)
			go server.Serve(listener)
		})
		workers = append(workers, w)
	}
	s.inEachCluster(func(c *cluster) error {
		x := &script{shop: s, cluster: c, host: host}
		defer x.disconnect()
		run(x, workers)
		return nil
	})
	s.markRepaired() // a script's failures have no duration
	time.Sleep(checkInterval)
}

func (x *script) send(method, body string) {
	began := time.Now()
	x.cluster.recordAction(method+" "+body, began, x.exchange(method, body))
	if !x.keepsConnection {
		x.disconnect()
	}
}

func (x *script) exchange(method, body string) (err error) {
	if x.conn == nil {
		replica := x.cluster.Replicas[x.connections%replicaCount]
		x.connections++
		x.host.Run(func() { x.conn, err = net.Dial("tcp", replica.MCMP) })
		if err != nil {
			return err
		}
	}
	request, err := http.NewRequest(method, "http://"+x.conn.RemoteAddr().String()+"/", strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("User-Agent", javaUserAgent)
	x.conn.SetDeadline(time.Now().Add(patience))
	if err := request.Write(x.conn); err != nil {
		return err
	}
	response, err := http.ReadResponse(bufio.NewReader(x.conn), request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d: %s", response.StatusCode, response.Header.Get("Mess"))
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

func (x *script) disconnect() {
	if x.conn != nil {
		x.conn.Close()
		x.conn = nil
	}
}

// path returns the context path of one of the worker's applications.
func (w scriptedWorker) path(application string) string { return "/" + w.route + "-" + application }

// register registers a worker with three applications, and calls pause between the messages.
func (x *script) register(w scriptedWorker, pause func()) {
	x.send("CONFIG", fmt.Sprintf("JVMRoute=%s&Host=%s&Port=%d&StickySessionForce=No&Type=http", w.route, x.host.Address, w.port))
	for _, application := range []string{"old", "admin", "new"} {
		pause()
		x.send("ENABLE-APP", e2ekit.AppBody(w.route, w.path(application)))
	}
	pause()
	x.send("STATUS", e2ekit.StatusBody(w.route, 100))
}

func noPause() {}

func awaitReplicas() { time.Sleep(scriptPause) }

// wantStatus records whether each replica responds to a request for a path with a status code.
func (x *script) wantStatus(path string, want int) {
	for _, address := range x.cluster.addresses {
		r := x.shop.probe(address, "", loadgen.Request{Host: "localhost", Path: path + "/"}, patience)
		r.Err = nil
		if r.Status != want {
			r.Err = fmt.Errorf("status %d, want %d", r.Status, want)
		}
		x.cluster.record(r)
	}
}

func (s *shop) registerByScript() {
	s.runScripts(20, func(x *script, workers []scriptedWorker) {
		for _, w := range workers {
			x.register(w, noPause)
		}
		awaitReplicas()
		for _, w := range workers {
			x.wantStatus(w.path("new"), http.StatusOK)
		}
	})
}

// removeByScript pauses between its messages, so that only the removals matter. Each worker's removal
// reaches the replicas at another distance from its CONFIG.
func (s *shop) removeByScript() {
	s.runScripts(replicaCount, func(x *script, workers []scriptedWorker) {
		for i, w := range workers {
			x.register(w, awaitReplicas)
			x.connections += i
			awaitReplicas()
			x.send("REMOVE-APP", e2ekit.AppBody(w.route, w.path("old")))
			awaitReplicas()
			for range replicaCount {
				x.send("STATUS", e2ekit.StatusBody(w.route, 100))
			}
			x.wantStatus(w.path("old"), http.StatusNotFound)
			x.wantStatus(w.path("new"), http.StatusOK)
		}
	})
}

func (s *shop) removeLikeTomcat() {
	s.runScripts(1, func(x *script, workers []scriptedWorker) {
		w := workers[0]
		x.keepsConnection = true
		x.send("INFO", "")
		x.register(w, noPause)
		x.send("REMOVE-APP", e2ekit.AppBody(w.route, w.path("old")))
		awaitReplicas()
		x.wantStatus(w.path("old"), http.StatusNotFound)
		x.wantStatus(w.path("new"), http.StatusOK)
	})
}
