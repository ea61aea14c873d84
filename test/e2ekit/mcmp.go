package e2ekit

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
)

// SendMCMP sends one MCMP message, whose target is "/" or "/*". A network error fails the test.
func SendMCMP(t testing.TB, addr, command, target, body string) localcluster.Answer {
	t.Helper()
	a, err := TrySendMCMP(addr, command, target, body)
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return a
}

// TrySendMCMP is like SendMCMP but returns an error instead of failing the test.
func TrySendMCMP(addr, command, target, body string) (localcluster.Answer, error) {
	return localcluster.Send(context.Background(), addr, command, target, body)
}

// MustSendMCMP is like SendMCMP but also fails the test unless the reply has status 200.
func MustSendMCMP(t testing.TB, addr, command, target, body string) localcluster.Answer {
	t.Helper()
	a := SendMCMP(t, addr, command, target, body)
	if a.Status != http.StatusOK {
		t.Fatalf("%s %s %s: %v", command, target, body, a)
	}
	return a
}

// SendMCMPUntilAccepted retries an MCMP message until it is accepted. Messages are rejected while
// there is no leader.
func SendMCMPUntilAccepted(addr, command, body string) error {
	ctx, cancel := TimeoutContext()
	defer cancel()
	return localcluster.Wait(ctx, command+" "+body+" to be accepted", func() error {
		a, err := TrySendMCMP(addr, command, "/", body)
		if err == nil && a.Status != 200 {
			err = fmt.Errorf("%v", a)
		}
		return err
	})
}

// ConfigBody returns the body of a CONFIG message. It matches what mcmp/client sends, because the
// workers share a balancer and each CONFIG overwrites the balancer's settings.
func ConfigBody(name string, port int) string {
	return fmt.Sprintf("JVMRoute=%s&Host=127.0.0.1&Port=%d&StickySessionForce=No&Type=http", name, port)
}

// AppBody returns the body of an ENABLE-APP, DISABLE-APP, STOP-APP or REMOVE-APP message.
func AppBody(name, path string) string {
	return fmt.Sprintf("JVMRoute=%s&Alias=localhost&Context=%s", name, path)
}

// StatusBody returns the body of a STATUS message with the load factor n.
func StatusBody(name string, n int) string { return fmt.Sprintf("JVMRoute=%s&Load=%d", name, n) }

// RegisterWorker registers a worker with every running replica, as mod_cluster would.
func (c *Cluster) RegisterWorker(name string, port int, contexts ...string) {
	c.T.Helper()
	for _, r := range c.Replicas {
		if !r.Running() {
			continue
		}
		MustSendMCMP(c.T, r.MCMP, "CONFIG", "/", ConfigBody(name, port))
		for _, path := range contexts {
			MustSendMCMP(c.T, r.MCMP, "ENABLE-APP", "/", AppBody(name, path))
		}
		MustSendMCMP(c.T, r.MCMP, "STATUS", "/", StatusBody(name, 100))
	}
}

// RegisterAndStopSite registers a worker that has /shop on its own host name, and removes it.
func RegisterAndStopSite(t *testing.T, c *Cluster, host string) {
	t.Helper()
	mcmp := c.Replicas[0].MCMP
	MustSendMCMP(t, mcmp, "CONFIG", "/", ConfigBody("site", StartStubWorkers(t, 1)[0]))
	MustSendMCMP(t, mcmp, "ENABLE-APP", "/", "JVMRoute=site&Context=/shop&Alias="+host)
	MustSendMCMP(t, mcmp, "STATUS", "/", StatusBody("site", 100))
	MustSendMCMP(t, mcmp, "REMOVE-APP", "/*", "JVMRoute=site")
}
