package cli

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/standin"
	"github.com/quorate/quorate/test/testenv"
)

func startTCPWorker(t *testing.T, name string) *standin.TCPWorker {
	t.Helper()
	w, err := standin.StartTCPWorker(name, func(received string) { t.Errorf("%s has received %q", name, received) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Kill)
	return w
}

// startWithTCPListener returns a replica with a TCP listener for the balancer db, and the address of that listener.
func startWithTCPListener(t *testing.T, settings ...string) (*servertest.Server, string) {
	t.Helper()
	s := servertest.Start(t, append(settings, "traffic.listeners[1].address=127.0.0.1:0", "traffic.listeners[1].balancer=db")...)
	return s, s.Status(t).Replica.Addresses.Traffic[1]
}

// connectTCP adds the worker db-1, and opens a connection to it through the listener.
func connectTCP(t *testing.T, s *servertest.Server, listener string) *standin.TCPClient {
	t.Helper()
	runAgainst(s, "workers add db-1 --balancer db --url "+startTCPWorker(t, "db-1").URL()).want(t, 0)
	client, err := standin.DialTCP(listener, testenv.Timeout)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func wantBody(t *testing.T, r servertest.Response, texts ...string) {
	t.Helper()
	r.Want(t, http.StatusOK)
	for _, text := range texts {
		if !strings.Contains(r.Body, text) {
			t.Errorf("the response lacks %q:\n%s", text, r.Body)
		}
	}
}

func TestStaticTCPWorkerNeedsOnlyAnAddressAndABalancer(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	s.AddWorker(t, servertest.Worker{Name: "shop-1", Contexts: []string{"/"}, Alias: "shop.example"})
	url := startTCPWorker(t, "db-1").URL()
	runAgainst(s, "workers add db-1 --url "+url).want(t, 2, `--balancer: "": is required for a TCP worker`)
	added := runAgainst(s, "workers add db-1 --balancer db --url "+url).want(t, 0, "db-1 added: "+url+" serves /tcp:db.")
	if strings.Contains(added.stderr, "shop.example") {
		t.Errorf("a TCP worker shares no requests:\n%s", added.stderr)
	}
	runAgainst(s, "hold --context db.example/tcp:db").want(t, 1, "/tcp:db has no host names: omit db.example")
	runAgainst(s, "hold --context /tcp:db --page-text sorry").want(t, 1, "cannot be shown a page")
	runAgainst(s, "hold --context /tcp:db").want(t, 0)
}

func TestTCPListenerWithoutAWorkerDegradesOnlyWhenClientsFail(t *testing.T) {
	t.Parallel()
	s, listener := startWithTCPListener(t)
	runAgainst(s, "status").want(t, 0, "the balancer db has no TCP worker, so connections to "+listener+" are reset", " tcp://"+listener)
	runAgainst(s, "doctor").want(t, 0, "traffic "+listener+": forwards TCP to the balancer db")
	runAgainst(s, "workers add db-1 --balancer db --url tcp://"+listener).want(t, 1, "connections would loop")
	testenv.Eventually(t, "the status is degraded", func() bool {
		if client, err := standin.DialTCP(listener, testenv.Timeout); err == nil {
			t.Fatalf("%s has responded", client.Worker)
		}
		return runAgainst(s, "status").code == 3
	})
	runAgainst(s, "status").want(t, 3, "Clients are trying to connect")
	runAgainst(s, "requests --top --path /tcp:db").want(t, 0, "/tcp:db\n")
	connectTCP(t, s, listener)
	if problems := s.Status(t).Problems; len(problems) > 0 {
		t.Errorf("got %+v", problems)
	}
}

func TestWhyExplainsAConnection(t *testing.T) {
	t.Parallel()
	s, listener := startWithTCPListener(t, "traffic.listeners[1].allowed_cidrs=127.0.0.0/8")
	runAgainst(s, "why tcp://"+listener).want(t, 0, "forwards TCP to the balancer db", "a reset (logged as 503")
	client := connectTCP(t, s, listener)
	explained := runAgainst(s, "why tcp://"+listener).want(t, 0, "admits the client 127.0.0.1", "db-1 up: accepts new connections", "result   worker db-1")
	if strings.Contains(explained.stdout, "session") {
		t.Errorf("a connection has no session:\n%s", explained.stdout)
	}
	runAgainst(s, "why /tcp:db").want(t, 0, "result   worker db-1")
	runAgainst(s, "why --client 10.0.0.1 tcp://"+listener).want(t, 0, "admits only 127.0.0.0/8", "logged as 403")
	runAgainst(s, "why http://"+s.Traffic+"/tcp:db").want(t, 0, "result   404")
	runAgainst(s, "why http://"+listener).want(t, 1, "ask for tcp://"+listener)
	runAgainst(s, "why tcp://"+s.Traffic).want(t, 1, "serves HTTP")
	runAgainst(s, "why tcp://lb1").want(t, 1, "needs the port")
	runAgainst(s, "why tcp://lb1:1").want(t, 1, "no TCP listener on port 1: use one of")

	running := runAgainst(s, "requests --in-flight").want(t, 0, "TCP "+listener)
	id := regexp.MustCompile(`[0-9A-Z]{26}`).FindString(running.stdout)
	runAgainst(s, "why "+id).want(t, 0, "request  TCP "+listener, "outcome  open for")
	client.Close()
	testenv.Eventually(t, "the connection has ended", func() bool {
		return strings.Contains(runAgainst(s, "why "+id).stdout, "forwarded to db-1, and closed")
	})
	runAgainst(s, "why "+id).want(t, 0, "forwards TCP to the balancer db")
}

func TestTCPDrainWaitsOnlyForOpenConnections(t *testing.T) {
	t.Parallel()
	s, listener := startWithTCPListener(t)
	client := connectTCP(t, s, listener)
	runAgainst(s, "drain db-1 --no-wait").want(t, 0, "new connections will fail", "db-1 is draining: no new connections, 1 open connection.")
	runAgainst(s, "workers db-1").want(t, 0, "Do not stop the worker yet: 1 open connection.", "127.0.0.1, 1 open connection")
	wantBody(t, s.Call(t, "GET /act?do=drain&worker=db-1", ""), "Open connections", "2s after the last connection closes")
	client.Close()
	runAgainst(s, "drain db-1 --timeout 40s").want(t, 0, "no open connections")
	page := s.Call(t, "GET /act?do=hold&context=/tcp:db", "")
	wantBody(t, page, "New connections will be reset")
	if strings.Contains(page.Body, "Maintenance page") {
		t.Error("the console offers a page for connections")
	}
}

func TestSitesAndRulesDoNotCountTCPWorkers(t *testing.T) {
	t.Parallel()
	s, listener := startWithTCPListener(t)
	connectTCP(t, s, listener)
	runAgainst(s, "workers add other-1 --balancer other --url "+startTCPWorker(t, "other-1").URL()).want(t, 0)
	applied := s.Call(t, "POST /api/v1/settings", `shared:
  sites: [{hosts: [db.example], balancer: db}]
  rules: [{path_prefix: /other, action: route, balancer: other}]
`)
	wantBody(t, applied, "no worker belongs to the balancer of db.example/", "other: no worker belongs to this balancer")
	runAgainst(s, "hosts").want(t, 0, "(0 workers)")
	if got := runAgainst(s, "contexts").want(t, 0, "/tcp:db").stdout; strings.Contains(got, "*") {
		t.Errorf("a TCP worker has no host names:\n%s", got)
	}
}
