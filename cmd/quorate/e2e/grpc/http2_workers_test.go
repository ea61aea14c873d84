//go:build check

package grpc

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

var shopOverHTTP2 = []string{"shared.applications[0].context=/shop", "shared.applications[0].protocol=h2"}

func TestCheckH2WorkerTomcat(t *testing.T) {
	t.Parallel()
	const anchor = "tomcat.setConnector(connector);"
	classes := appserver.BuildTomcat(t, anchor, "connector.addUpgradeProtocol(new org.apache.coyote.http2.Http2Protocol());"+anchor)
	checkHTTP2Worker(t, func(mcmp []string) { appserver.StartTomcat(t, classes, "w1", mcmp) })
}

func TestCheckH2WorkerWildFly(t *testing.T) {
	testenv.SkipIfShort(t)
	home := appserver.UnpackWildFly(t)
	appserver.BuildWar(t, home, "shop", t.TempDir(), appserver.ShopSource)
	for _, listener := range []string{"http", "https"} {
		t.Run(listener, func(t *testing.T) {
			// By default, WildFly has 16 threads for each core.
			t.Setenv("JDK_JAVA_OPTIONS", "-XX:ActiveProcessorCount=16")
			checkHTTP2Worker(t, func(mcmp []string) { appserver.StartWildFly(t, home, "w1", listener, mcmp, nil) })
		})
	}
}

// checkHTTP2Worker sends requests to the worker w1, which start starts.
func checkHTTP2Worker(t *testing.T, start func(mcmp []string)) {
	c, secure, authority := e2ekit.StartStandalone(t, append([]string{"upstream.tls.verify=none"}, shopOverHTTP2...)...)
	start([]string{c.Replicas[0].MCMP})
	appserver.WaitUsable(c, "w1", "/shop")
	plain := "http://" + c.Replicas[0].Traffic
	overHTTP1 := &http.Transport{MaxIdleConnsPerHost: 100}
	overHTTP2 := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: authority.RootCAs, ServerName: authority.ServerName}, ForceAttemptHTTP2: true}
	t.Cleanup(overHTTP1.CloseIdleConnections)
	t.Cleanup(overHTTP2.CloseIdleConnections)

	// A POST cannot be retried, so no failure is hidden. Each page responds with its name.
	post := func(ctx context.Context, via *http.Transport, base, page string) error {
		name, _, _ := strings.Cut(page, "?")
		req, _ := http.NewRequestWithContext(ctx, "POST", base+"/shop/"+page, strings.NewReader("order"))
		resp, err := via.RoundTrip(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if body, err := io.ReadAll(resp.Body); err != nil || strings.TrimSpace(string(body)) != name {
			return fmt.Errorf("%s: %q, %v", resp.Status, body, err)
		}
		return nil
	}
	var failed atomic.Int64
	mustPost := func(page string) {
		if err := post(t.Context(), overHTTP1, plain, page); err != nil && failed.Add(1) <= 5 {
			t.Error(err)
		}
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "the first response", func() error { return post(t.Context(), overHTTP1, plain, "slow?ms=0") })
	concurrently(10, func() { // warm up the JVM
		for range 50 {
			mustPost("slow?ms=0")
		}
	})

	// The worker responds only when it has all 100 requests, so none can have waited for another's response.
	concurrently(100, func() { mustPost("together") })

	for name, via := range map[string]*http.Transport{"http://" + c.Replicas[0].Traffic: overHTTP1, "https://" + secure: overHTTP2} {
		var cancelled atomic.Int64
		others := loadgen.Start(t, loadgen.Config{Targets: []string{c.Replicas[0].Traffic}, Clients: 20, Visit: loadgen.Browse(
			loadgen.Request{Method: http.MethodPost, Path: "/shop/slow?ms=100", Body: "order", Check: checkSlowPage})})
		began := time.Now()
		concurrently(10, func() {
			for range 100 {
				ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
				if err := post(ctx, via, name, "slow?ms=400"); err != nil && ctx.Err() != nil {
					cancelled.Add(1)
				}
				cancel()
			}
		})
		t.Logf("figure: %s: %d requests cancelled in %s; the others: %s", name, cancelled.Load(),
			time.Since(began).Round(100*time.Millisecond), others.Stop())
		if cancelled.Load() != 1000 {
			t.Error("want 1,000 cancelled requests")
		}
	}
}

// checkSlowPage checks the body of /shop/slow, which Tomcat ends with LF and WildFly with CRLF.
func checkSlowPage(r loadgen.Record) error {
	if r.Body != "slow\n" && r.Body != "slow\r\n" {
		return fmt.Errorf(`got the body %q, want the line "slow"`, r.Body)
	}
	return nil
}

func concurrently(n int, f func()) {
	var group sync.WaitGroup
	for range n {
		group.Go(f)
	}
	group.Wait()
}

// With protocol: h2, status and why explain a Tomcat that cannot use HTTP/2. Its other application still works.
func TestCheckH2WorkerUnsupported(t *testing.T) {
	t.Parallel()
	classes := appserver.BuildTomcat(t)
	for protocol, cause := range map[string]string{"HTTP/1.1": "does not accept HTTP/2", "AJP/1.3": "AJP cannot carry HTTP/2"} {
		t.Run(protocol, func(t *testing.T) {
			c, _, _ := e2ekit.StartStandalone(t, shopOverHTTP2...)
			r := c.Replicas[0]
			appserver.StartTomcat(t, classes, "w1", []string{r.MCMP}, "-Dprotocol="+protocol)
			appserver.WaitUsable(c, "w1", "/api")
			began := time.Now()
			for _, command := range [][]string{{"status"}, {"why", "http://localhost/shop/"}} {
				e2ekit.WaitFor(t, e2ekit.Timeout, command[0]+" to name the cause and the setting", func() error {
					_, out, errs := c.RunCLI(0, command...)
					if text := strings.Join(strings.Fields(out), " "); !strings.Contains(text, cause) || !strings.Contains(text, "protocol in shared.applications") {
						return fmt.Errorf("it prints:\n%s%s", out, errs)
					}
					t.Logf("figure: after %s, quorate %s prints:\n%s", time.Since(began).Round(100*time.Millisecond), command[0], out)
					return nil
				})
			}
			if status, _, err := e2ekit.Get(r.Traffic, "/api/", ""); status != http.StatusOK {
				t.Errorf("/api: status %d, %v", status, err)
			}
		})
	}
}
