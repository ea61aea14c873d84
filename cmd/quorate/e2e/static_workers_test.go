//go:build e2e

package e2e

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testcert"
)

// backend is a plain web server without MCMP support.
type backend struct {
	name, address string
	server        *http.Server
}

func startBackend(t *testing.T, name, address string) *backend {
	t.Helper()
	var l net.Listener
	// Retry, because after a restart the old socket can still be open: a process forked by another
	// test holds it until that process calls exec.
	e2ekit.WaitFor(t, e2ekit.Timeout, "a free "+address, func() (err error) {
		l, err = net.Listen("tcp", address)
		return err
	})
	b := &backend{name: name, address: l.Addr().String(), server: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Worker", name)
		io.WriteString(w, name+"\n")
	})}}
	go b.server.Serve(l)
	t.Cleanup(func() { b.server.Close() })
	return b
}

// cookieClient is a client that stores the route cookie set by quorate.
type cookieClient struct {
	t      *testing.T
	cookie string
}

// get sends a request and returns the name of the worker that responded.
func (me *cookieClient) get(replica *localcluster.Replica) string {
	me.t.Helper()
	r, err := http.NewRequest("GET", "http://"+replica.Traffic+"/api/x", nil)
	if err != nil {
		me.t.Fatal(err)
	}
	r.Close = true
	if me.cookie != "" {
		r.Header.Set("Cookie", me.cookie)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		me.t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != 200 {
		me.t.Fatalf("%s: %s", replica.Name, resp.Status)
	}
	for _, c := range resp.Cookies() {
		if c.Name == "ROUTEID" {
			if c.Path != "/api" || !c.HttpOnly {
				me.t.Errorf("cookie %v", c)
			}
			me.cookie = c.Name + "=" + c.Value
		}
	}
	return resp.Header.Get("X-Worker")
}

// Two static workers and one that registers over MCMP serve the same application. Clients of the
// static workers are sticky on every replica. A static worker that dies stays registered and gets
// its sessions back when it returns.
func TestStaticAndDynamicWorkersShareApplication(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartWorker("app-1", "/api")
	one, two := startBackend(t, "api-1", e2ekit.FreeAddress(t)), startBackend(t, "api-2", e2ekit.FreeAddress(t))
	for i, b := range []*backend{one, two} {
		code, out, errors := c.RunCLI(i, "workers", "add", b.name, "--url", "http://"+b.address, "--context", "/api", "--affinity-cookie", "ROUTEID")
		if want := fmt.Sprintf("%s added: http://%s serves /api.\n", b.name, b.address); code != 0 || out != want || errors != "" {
			t.Fatalf("exit %d, %q, %q", code, out, errors)
		}
	}
	c.AwaitWorkersUp("app-1", "api-1", "api-2")
	c.CheckSameState()

	// New clients are spread over all three workers, and clients of a static worker stick to that
	// worker.
	users := map[string]*cookieClient{}
	for range 30 {
		me := &cookieClient{t: t}
		users[me.get(c.Replicas[0])] = me
	}
	if len(users) != 3 || users["app-1"] == nil || users["app-1"].cookie != "" {
		t.Fatalf("30 new users went to %v", users)
	}
	for _, name := range []string{"api-1", "api-2"} {
		for _, r := range c.Replicas {
			if at := users[name].get(r); at != name {
				t.Errorf("a user of %s got to %s through %s", name, at, r.Name)
			}
		}
	}

	// When a static worker dies, its client fails over to another worker and stays there.
	one.server.Close()
	me := users["api-1"]
	next := me.get(c.Replicas[1])
	if next == "api-1" || me.get(c.Replicas[2]) != next || me.cookie != "ROUTEID=."+next {
		t.Errorf("a user of a dead worker got to %s, with %s", next, me.cookie)
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "api-1 to be unreachable", func() error { return c.CheckWorkerStatus("api-1", "unreachable") })
	startBackend(t, "api-1", one.address)
	c.AwaitWorkersUp("api-1")
	if at := (&cookieClient{t: t, cookie: "ROUTEID=.api-1"}).get(c.Replicas[0]); at != "api-1" {
		t.Errorf("its sessions go to %s after its return", at)
	}

	// A registration with the name or the address of a static worker is rejected.
	for _, body := range []string{e2ekit.ConfigBody("api-1", 1), e2ekit.ConfigBody("other", portOf(t, two.address))} {
		if a := e2ekit.SendMCMP(t, c.Replicas[0].MCMP, "CONFIG", "/", body); a.Status != 500 || a.Type != "MEM" {
			t.Errorf("CONFIG %s: %v", body, a)
		}
	}
	if code, out, _ := c.RunCLI(0, "workers"); code != 0 || !strings.Contains(out, "api-1 from 127.0.0.1 was rejected: ") || !strings.Contains(out, "other from 127.0.0.1 was rejected: ") {
		t.Errorf("exit %d\n%s", code, out)
	}
}

func portOf(t *testing.T, address string) int {
	a, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	return a.Port
}

// A static worker with TLS is not used until the replica trusts its certificate.
func TestStaticWorkerNeedsTrustedCertificate(t *testing.T) {
	t.Parallel()
	cert := testcert.New("127.0.0.1")
	file, _, err := cert.Write(t.TempDir(), "backend")
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("X-Worker", "api-1") })}
	server.TLSConfig = &tls.Config{Certificates: []tls.Certificate{cert.TLS}}
	go server.ServeTLS(l, "", "")
	t.Cleanup(func() { server.Close() })

	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.StartAll()
	add := func(warning string) {
		t.Helper()
		code, _, errors := c.RunCLI(0, "workers", "add", "api-1", "--url", "https://"+l.Addr().String(), "--context", "/api")
		if code != 0 || !strings.Contains(errors, warning) || (warning == "" && errors != "") {
			t.Errorf("exit %d, %q, want %q", code, errors, warning)
		}
	}
	if _, _, errors := c.RunCLI(0, "workers", "add", "plain", "--url", "http://"+l.Addr().String()); !strings.Contains(errors, " expects TLS: its URL must start with https://") {
		t.Errorf("added by http: %q", errors)
	}
	c.RunCLI(0, "workers", "remove", "plain")
	add("certificate not trusted: set upstream.tls.ca_file")
	c.StopReplica(0)
	text, err := os.ReadFile(c.Replicas[0].File)
	c.Must(err)
	c.WriteFile(c.Replicas[0].File, string(text)+"upstream: {tls: {ca_file: "+file+"}}\n")
	c.StartReplica(0)
	c.AwaitHealthy(0)
	c.AwaitWorkersUp("api-1")
	add("")
	if at := (&cookieClient{t: t}).get(c.Replicas[0]); at != "api-1" {
		t.Errorf("answered by %q", at)
	}
}
