//go:build check

package interop

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
)

// In these tests, the only worker of /news is away while /news is in demand, and /shop must not notice.
const (
	absenceTime = 15 * time.Second
	newsRate    = 60 // requests per second
	shopRate    = 5
	stallTime   = 3 * time.Second
)

// A frontEnd is a program and its configuration, in which DIR, LISTEN and LB1 to LB3 are replaced.
type frontEnd struct{ command, config string }

// nginxInFront has the number of connections from Debian's configuration.
func nginxInFront(directives string) frontEnd {
	return frontEnd{"/usr/sbin/nginx -p DIR -e stderr -c DIR/config", `daemon off; master_process off; pid nginx.pid;
		events { worker_connections 768; }
		http {
			access_log off;
			upstream replicas { server LB1; server LB2; server LB3; }
			server { listen LISTEN; location / { proxy_pass http://replicas; proxy_set_header Host $host; ` + directives + ` } }
		}`}
}

// httpdInFront has the default of 400 threads.
var httpdInFront = frontEnd{"/usr/sbin/apache2 -D FOREGROUND -d DIR -f DIR/config", `
	LoadModule mpm_event_module /usr/lib/apache2/modules/mod_mpm_event.so
	LoadModule authz_core_module /usr/lib/apache2/modules/mod_authz_core.so
	LoadModule proxy_module /usr/lib/apache2/modules/mod_proxy.so
	LoadModule proxy_http_module /usr/lib/apache2/modules/mod_proxy_http.so
	ServerName localhost
	User nobody
	Group nogroup
	PidFile DIR/httpd.pid
	DefaultRuntimeDir DIR
	ErrorLog DIR/errors
	Listen LISTEN
	ProxyPreserveHost On
	ProxyPass / http://LB1/
`}

// haproxyInFront has the timeouts from Debian's configuration.
func haproxyInFront(lines ...string) frontEnd {
	return frontEnd{"/usr/sbin/haproxy -db -f DIR/config", `
		listen quorate
			bind LISTEN
			timeout connect 5s
			timeout client 50s
			timeout server 50s
			` + strings.Join(lines, "\n") + `
			server lb1 LB1
			server lb2 LB2
			server lb3 LB3
`}
}

// start runs the front end before the replicas of c, and returns its address.
func (f frontEnd) start(t *testing.T, c *e2ekit.Cluster) string {
	dir, address := t.TempDir(), e2ekit.FreeAddress(t)
	replicas, _ := c.Addresses()
	fill := strings.NewReplacer("DIR", dir, "LISTEN", address, "LB1", replicas[0], "LB2", replicas[1], "LB3", replicas[2]).Replace
	c.WriteFile(filepath.Join(dir, "config"), fill(f.config))
	command := strings.Fields(fill(f.command))
	appserver.StartProcess(t, filepath.Base(command[0]), exec.Command(command[0], command[1:]...))
	e2ekit.WaitFor(t, e2ekit.Timeout, "the front end to listen", func() error {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			conn.Close()
		}
		return err
	})
	return address
}

// A pageLoad is the result of one request. Its status is 0 if there was no response.
type pageLoad struct {
	Status  int
	Seconds float64
}

// openPage sends a browser's request for a page on a new connection.
func openPage(ctx context.Context, method, address, path string) (result pageLoad) {
	began := time.Now()
	request, _ := http.NewRequestWithContext(ctx, method, "http://"+address+path, nil)
	request.Host, request.Close = "localhost", true
	request.Header = http.Header{"User-Agent": {"Mozilla/5.0"}, "Upgrade-Insecure-Requests": {"1"}}
	response, err := new(http.Transport).RoundTrip(request)
	if err == nil {
		io.Copy(io.Discard, response.Body)
		response.Body.Close()
		result.Status = response.StatusCode
	}
	result.Seconds = time.Since(began).Seconds()
	return result
}

// openPages opens a page at a constant rate for absenceTime, and waits for the responses.
func openPages(ctx context.Context, address, path string, rate int) []pageLoad {
	results := make([]pageLoad, rate*int(absenceTime/time.Second))
	tick := time.NewTicker(time.Second / time.Duration(rate))
	defer tick.Stop()
	var running sync.WaitGroup
	for i := range results {
		<-tick.C
		running.Go(func() { results[i] = openPage(ctx, "GET", address, path) })
	}
	running.Wait()
	return results
}

func wantUnharmed(t *testing.T, shop []pageLoad) {
	t.Helper()
	failed, stalled, slowest := 0, 0, 0.0
	for _, r := range shop {
		if r.Status != http.StatusOK {
			failed++
		}
		if r.Seconds > stallTime.Seconds() {
			stalled++
		}
		slowest = max(slowest, r.Seconds)
	}
	t.Logf("/shop: %d requests, %d failed, %d stalled, the slowest took %.2f s", len(shop), failed, stalled, slowest)
	if len(shop) == 0 || failed+stalled > 0 {
		t.Error("the absence of /news has harmed /shop")
	}
}

func TestCheckAbsentApplicationLeavesTheFrontEndToTheOthers(t *testing.T) {
	for name, front := range map[string]frontEnd{
		"nginx":                             nginxInFront(""),
		"nginx with a timeout of 5 s":       nginxInFront("proxy_read_timeout 5s;"),
		"httpd":                             httpdInFront,
		"HAProxy":                           haproxyInFront("mode http"),
		"HAProxy with maxconn":              haproxyInFront("mode http", "maxconn 256"),
		"HAProxy with maxconn and a header": haproxyInFront("mode http", "maxconn 256", "option forwardfor"),
		"HAProxy in TCP mode, with maxconn": haproxyInFront("mode tcp", "maxconn 256"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := e2ekit.StartCluster(t)
			c.StartWorker("shop-1", "/shop")
			news := c.StartWorker("news-1", "/news")
			address := front.start(t, c)
			for range c.Replicas {
				if got := openPage(t.Context(), "GET", address, "/news/plain"); got.Status != http.StatusOK {
					t.Fatalf("before the crash, /news responds with %d", got.Status)
				}
			}
			news.Kill()
			demand, giveUp := context.WithCancel(t.Context())
			var readers sync.WaitGroup
			readers.Go(func() { openPages(demand, address, "/news/plain", newsRate) })
			wantUnharmed(t, openPages(t.Context(), address, "/shop/plain", shopRate))
			giveUp()
			readers.Wait()
		})
	}
}

// pollingPage requests /news and /shop at their rates, and returns the results of /shop.
const pollingPage = `(async (newsRate, shopRate, seconds) => {
	let sent = 0
	const load = async path => {
		const began = performance.now()
		const status = await fetch(path + '?' + sent++).then(async r => (await r.text(), r.status), () => 0)
		return { Status: status, Seconds: (performance.now() - began) / 1000 }
	}
	const results = []
	const timers = [setInterval(() => load('/news/plain'), 1000 / newsRate), setInterval(() => results.push(load('/shop/plain')), 1000 / shopRate)]
	await new Promise(done => setTimeout(done, 1000 * seconds))
	timers.forEach(clearInterval)
	return Promise.all(results)
})(%d, %d, %f)`

func TestCheckAbsentApplicationLeavesTheBrowserToTheOthers(t *testing.T) {
	for _, protocol := range []string{"http/1.1", "h2"} {
		t.Run(protocol, func(t *testing.T) {
			c, secure, _ := e2ekit.StartStandalone(t)
			c.StartWorker("shop-1", "/shop")
			news := c.StartWorker("news-1", "/news")
			origin := "http://" + c.Replicas[0].Traffic
			if protocol == "h2" {
				origin = "https://" + secure
			}
			b := startProductBrowser(t, secure)
			b.do(chromedp.Navigate(origin+"/news/plain"), chromedp.Navigate(origin+"/shop/plain"))
			used, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`performance.getEntriesByType('navigation')[0].nextHopProtocol`))
			if err != nil || used != protocol {
				t.Fatalf("the browser uses %q: %v", used, err)
			}
			news.Kill()
			ctx, cancel := context.WithTimeout(b.ctx, 2*time.Minute)
			defer cancel()
			script := fmt.Sprintf(pollingPage, newsRate, shopRate, absenceTime.Seconds())
			shop, err := chromedp.Run(ctx, chromedp.Evaluate[[]pageLoad](script, chromedp.EvalAwaitPromise))
			appserver.Must(t, err)
			wantUnharmed(t, shop)
		})
	}
}

// HAProxy does not pass on that a client has left, unless it is told to or forwards only TCP.
func TestCheckAbandonedPOSTDoesNotRunBehindHAProxy(t *testing.T) {
	for name, c := range map[string]struct {
		front    frontEnd
		settings []string
		waits    bool
	}{
		"a header":      {front: haproxyInFront("mode http", "option forwardfor")},
		"trusted proxy": {front: haproxyInFront("mode http"), settings: []string{"traffic.trusted_proxies=127.0.0.0/8"}},
		"abortonclose":  {front: haproxyInFront("mode http", "option abortonclose"), waits: true},
		"PROXY protocol": {front: haproxyInFront("mode tcp", "default-server send-proxy-v2"), waits: true,
			settings: []string{"traffic.trusted_proxies=127.0.0.0/8", "traffic.listeners[0].proxy_protocol=true"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := e2ekit.NewCluster(t, localcluster.Config{Set: c.settings})
			cluster.StartAll()
			news := cluster.StartWorker("news-1", "/news")
			address := c.front.start(t, cluster)
			news.Kill()
			for range cluster.Replicas {
				impatient, cancel := context.WithTimeout(t.Context(), time.Second)
				openPage(impatient, "POST", address, "/news/plain")
				cancel()
			}
			var patient pageLoad
			var user sync.WaitGroup
			var wantPosts int64
			if c.waits {
				user.Go(func() { patient = openPage(t.Context(), "POST", address, "/news/plain") })
				wantPosts = 1
			}
			var posts atomic.Int64
			_, balancers := cluster.Addresses()
			e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: "news-1", Contexts: news.Contexts, Balancers: balancers,
				Intercept: func(_ http.ResponseWriter, r *http.Request) bool {
					if r.Method == "POST" {
						posts.Add(1)
					}
					return false
				}}).Register()
			cluster.AwaitWorkersUp("news-1")
			user.Wait()
			e2ekit.WaitFor(t, e2ekit.Timeout, "all requests to end", func() error {
				for i := range cluster.Replicas {
					if n := cluster.Metric(i, "quorate_http_requests_in_flight"); n > 0 {
						return fmt.Errorf("%v are in flight", n)
					}
				}
				return nil
			})
			if c.waits && patient.Status != http.StatusOK {
				t.Errorf("the user who has stayed has got %d", patient.Status)
			}
			if got := posts.Load(); got != wantPosts {
				t.Errorf("%d POSTs have run, want %d", got, wantPosts)
			}
		})
	}
}
