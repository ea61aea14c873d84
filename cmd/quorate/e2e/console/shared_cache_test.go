//go:build check

package console

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

const httpdCache = `ServerName cache
Listen FRONT
PidFile DIR/pid
ErrorLog /dev/stderr
LoadModule mpm_event_module /usr/lib/apache2/modules/mod_mpm_event.so
LoadModule authz_core_module /usr/lib/apache2/modules/mod_authz_core.so
LoadModule ssl_module /usr/lib/apache2/modules/mod_ssl.so
LoadModule http2_module /usr/lib/apache2/modules/mod_http2.so
LoadModule proxy_module /usr/lib/apache2/modules/mod_proxy.so
LoadModule proxy_http_module /usr/lib/apache2/modules/mod_proxy_http.so
LoadModule proxy_http2_module /usr/lib/apache2/modules/mod_proxy_http2.so
LoadModule cache_module /usr/lib/apache2/modules/mod_cache.so
LoadModule cache_disk_module /usr/lib/apache2/modules/mod_cache_disk.so
User nobody
Group nogroup
SSLProxyEngine on
SSLProxyCheckPeerName off
CacheRoot DIR
CacheEnable disk /
`

const nginxCache = `daemon off; master_process off; pid DIR/pid; error_log stderr;
events {}
http {
	access_log off;
	client_body_temp_path DIR/body; proxy_temp_path DIR/proxy; fastcgi_temp_path DIR/fastcgi;
	uwsgi_temp_path DIR/uwsgi; scgi_temp_path DIR/scgi;
	proxy_cache_path DIR/cache keys_zone=pages:1m;
	server { listen FRONT; location / { proxy_pass http://PLAIN; proxy_cache pages; } }
}`

// sharedCaches have their default policies. Only httpd can use HTTP/2 towards quorate.
var sharedCaches = map[string]struct {
	command, config string
	passesCookies   bool // it stores nothing for a request with cookies
}{
	"httpd":         {command: "apache2 -X -f DIR/config", config: httpdCache + "ProxyPass / http://PLAIN/"},
	"httpd, HTTP-2": {command: "apache2 -X -f DIR/config", config: httpdCache + "ProxyPass / h2://SECURE/"},
	"nginx":         {command: "nginx -e stderr -c DIR/config", config: nginxCache},
	"Varnish":       {command: "varnishd -F -j none -T none -n DIR/work -a FRONT -b PLAIN", passesCookies: true},
}

// cacheablePages keeps sessions in memory, and counts the requests for its static file.
func cacheablePages(worker string, fileRequests *atomic.Int64) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/login":
			w.Header().Set("Set-Cookie", "SID="+worker+"-"+rand.Text()+"; Path=/")
			w.Header().Set("Cache-Control", "no-store")
		case "/account":
			w.Header().Set("Cache-Control", "no-store")
			if session, err := r.Cookie("SID"); err != nil || !strings.HasPrefix(session.Value, worker+"-") {
				w.WriteHeader(http.StatusUnauthorized)
			}
		case "/validated":
			w.Header().Set("ETag", `"1"`)
			w.Header().Set("Cache-Control", "no-cache")
			if r.Header.Get("If-None-Match") != "" {
				w.WriteHeader(http.StatusNotModified)
			}
		case "/site.css":
			fileRequests.Add(1)
			fallthrough
		default:
			w.Header().Set("Cache-Control", "public, max-age=600")
			fmt.Fprint(w, "text")
		}
	}
}

func TestCheckSharedCacheLogsNoUserOut(t *testing.T) {
	cluster, secure, _ := e2ekit.StartStandalone(t)
	names := []string{"w1", "w2", "w3"}
	var fileRequests atomic.Int64
	var workers []string
	for _, name := range names {
		server := httptest.NewServer(cacheablePages(name, &fileRequests))
		t.Cleanup(server.Close)
		workers = append(workers, fmt.Sprintf("{name: %s, url: %q, affinity_cookie: ROUTEID}", name, server.URL))
	}
	cluster.WantOutput("config apply "+cluster.WriteShared("workers: [%s]", strings.Join(workers, ", ")), 0)
	cluster.AwaitWorkersUp(names...)

	for name, cache := range sharedCaches {
		t.Run(name, func(t *testing.T) {
			front := startSharedCache(t, cache.command, cache.config, cluster.Replicas[0].Traffic, secure)
			var users []*http.Client
			for range 12 {
				users = append(users, newVisitor(t))
				openPage(t, users[len(users)-1], front, "/login")
			}
			fileRequests.Store(0)
			for i, user := range users {
				for _, path := range []string{"/news", "/validated", "/site.css"} {
					if path != "/site.css" {
						openPage(t, newVisitor(t), front, path)
					}
					openPage(t, user, front, path)
					if status := openPage(t, user, front, "/account"); status != http.StatusOK {
						t.Fatalf("user %d gets %d after %s", i, status, path)
					}
				}
			}
			if cache.passesCookies {
				fileRequests.Store(0)
				for range users {
					openPage(t, newVisitor(t), front, "/site.css")
				}
			}
			if n := fileRequests.Load(); n != 1 {
				t.Errorf("the workers got %d requests for the static file", n)
			}
		})
	}
}

func startSharedCache(t *testing.T, command, config, plain, secure string) (front string) {
	dir, err := os.MkdirTemp("", "cache") // unlike that of t.TempDir, its parent is open to the user nobody
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	front = e2ekit.FreeAddress(t)
	values := strings.NewReplacer("DIR", dir, "FRONT", front, "PLAIN", plain, "SECURE", secure)
	if err := errors.Join(os.Chmod(dir, 0o777), os.WriteFile(filepath.Join(dir, "config"), []byte(values.Replace(config)+"\n"), 0o644)); err != nil {
		t.Fatal(err)
	}
	words := strings.Fields(values.Replace(command))
	process, err := localcluster.Start(exec.Command(words[0], words[1:]...), filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { process.Stop(e2ekit.Timeout) })
	err = process.Await(t.Context(), "the cache to listen", func() error {
		conn, err := net.Dial("tcp", front)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	if err != nil {
		t.Fatal(err)
	}
	return front
}

func newVisitor(t *testing.T) *http.Client {
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	return &http.Client{Jar: jar, Timeout: e2ekit.Timeout, Transport: &http.Transport{DisableKeepAlives: true}}
}

func openPage(t *testing.T, visitor *http.Client, front, path string) (status int) {
	response, err := visitor.Get("http://" + front + path)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	io.Copy(io.Discard, response.Body)
	if response.StatusCode >= 500 {
		t.Fatalf("%s: %s", path, response.Status)
	}
	return response.StatusCode
}
