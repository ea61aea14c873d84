//go:build check

package interop

import (
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/loopdetect"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testcert"
)

// An nginxSite has the workers and files to which the examples of docs/nginx.md refer.
type nginxSite struct {
	t       *testing.T
	dir     string // stands for the root directory
	cert    testcert.Certificate
	client  testcert.Certificate
	servers map[string]*httptest.Server // by the address on the page
	uploads chan struct{}               // receives a value when a POST to …/stream reaches a worker

	// If isDeclared is set, the application's workers belong to the declared site shop.example.
	isDeclared bool

	mu       sync.Mutex
	received proxyFacts // since the start of the current request
}

func newNginxSite(t *testing.T) *nginxSite {
	s := &nginxSite{
		t:        t,
		dir:      t.TempDir(),
		cert:     testcert.New("shop.example", "app.internal", "intranet.example", "www.intranet.example"),
		servers:  map[string]*httptest.Server{},
		uploads:  make(chan struct{}, 16),
		received: proxyFacts{},
	}
	clientCA := testcert.New("clients")
	s.client = clientCA.Issue("alice")
	hash := sha1.Sum([]byte("secret"))
	for name, content := range map[string]string{
		"etc/ssl/shop.pem":               string(s.cert.CertPEM()),
		"etc/ssl/shop-key.pem":           string(s.cert.KeyPEM()),
		"etc/ssl/workers.pem":            string(s.cert.CertPEM()),
		"etc/ssl/clients.pem":            string(clientCA.CertPEM()),
		"etc/auth/users":                 "alice:{SHA}" + base64.StdEncoding.EncodeToString(hash[:]) + "\n",
		"etc/quorate/auth/users":         "alice:{SHA}" + base64.StdEncoding.EncodeToString(hash[:]) + "\nbob:{SHA}" + base64.StdEncoding.EncodeToString(hash[:]) + "\n",
		"var/www/assets/site.css":        "p {}",
		"var/www/assets/.env":            "hidden",
		"var/www/images/a":               "image",
		"var/www/app/assets/app-1f3a.js": "start()",
		"var/www/app/site.css":           "p {}",
		"var/www/sorry.html":             "<p>Sorry",
		"var/www/static/site.css":        "p {}",
		"var/www/static/.env":            "hidden",
		"var/www/app/index.html":         "<p>App",
		"var/www/app/a/index.html":       "<p>A",
	} {
		s.writeFile(filepath.Join(s.dir, name), content)
	}
	s.compress("gzip", filepath.Join(s.dir, "var/www/app/site.css"), ".gz")
	s.compress("gzip", filepath.Join(s.dir, "var/www/app/assets/app-1f3a.js"), ".gz")
	s.must(os.Symlink("../sorry.html", filepath.Join(s.dir, "var/www/static/link.html")))

	s.servers["10.0.0.11:8080"] = httptest.NewServer(s.worker("app-1"))
	s.servers["10.0.0.12:8080"] = httptest.NewServer(s.worker("app-2"))
	s.servers["10.0.0.13:8080"] = httptest.NewServer(s.worker("app-3"))
	s.servers["10.0.0.20:4180"] = httptest.NewServer(http.HandlerFunc(s.verifyLogin))
	signIn := http.NewServeMux()
	signIn.HandleFunc("/oauth2/auth", s.verifyLogin)
	signIn.Handle("/", s.worker("oauth2-proxy"))
	s.servers["127.0.0.1:4180"] = httptest.NewServer(signIn)
	secure := httptest.NewUnstartedServer(s.worker("app-3"))
	secure.TLS = &tls.Config{Certificates: []tls.Certificate{s.cert.TLS}}
	secure.Config.ErrorLog = log.New(io.Discard, "", 0) // one test makes handshakes fail
	secure.StartTLS()
	s.servers["10.0.0.13:8443"] = secure
	for _, server := range s.servers {
		t.Cleanup(server.Close)
	}
	return s
}

func (s *nginxSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *nginxSite) writeFile(name, content string) {
	s.must(os.MkdirAll(filepath.Dir(name), 0o700))
	s.must(os.WriteFile(name, []byte(content), 0o600))
}

// verifyLogin is the authentication service. The request's cookie selects its response.
func (s *nginxSite) verifyLogin(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	s.received["service URL"] = r.Header.Get("X-Original-URL")
	s.mu.Unlock()
	switch r.Header.Get("Cookie") {
	case "login=alice":
		w.Header().Set("X-User", "alice")
		w.Header().Set("X-Auth-Request-User", "alice")
	case "login=expired":
		http.Redirect(w, r, "https://login.example/", http.StatusFound)
	case "login=crash":
		w.WriteHeader(http.StatusInternalServerError)
	default:
		w.WriteHeader(http.StatusUnauthorized)
	}
}

// worker records each request. The last segment of the path selects the response.
func (s *nginxSite) worker(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		behavior := path.Base(r.URL.Path)
		if r.Header.Get(loopdetect.Check) != "" {
			return // quorate's own health check
		}
		if behavior == "stream" && r.Method == http.MethodPost {
			s.uploads <- struct{}{}
		}
		size, _ := io.Copy(io.Discard, r.Body)
		isFirstAttempt := s.record(name, r, size)

		header := w.Header()
		header.Set("Server", "worker")
		header.Set("X-Powered-By", "servlets")
		header.Set("Content-Type", "text/html")
		body := "<p>Page"
		switch {
		case behavior == "missing":
			w.WriteHeader(http.StatusNotFound)
		case behavior == "error":
			w.WriteHeader(http.StatusInternalServerError)
		case behavior == "busy-once" && isFirstAttempt:
			w.WriteHeader(http.StatusServiceUnavailable)
		case behavior == "hang-once" && isFirstAttempt:
			<-r.Context().Done()
		case behavior == "checkout":
			header.Set("Set-Cookie", "cart=1; Path=/shop/; Domain=shop.internal")
			header.Set("Location", "/shop/pay")
			w.WriteHeader(http.StatusFound)
		case behavior == "redirect":
			header.Set("Location", r.FormValue("to"))
			w.WriteHeader(http.StatusFound)
		case behavior == "private":
			header.Set("Cache-Control", "private, no-store")
		case behavior == "document":
			length, _ := strconv.Atoi(r.FormValue("length"))
			header.Set("Content-Type", r.FormValue("type"))
			header.Set("Content-Length", r.FormValue("length"))
			body = strings.Repeat("a", length)
		case behavior == "stream" && r.Method == http.MethodGet:
			io.WriteString(w, body)
			http.NewResponseController(w).Flush()
			<-r.Context().Done()
		case r.Header.Get("Upgrade") != "":
			echoLine(w, r.Header.Get("Upgrade"))
			return
		}
		io.WriteString(w, body)
	}
}

// echoLine accepts an upgrade, and returns the client's first line.
func echoLine(w http.ResponseWriter, protocol string) {
	conn, buffer, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: %s\r\n\r\n", protocol)
	line, _ := buffer.ReadString('\n')
	io.WriteString(conn, line)
}

// record notes what a worker has received, and reports whether no worker has had the request before.
func (s *nginxSite) record(worker string, r *http.Request, size int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	earlier := s.received["worker"]
	s.received = proxyFacts{
		"worker":            strings.TrimSpace(earlier + " " + worker),
		"target":            r.Method + " " + r.RequestURI,
		"size":              strconv.FormatInt(size, 10),
		"worker protocol":   r.Proto,
		"worker connection": r.RemoteAddr,
		"worker Host":       r.Host,
		"service URL":       s.received["service URL"],
	}
	for name, values := range r.Header {
		s.received["worker "+name] = strings.Join(values, ", ")
	}
	return earlier == ""
}

// takeReceived returns what the workers have received since the last call.
func (s *nginxSite) takeReceived() proxyFacts {
	s.mu.Lock()
	defer s.mu.Unlock()
	received := s.received
	s.received = proxyFacts{}
	return received
}

// A comparedProxy is nginx or quorate.
type comparedProxy struct {
	*nginxSite
	isNginx       bool
	plain, secure string // the addresses that stand for ports 80 and 443
	logDir        string
	cluster       *e2ekit.Cluster // nil for nginx
}

func (s *nginxSite) newProxy() *comparedProxy {
	return &comparedProxy{nginxSite: s, plain: e2ekit.FreeAddress(s.t), secure: e2ekit.FreeAddress(s.t), logDir: s.t.TempDir()}
}

var (
	ipv4Address   = regexp.MustCompile(`\b\d+\.\d+\.\d+\.\d+\b`)
	portOnly      = regexp.MustCompile(`listen \d+[ ;]|":\d+"`)
	httpDirective = regexp.MustCompile(`(?ms)^(?:(?:upstream|map|server) .*?^}|(?:limit_req_zone|log_format|proxy_cache_path) .*?;)$`)
)

// localize replaces the addresses and paths of an example with those of the test.
func (p *comparedProxy) localize(example string) string {
	replacements := []string{
		"listen 80;", "listen " + p.plain + ";",
		"listen 443 ", "listen " + p.secure + " ",
		`":80"`, strconv.Quote(p.plain),
		`":443"`, strconv.Quote(p.secure),
		"10.1.0.", "127.1.0.",
		"/var/log/shop", p.logDir,
		"/var/cache/shop", p.logDir + "/cache",
		"/var/www", p.dir + "/var/www",
		"/etc/", p.dir + "/etc/",
	}
	for address, server := range p.servers {
		replacements = append(replacements, address, server.Listener.Addr().String())
	}
	local := strings.NewReplacer(replacements...).Replace(example)
	for _, address := range ipv4Address.FindAllString(local, -1) {
		if !net.ParseIP(address).IsLoopback() {
			p.t.Fatalf("the test has no stand-in for %s: use an address of newNginxSite", address)
		}
	}
	if listener := portOnly.FindString(local); listener != "" {
		p.t.Fatalf("the test has no stand-in for %s: use port 80 or 443", listener)
	}
	return local
}

// completeNginxExample returns the contents of the http block, with what the page says that examples omit.
func completeNginxExample(example string) string {
	outer := strings.Join(httpDirective.FindAllString(example, -1), "\n") + "\n"
	if !strings.Contains(outer, "upstream tomcat") {
		outer += "upstream tomcat { server 10.0.0.11:8080; }\n"
	}
	if strings.Contains(outer, "server {") {
		return outer
	}
	inner := httpDirective.ReplaceAllString(example, "")
	if !strings.Contains(inner, "location / {") {
		inner += "location / { proxy_pass http://tomcat; }\n"
	}
	return outer + "server {\nlisten 80;\n" + inner + "}\n"
}

const nginxFrame = `daemon off; master_process off; pid DIR/pid; error_log stderr;
events {}
http {
	access_log off;
	client_body_temp_path DIR/body; proxy_temp_path DIR/proxy; fastcgi_temp_path DIR/fastcgi;
	uwsgi_temp_path DIR/uwsgi; scgi_temp_path DIR/scgi;
	EXAMPLE
}`

func (s *nginxSite) startNginx(example string) *comparedProxy {
	p := s.newProxy()
	p.isNginx = true
	dir := s.t.TempDir()
	file := filepath.Join(dir, "nginx.conf")
	s.writeFile(file, strings.NewReplacer("DIR", dir, "EXAMPLE", p.localize(completeNginxExample(example))).Replace(nginxFrame))
	program, err := exec.LookPath("nginx")
	if err != nil {
		program = "/usr/sbin/nginx" // Debian omits sbin from an ordinary user's PATH
	}
	process, err := localcluster.Start(exec.Command(program, "-e", "stderr", "-c", file), filepath.Join(dir, "nginx.log"))
	s.must(err)
	s.t.Cleanup(func() { s.must(process.Kill()) })

	// nginx writes this file after it has opened its listeners.
	ctx, cancel := e2ekit.TimeoutContext()
	defer cancel()
	s.must(process.Await(ctx, "nginx to listen", func() error {
		_, err := os.Stat(filepath.Join(dir, "pid"))
		return err
	}))
	return p
}

// startQuorate starts a replica with an example, and waits until its workers are available. The settings of
// further examples are added.
func (s *nginxSite) startQuorate(examples ...string) *comparedProxy {
	p, cluster, output := s.launchQuorate(examples...)
	if output += cluster.Replicas[0].Said(100); strings.Contains(output, "warning:") {
		s.t.Errorf("the example causes a warning:\n%s", output)
	}
	e2ekit.WaitFor(s.t, e2ekit.Timeout, "the workers", func() error {
		for _, w := range cluster.Workers(0) {
			if w.Status != "up" && w.Status != "standby" {
				return fmt.Errorf("%s is %s: %s", w.Route, w.Status, w.Why)
			}
		}
		return nil
	})
	return p
}

// launchQuorate is like startQuorate, but accepts warnings and unreachable workers. It also returns the
// output of `config apply`.
func (s *nginxSite) launchQuorate(examples ...string) (*comparedProxy, *e2ekit.Cluster, string) {
	p := s.newProxy()
	cluster := e2ekit.NewCluster(s.t, localcluster.Config{Replicas: 1})
	p.cluster = cluster
	file := cluster.Replicas[0].File
	base, err := os.ReadFile(file)
	s.must(err)
	omitted := `{traffic: {listeners: [":80"]}, shared: {workers: [{name: app-1, url: "http://10.0.0.11:8080"}]}}`

	// Each layer replaces the settings of the earlier ones, but not their whole sections.
	sections := map[string]map[string]any{}
	layers := []string{string(base), p.localize(omitted)}
	for _, example := range examples {
		layers = append(layers, p.localize(example))
	}
	for _, text := range layers {
		var layer map[string]map[string]any
		s.must(yaml.Unmarshal([]byte(text), &layer))
		for section, settings := range layer {
			if sections[section] == nil {
				sections[section] = map[string]any{}
			}
			maps.Copy(sections[section], settings)
		}
	}
	if s.isDeclared {
		declareSite(sections["shared"])
	}
	write := func() {
		merged, err := yaml.Marshal(sections)
		s.must(err)
		cluster.WriteFile(file, string(merged))
	}

	// The shared settings arrive as a change, which has more checks than the file that forms a cluster.
	shared := sections["shared"]
	delete(sections, "shared")
	write()
	cluster.StartAll()
	sections["shared"] = shared
	write()
	code, out, errs := cluster.RunCLI(0, "config", "apply", file)
	if code != 0 {
		s.t.Fatalf("config apply exits with %d:\n%s%s", code, out, errs)
	}
	e2ekit.WaitFor(s.t, e2ekit.Timeout, "the shared settings", func() error {
		if len(cluster.Workers(0)) == 0 {
			return fmt.Errorf("%s has no workers", cluster.Replicas[0].Name)
		}
		return nil
	})
	return p, cluster, out + errs
}

// declareSite moves the application's workers, unless they have a balancer, into the site shop.example.
func declareSite(shared map[string]any) {
	for _, item := range shared["workers"].([]any) {
		worker := item.(map[string]any)
		if worker["balancer"] == nil && strings.HasPrefix(worker["name"].(string), "app-") {
			worker["balancer"] = "shop"
			shared["sites"] = []any{map[string]any{"hosts": []string{"shop.example"}, "balancer": "shop"}}
		}
	}
}

// runWithAndWithoutSite runs a parallel subtest for an example as it is printed, and one for a declared site.
func runWithAndWithoutSite(t *testing.T, heading string, test func(*testing.T, *nginxSite)) {
	for name, isDeclared := range map[string]bool{"as printed": false, "declared site": true} {
		// Commas would reach the examples in the names of temporary directories.
		t.Run(strings.ReplaceAll(heading, ",", "")+"/"+name, func(t *testing.T) {
			t.Parallel()
			site := newNginxSite(t)
			site.isDeclared = isDeclared
			test(t, site)
		})
	}
}
