//go:build check

package interop

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// Two Tomcats know only the address of a TCP load balancer. Each message reaches one replica, so no
// other replica can make up for a message that it ignores.
func TestCheckWorkersBehindTCPBalancer(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	classes := appserver.BuildTomcat(t)
	for _, messages := range []int{1, 5} {
		t.Run(fmt.Sprint("cut-after-", messages), func(t *testing.T) { testBehindTCPBalancer(t, classes, messages) })
	}
}

func testBehindTCPBalancer(t *testing.T, classes string, messagesPerConnection int) {
	k := &leaveScenario{T: t, c: e2ekit.StartCluster(t), classes: classes}
	defer k.Print()
	traffic, mcmp := k.c.Addresses()
	k.traffic, k.mcmp = traffic, []string{startTCPBalancer(t, mcmp, messagesPerConnection)}
	k.start("stays", "HTTP/1.1", k.freePort())
	w := k.leaveGracefully("Tomcat", "HTTP/1.1", k.start("leaves", "HTTP/1.1", k.freePort()))

	w.Do("fail-reload /shop") // STOP-APP remains the last message about /shop
	configs := 0
	for i, r := range k.c.Replicas {
		e2ekit.WaitFor(t, e2ekit.Timeout, r.Name+" to stop only /shop", func() error {
			stored := k.c.WorkerAt(i, w.Route)
			if !appserver.HasContext(stored, "/shop", "stopped") || !appserver.HasContext(stored, "/api", "enabled") {
				return fmt.Errorf("contexts: %+v", stored.Contexts)
			}
			return nil
		})
		accepted, refused := countMessages(k.c, i, `result="ok"`), countMessages(k.c, i, `result="mem"`)
		if accepted == 0 || refused > 0 {
			t.Errorf("%s accepted %d messages and responded to %d with MEM, want some and none", r.Name, accepted, refused)
		}
		configs += countMessages(k.c, i, `command="CONFIG"`)
	}
	if configs != 3 {
		t.Errorf("%d CONFIG messages, want one for each of the 3 starts", configs)
	}
}

// countMessages returns the number of MCMP messages with the given labels that a replica has handled.
func countMessages(c *e2ekit.Cluster, replica int, labels ...string) int {
	return int(c.Metric(replica, "quorate_mcmp_messages_total", labels...))
}

// startTCPBalancer returns an address that forwards each connection to the next target.
func startTCPBalancer(t *testing.T, targets []string, messagesPerConnection int) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for i := 0; ; i++ {
			worker, err := listener.Accept()
			if err != nil {
				return
			}
			go forwardMessages(worker, targets[i%len(targets)], messagesPerConnection)
		}
	}()
	return listener.Addr().String()
}

// forwardMessages forwards n messages and their responses unchanged, and then closes the connection
// without notice, like an idle timeout.
func forwardMessages(worker net.Conn, target string, n int) {
	defer worker.Close()
	replica, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	defer replica.Close()
	go io.Copy(replica, worker)
	var received bytes.Buffer
	responses := bufio.NewReader(io.TeeReader(replica, &received))
	for i := range n {
		response, err := http.ReadResponse(responses, nil)
		if err != nil {
			return
		}
		io.Copy(io.Discard, response.Body)
		response.Body.Close()
		if i == n-1 {
			replica.Close() // before the worker can send its next message
		}
		received.WriteTo(worker)
	}
}
