//go:build check

package floatingips

import (
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// The HAProxy and quorate configurations of the guide "One address for clients" work as printed:
// workers see the client's address, a rolling restart fails no request, and neither do new
// connections after a crash. TestCheckFloatingIPAgainstKeepalived runs the guide's keepalived file.
func TestCheckHAProxyInFront(t *testing.T) {
	t.Parallel()
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	const client, frontEnd = "192.0.2.200", "192.0.2.254:80"
	m := e2ekit.NewMachines(t)
	m.RunIP("addr add %s/24 dev lan", client)
	for _, r := range m.Replicas {
		text, err := os.ReadFile(r.File)
		m.Must(err)
		m.WriteFile(r.File, strings.Replace(string(text), "traffic:\n  listeners: [\":8080\"]\n", guideBlock(t, "traffic:"), 1))
	}
	var wrongClient atomic.Value
	startWithWorker(m, func(r *http.Request) func() {
		if got := r.Header.Get("X-Forwarded-For"); r.URL.Path == "/shop/plain" && got != client {
			wrongClient.Store(got)
		}
		return func() {}
	})
	file := filepath.Join(m.Dir, "haproxy.cfg")
	m.WriteFile(file, guideBlock(t, "defaults"))
	startDaemon(m, "haproxy", "/usr/sbin/haproxy", "-db", "-f", file)
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(client)}}
	e2ekit.WaitFor(t, e2ekit.Timeout, "a response through HAProxy", func() error { return requestOnce(dialer, frontEnd) })

	expectNoFailure := func(phase string, during func()) {
		load := loadgen.Start(t, connectingLoad(dialer, frontEnd))
		load.WaitRequests(1)
		during()
		t.Logf("figure: %s: %s", phase, load.Stop())
	}
	expectNoFailure("rolling restart", func() {
		for i := range m.Replicas {
			m.Restart(i)
		}
	})
	m.KillReplica(0)
	expectNoFailure("after a crash", func() { time.Sleep(3 * time.Second) }) // until the checks have failed
	if got := wrongClient.Load(); got != nil {
		t.Errorf("the worker saw the client address %q, want %s", got, client)
	}
}
