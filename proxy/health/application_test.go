package health

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/statetest"
	"github.com/quorate/quorate/test/testenv"
)

// probeShop runs a check on a worker at address whose application has the given protocol.
func probeShop(t *testing.T, address, protocol string, check fsm.HealthCheck) error {
	host, port := split(address)
	settings := fsm.DefaultSettings()
	settings.Applications = []fsm.Application{{Context: "/shop", Protocol: protocol}}
	state := statetest.MustApply(t, statetest.Newest(t),
		fsm.Command{Op: fsm.OpSettings, Settings: &settings},
		fsm.Command{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Type: "http", Host: host, Port: port}},
		fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}},
		fsm.Command{Op: fsm.OpStatus, Route: "w1", Load: 100})
	check.Timeout = testTimeout.Milliseconds()
	for d := range route.Compile(state, route.Options{Carries: anyType}).Deployments() {
		return newChecker(t, Settings{}).ProbeApplication(t.Context(), &d, &check, "")
	}
	t.Fatal("the application is not deployed")
	return nil
}

// serveStatus responds to /MAJOR/STATUS with that status if the request has that HTTP version, and otherwise with 505.
func serveStatus(t *testing.T) (address string) {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, err := strconv.Atoi(strings.TrimPrefix(r.URL.Path, "/"+strconv.Itoa(r.ProtoMajor)+"/"))
		if err != nil {
			status = http.StatusHTTPVersionNotSupported
		}
		w.WriteHeader(status)
	}))
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetHTTP1(true)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	s.Start()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func TestApplicationCheckUsesItsProtocolAndExpectedStatuses(t *testing.T) {
	worker := serveStatus(t)
	_, management := split(serveStatus(t))
	for name, c := range map[string]struct {
		protocol string
		check    fsm.HealthCheck
		problem  string
	}{
		"below 400":           {"", fsm.HealthCheck{Path: "/1/399"}, ""},
		"400":                 {"", fsm.HealthCheck{Path: "/1/400"}, "GET /1/400: status 400"},
		"expected error":      {"", fsm.HealthCheck{Path: "/1/401", Expect: []int{401}}, ""},
		"unexpected success":  {"", fsm.HealthCheck{Path: "/1/200", Expect: []int{401}}, "GET /1/200: status 200"},
		"HTTP/2":              {fsm.ProtocolHTTP2, fsm.HealthCheck{Path: "/2/200"}, ""},
		"HTTP/2 preface":      {"", fsm.HealthCheck{}, ""},
		"HTTP/1 on its port":  {fsm.ProtocolHTTP2, fsm.HealthCheck{Path: "/1/200", Port: management}, ""},
		"secret in the query": {"", fsm.HealthCheck{Path: "/1/503?token=secret"}, "GET " + fsm.MaskURLQuery("/1/503?token=secret") + ": status 503"},
	} {
		problem := ""
		if err := probeShop(t, worker, c.protocol, c.check); err != nil {
			problem = err.Error()
		}
		if problem != c.problem {
			t.Errorf("%s: got %q, want %q", name, problem, c.problem)
		}
	}
}

func TestManagementPortDoesNotHideAWorkerWithoutHTTP2(t *testing.T) {
	worker := listen(t, func(conn net.Conn) {
		conn.Read(make([]byte, 1024))
		conn.Write([]byte("HTTP/1.1 505 No\r\nContent-Length: 0\r\n\r\n"))
	})
	_, management := split(serveStatus(t))
	check := fsm.HealthCheck{Path: "/1/200", Port: management}
	if err := probeShop(t, worker, "", check); err != nil {
		t.Errorf("HTTP/1: %v", err)
	}
	if err := probeShop(t, worker, fsm.ProtocolHTTP2, check); err == nil {
		t.Error("HTTP/2: the check passes")
	}
}

func TestTCPWorkerIsSentNothing(t *testing.T) {
	received := make(chan []byte, 10)
	host, port := split(listen(t, func(conn net.Conn) {
		all, _ := io.ReadAll(conn)
		received <- all
	}))
	_, management := split(serveStatus(t))
	state := statetest.MustApply(t, statetest.Newest(t),
		fsm.Command{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Type: fsm.TypeTCP, Balancer: "db", Host: host, Port: port}},
		fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{fsm.TCPAlias}, Contexts: []fsm.Path{fsm.TCPPath("db")}},
		fsm.Command{Op: fsm.OpStatus, Route: "w1", Load: 100})
	c := newChecker(t, Settings{Probe: "get"})
	for d := range route.Compile(state, route.Options{Carries: anyType}).Deployments() {
		check := fsm.HealthCheck{Path: "/1/503", Timeout: testTimeout.Milliseconds()}
		if err := c.ProbeApplication(t.Context(), &d, &check, ""); err != nil {
			t.Errorf("on its own port: %v", err)
		}
		check.Port = management
		if err := c.ProbeApplication(t.Context(), &d, &check, ""); err == nil || !strings.Contains(err.Error(), "status 503") {
			t.Errorf("on its management port: %v", err)
		}
	}
	if err := c.CheckAddress(t.Context(), fsm.TypeTCP, host, port); err != nil {
		t.Error(err)
	}
	testenv.Eventually(t, "both checks have connected", func() bool { return len(received) == 2 })
	for range 2 {
		if text := <-received; len(text) > 0 {
			t.Errorf("the worker has received %q", text)
		}
	}
}
