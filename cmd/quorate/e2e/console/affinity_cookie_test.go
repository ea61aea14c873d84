//go:build check

package console

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// shopUsers is no multiple of the three workers, so round-robin does not lead a user back to its worker.
const shopUsers = 4

// cacheConfig makes nginx terminate TLS and cache static files, for which it removes the cookies.
// provider.test stands for a login or payment provider.
const cacheConfig = `daemon off; master_process off; pid DIR/pid; error_log stderr;
events {}
http {
	access_log off;
	client_body_temp_path DIR/body; proxy_temp_path DIR/proxy; fastcgi_temp_path DIR/fastcgi;
	uwsgi_temp_path DIR/uwsgi; scgi_temp_path DIR/scgi;
	proxy_cache_path DIR/cache keys_zone=files:1m;
	ssl_certificate CERT; ssl_certificate_key KEY;
	server {
		listen FRONT ssl default_server;
		location / {
			proxy_pass https://QUORATE;
			proxy_set_header Host $http_host;
		}
		location /static/ {
			proxy_pass https://QUORATE;
			proxy_set_header Host $http_host;
			proxy_set_header Cookie "";
			proxy_cache files;
			add_header X-Cache $upstream_cache_status;
		}
	}
	server {
		listen FRONT ssl;
		server_name provider.test;
		default_type text/html;
		return 200 '<form method="post" action="$arg_return"><button>Return</button></form>';
	}
}`

// A cachedShop is Chromium in front of nginx, quorate and three workers whose sessions have no route.
type cachedShop struct {
	cluster *e2ekit.Cluster
	browser *tab
	port    string // of nginx
	workers string // the value of shared.workers
}

// shopPages shows the worker's name. The login sets a cookie without SameSite, whose absence shows that
// the browser has treated a request as cross-site.
func shopPages(worker string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/static/") {
			w.Header().Set("Cache-Control", "max-age=600")
			return
		}
		if r.URL.Path == "/login" {
			w.Header().Set("Set-Cookie", "LOGIN=1; Path=/; Secure")
		}
		if r.URL.Path == "/embedded/login" {
			w.Header().Set("Set-Cookie", "LOGIN=1; Path=/; Secure; SameSite=None; Partitioned")
		}
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("Content-Type", "text/html")
		if strings.HasPrefix(r.URL.Path, "/embedded/") {
			fmt.Fprintf(w, `<script>parent.postMessage(%q, "*")</script>`, worker)
			return
		}
		hasLogin := len(r.CookiesNamed("LOGIN")) > 0
		fmt.Fprintf(w, `<link rel="icon" href="data:,"><title>%s</title>%s with login: %t`, worker, r.Method, hasLogin)
	}
}

func startCachedShop(t *testing.T, options ...chromedp.ExecAllocatorOption) *cachedShop {
	cluster, secure, _ := e2ekit.StartStandalone(t)
	names := []string{"w1", "w2", "w3"}
	var workers []string
	for _, name := range names {
		server := httptest.NewServer(shopPages(name))
		t.Cleanup(server.Close)
		workers = append(workers, fmt.Sprintf(`{name: %s, url: %q, hosts: [shop.test, "*.shop.test"], affinity_cookie: ROUTEID}`, name, server.URL))
	}
	s := &cachedShop{cluster: cluster, workers: "[" + strings.Join(workers, ", ") + "]"}
	s.applyApplications("[]")
	cluster.AwaitWorkersUp(names...)

	front := startCache(t, cluster, secure)
	_, s.port, _ = net.SplitHostPort(front)
	options = append(options, chromedp.Flag("ignore-certificate-errors", true),
		chromedp.Flag("host-resolver-rules", "MAP *.test 127.0.0.1, MAP * ~NOTFOUND"))
	s.browser = startBrowser(t, options...)
	return s
}

// startCache starts nginx in front of a TLS listener, and returns its address.
func startCache(t *testing.T, cluster *e2ekit.Cluster, secure string) string {
	dir, front := t.TempDir(), e2ekit.FreeAddress(t)
	cert, key := e2ekit.WriteCertificate(t, "shop.test")
	file := filepath.Join(dir, "nginx.conf")
	values := strings.NewReplacer("DIR", dir, "CERT", cert, "KEY", key, "FRONT", front, "QUORATE", secure)
	cluster.WriteFile(file, values.Replace(cacheConfig))
	nginx, err := localcluster.Start(exec.Command("nginx", "-e", "stderr", "-c", file), filepath.Join(dir, "nginx.log"))
	cluster.Must(err)
	t.Cleanup(func() { cluster.Must(nginx.Kill()) })
	e2ekit.WaitFor(t, e2ekit.Timeout, "nginx to listen", func() error {
		conn, err := net.Dial("tcp", front)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return front
}

func (s *cachedShop) applyApplications(list string) {
	file := s.cluster.WriteShared("workers: %s, applications: %s", s.workers, list)
	s.cluster.WantOutput("config apply "+file, 0)
}

func (s *cachedShop) url(host, path string) string { return "https://" + host + ":" + s.port + path }

// visit opens a page, and returns the worker that has served it.
func (s *cachedShop) visit(host, path string) string {
	s.browser.runActions(chromedp.Navigate(s.url(host, path)))
	return s.servingWorker()
}

func (s *cachedShop) servingWorker() string {
	worker := mustEvalJS[string](s.browser, "() => document.title")
	if !strings.HasPrefix(worker, "w") {
		s.browser.t.Fatalf("the page %q is not a worker's", worker)
	}
	return worker
}

// userHost gives each user a host name, so that one browser can have all their cookies.
func userHost(user int) string { return fmt.Sprintf("user%d.shop.test", user) }

func TestCheckAffinitySurvivesCrossSitePost(t *testing.T) {
	// For two minutes, Chromium also sends a cookie without SameSite with another site's POST.
	// The short form disables that exception.
	wait := testenv.IfShort(0, 2*time.Minute+5*time.Second)
	features := testenv.IfShort("SameSiteDefaultChecksMethodRigorously", "")
	s := startCachedShop(t, chromedp.Flag("enable-features", features))
	var workers []string
	for user := range shopUsers {
		workers = append(workers, s.visit(userHost(user), "/login"))
	}
	time.Sleep(wait)

	for user, want := range workers {
		s.browser.runActions(chromedp.Navigate(s.url("provider.test", "/?return="+s.url(userHost(user), "/return"))))
		s.browser.click("Return")
		s.browser.waitText("POST with login: false")
		posted := s.servingWorker()
		next := s.visit(userHost(user), "/account")
		if posted != want || next != want {
			t.Errorf("user %d has a session on %s, but the POST reached %s, and the next page %s", user, want, posted, next)
		}
	}
}

func TestCheckAffinityReachesFrames(t *testing.T) {
	s := startCachedShop(t, chromedp.Flag("test-third-party-cookie-phaseout", true))
	s.browser.runActions(chromedp.Navigate(s.url("provider.test", "/")))
	embed := func(path string) string {
		return mustEvalJS[string](s.browser, `url => new Promise(resolve => {
			addEventListener("message", event => resolve(event.data), {once: true});
			document.body.append(Object.assign(document.createElement("iframe"), {src: url}));
		})`, s.url("shop.test", path))
	}
	if first := embed("/embedded/page"); first == embed("/embedded/page") {
		t.Fatal("the browser accepts unpartitioned cookies in the frame")
	}
	want := embed("/embedded/login")
	for range shopUsers {
		if got := embed("/embedded/page"); got != want {
			t.Errorf("the session is on %s, but the frame reaches %s", want, got)
		}
	}
}

func TestCheckAffinitySurvivesCacheForStaticFiles(t *testing.T) {
	s := startCachedShop(t)
	for user := range shopUsers {
		want := s.visit(userHost(user), "/login")
		// The first file is new to the cache, and the others are stored for all users.
		var status string
		for _, file := range []string{fmt.Sprintf("/static/%d.png", user), "/static/site.css", "/static/prices.json"} {
			status = mustEvalJS[string](s.browser, "async file => (await fetch(file)).headers.get('X-Cache')", file)
			if got := s.visit(userHost(user), "/account"); got != want {
				t.Errorf("user %d has a session on %s, but reaches %s after %s", user, want, got, file)
				break
			}
		}
		if user > 0 && status != "HIT" {
			t.Errorf("user %d: the cache's status is %q", user, status)
		}
	}
}

func TestCheckAffinitySpansSubdomains(t *testing.T) {
	s := startCachedShop(t)
	want := s.visit("shop.test", "/login")
	if got := s.visit("checkout.shop.test", "/pay"); got == want {
		t.Fatalf("without a domain, both hosts reach %s", got)
	}
	for _, applications := range []string{"[{context: /, affinity_cookie_domain: shop.test, session_timeout: 30m}]", "[]"} {
		s.applyApplications(applications)
		for _, host := range []string{"shop.test", "checkout.shop.test", "help.shop.test", "shop.test"} {
			if got := s.visit(host, "/account"); got != want {
				t.Errorf("with %s: %s reaches %s, want %s", applications, host, got, want)
			}
		}
	}

	// The failover on one host must also move the others, although one has an outdated cookie.
	s.cluster.WantOutput("hold "+want, 0)
	moved := s.visit("shop.test", "/account")
	s.cluster.WantOutput("release "+want, 0)
	for _, host := range []string{"checkout.shop.test", "help.shop.test", "shop.test"} {
		if got := s.visit(host, "/account"); got != moved || got == want {
			t.Errorf("after the failover from %s to %s, %s reaches %s", want, moved, host, got)
		}
	}
}
