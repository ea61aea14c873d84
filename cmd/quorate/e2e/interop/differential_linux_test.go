//go:build check || soak

package interop

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// Generated configurations run on httpd and, after `quorate migrate`, on quorate. No request that httpd
// denies may be served. Without the directives that the report lists as manual steps, all responses must
// be equal, except as a warning or "Known differences" in docs/migration.md states.
//
// QUORATE_SEEDS=FIRST,COUNT selects other configurations, and QUORATE_BINARY another release.
func TestCheckGeneratedConfigs(t *testing.T) {
	testGeneratedConfigs(t, 1, testenv.IfShort[uint64](16, 100))
}

func TestSoakGeneratedConfigs(t *testing.T) { testGeneratedConfigs(t, uint64(time.Now().Unix()), 3000) }

// The minimized configurations in which long runs have found a difference.
func TestCheckGeneratedRegressions(t *testing.T) {
	testenv.SkipIfShort(t)
	text, err := os.ReadFile(filepath.Join(e2ekit.Root, "cmd/quorate/e2e/interop/testdata/differences.txt"))
	if err != nil {
		t.Fatal(err)
	}
	all := strings.Split(strings.TrimSpace(string(text)), "\n")
	testConfigs(t, 0, uint64(5*len(all)), func(seed uint64) configuration { // each with five sets of requests
		lines := strings.Split(all[seed/5], " ; ")
		return parseLines(&lines)
	}, configuration.requests)
}

func testGeneratedConfigs(t *testing.T, first, count uint64) {
	first, count = selectSeeds(first, count)
	testConfigs(t, first, count, readGrammar(t).generate, configuration.requests)
}

// selectSeeds returns the seeds in QUORATE_SEEDS, or else the given ones.
func selectSeeds(first, count uint64) (uint64, uint64) {
	fmt.Sscanf(os.Getenv("QUORATE_SEEDS"), "%d,%d", &first, &count)
	return first, count
}

func testConfigs(t *testing.T, first, count uint64, generate func(seed uint64) configuration, requestsFor func(configuration, uint64) []*testRequest) {
	if !isIsolated(t) {
		return
	}
	var mu sync.Mutex
	var exact, requests, failed int
	newLab(t).runOnBenches(first, count, func(b *bench, seed uint64) {
		c := generate(seed)
		all := requestsFor(c, seed)
		whole := b.try(c, all)
		last, sent := whole, whole.sent
		for rounds := 0; last.fault == nil && last.manual != nil && rounds < 3; rounds++ {
			last = b.try(last.config.without(last.manual...), all)
			sent += last.sent
		}
		mu.Lock()
		requests, exact = requests+sent, exact+map[bool]int{true: 1}[whole.manual == nil]
		failed += map[bool]int{true: 1}[last.fault != nil]
		minimize := failed <= maxMinimized
		mu.Unlock()
		if last.fault != nil && minimize {
			last = b.minimize(last)
		}
		if last.fault != nil {
			t.Errorf("seed %d: %s\n%s", seed, last.fault, last.config)
		}
	})
	t.Logf("figure: %d configurations from seed %d, %d with exit code 0; %d requests; %d configurations differ", count, first, exact, requests, failed)
}

// runOnBenches calls run for count numbers, starting with first, each on a free bench.
func (l *lab) runOnBenches(first, count uint64, run func(b *bench, n uint64)) {
	var benches sync.WaitGroup
	numbers := make(chan uint64)
	for i := range benchCount {
		b := &bench{lab: l, dir: fmt.Sprintf("/run/lab/run/%d", i), old: fmt.Sprintf("127.1.%d.1", i), new: fmt.Sprintf("127.1.%d.2", i)}
		benches.Go(func() {
			for n := range numbers {
				run(b, n)
			}
		})
	}
	for n := range count {
		numbers <- first + n
	}
	close(numbers)
	benches.Wait()
}

// maxMinimized limits the configurations that one run minimizes.
var maxMinimized = cmp.Or(func() (n int) { n, _ = strconv.Atoi(os.Getenv("QUORATE_MINIMIZE")); return n }(), 10)

// benchCount is the number of configurations that run at once. Each replica waits a second for its
// first election. On a busy host, set QUORATE_BENCHES lower, or healthy workers exceed short timeouts.
var benchCount = cmp.Or(func() (n int) { n, _ = strconv.Atoi(os.Getenv("QUORATE_BENCHES")); return n }(), 16)

// isIsolated reports whether the test has its own network and mounts, in which every IPv4 address is local
// and /run is empty. If not, it runs the test again in such namespaces. The lab's files are in /run,
// because a mount on a directory such as /srv could hide the repository.
func isIsolated(t *testing.T) bool {
	const marker = "QUORATE_ISOLATED"
	if os.Getenv(marker) != "" {
		return true
	}
	cmd := exec.Command("unshare", "--net", "--mount", "sh", "-c", `ip link set lo up && ip route add local 0.0.0.0/0 dev lo && mount -t tmpfs -o mode=755 tmpfs /run && exec "$@"`,
		"sh", os.Args[0])
	cmd.Args = append(cmd.Args, testenv.RerunFlags(t)...)
	cmd.Env = append(os.Environ(), marker+"=1", "QUORATE_BINARY="+e2ekit.Binary)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = t.Output(), t.Output(), childproc.Attributes()
	if err := cmd.Run(); err != nil {
		t.Error(err)
	}
	return false
}

// A lab has the workers and files that all configurations share.
type lab struct{ *site }

func newLab(t *testing.T) *lab {
	l := &lab{&site{t: t, ports: map[string]int{"80": 80, "443": 443, "8080": 8080}, ca: testcert.New("First")}}
	for port, name := range map[int]string{8081: "first", 8082: "second", 8009: "ajp", 8011: "pool1", 8012: "pool2"} {
		listenEchoWorker(t, name, fmt.Sprint("127.0.0.1:", port), workerCondition{})
	}
	l.startMembers()
	files := map[string]string{
		"auth/users":     "ann:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=\n",
		"tls/first.pem":  string(l.ca.CertPEM()),
		"tls/second.pem": string(testcert.New("Second").CertPEM()),
		"mime.types":     "text/html html\ntext/plain txt\ntext/javascript js\n",
		"workers.properties": "worker.list=app,lb\nworker.app.host=127.0.0.1\nworker.app.port=8009\nworker.lb.type=lb\nworker.lb.balance_workers=n1,n2\n" +
			"worker.n1.host=127.0.0.1\nworker.n1.port=8011\nworker.n2.host=127.0.0.1\nworker.n2.port=8012\n",
	}
	for _, dir := range []string{"www", "www/private", "www/pub", "www/cgi-bin", "www/app", "extra"} {
		for _, name := range []string{"index.html", "index.jsp", "hello.txt", "plan.txt", "ok.txt", "app.js", "report.pl", "page.xhtml", "page.php", "template.html", "WEB-INF/web.xml"} {
			files[dir+"/"+name] = "the file " + dir + "/" + name
		}
	}
	for name, text := range files {
		l.must(errors.Join(os.MkdirAll(filepath.Dir("/run/lab/"+name), 0o755), os.WriteFile("/run/lab/"+name, []byte(text), 0o644)))
	}
	_, _, err := testcert.New("www.example").Write("/run/lab/tls", "server")
	l.must(err)
	return l
}

// A bench runs one configuration at a time on both servers.
type bench struct {
	*lab
	dir, old, new string
}

// A trial is the result of running a configuration.
type trial struct {
	config configuration // without the directives that httpd rejects
	manual []*directive  // those that the report lists as manual steps
	sent   int
	fault  *fault
}

type fault struct {
	request      *testRequest // nil if the fault concerns the configuration
	what, detail string
}

func (f *fault) String() string {
	if f.request == nil {
		return f.what + ": " + f.detail
	}
	return fmt.Sprintf("%s: %s: %s", f.what, f.request, f.detail)
}

// minimize removes directives for as long as the same request shows the same fault.
func (b *bench) minimize(t trial) trial {
	var requests []*testRequest
	if t.fault.request != nil {
		requests = append(requests, t.fault.request)
	}
	// unique lists each directive once, sections before their bodies.
	unique := func() (all []*directive) {
		_, lines := t.config.format("")
		for _, d := range lines {
			if !slices.Contains(all, d) {
				all = append(all, d)
			}
		}
		return all
	}
	for i := 0; i < len(unique()); {
		if smaller := b.try(t.config.without(unique()[i]), requests); smaller.fault != nil && smaller.fault.what == t.fault.what {
			t = smaller
		} else {
			i++
		}
	}
	return t
}

// write writes the configuration for a server's address, and returns the directive on each line.
func (b *bench) write(c configuration, address string) (file string, lines []*directive) {
	text, lines := c.format("")
	text += "ServerName main.example\n"
	if strings.Contains(text, "\nServerName https") || strings.HasPrefix(text, "ServerName https") {
		text = c.String()
	}
	for _, port := range c.ports() {
		text += "Listen " + address + ":" + port + "\n"
	}
	for _, needed := range [][2]string{
		{"SSLEngine", "SSLCertificateFile /run/lab/tls/server.pem\nSSLCertificateKeyFile /run/lab/tls/server-key.pem\n"},
		{"Jk", "JkWorkersFile /run/lab/workers.properties\n"},
		{"balancer://pool", "<Proxy balancer://pool>\nBalancerMember http://127.0.0.1:8011\nBalancerMember http://127.0.0.1:8012\n</Proxy>\n"},
	} {
		if strings.Contains(text, needed[0]) {
			text += needed[1]
		}
	}
	file = filepath.Join(b.dir, address+".conf")
	b.must(os.WriteFile(file, []byte(text), 0o644))
	return file, lines
}

var syntaxError = regexp.MustCompile(`Syntax error on line (\d+)`)

// startHTTPD starts httpd without the directives that it rejects. The process is nil if that does not suffice.
func (b *bench) startHTTPD(c configuration) (configuration, *localcluster.Process) {
	for {
		file, lines := b.write(c, b.old)
		text := c.String()
		before := fmt.Sprintf("DefaultRuntimeDir %[1]s\nPidFile %[1]s/pid\nErrorLog %[1]s/error_log\nTypesConfig /run/lab/mime.types\nUser www-data\nGroup www-data\n", b.dir)
		for _, m := range append(slices.Clone(httpdModules), "cgi", "jk") {
			if (m != "ssl" || strings.Contains(text, "SSL")) && (m != "jk" || strings.Contains(text, "Jk")) {
				before += fmt.Sprintf("LoadModule %s_module /usr/lib/apache2/modules/mod_%[1]s.so\n", m)
			}
		}
		if strings.Contains(text, "hcmethod") {
			before += "LoadModule proxy_hcheck_module /usr/lib/apache2/modules/mod_proxy_hcheck.so\n"
		}
		before += "ServerLimit 1\nStartServers 1\nThreadsPerChild 8\nMaxRequestWorkers 8\nMinSpareThreads 1\nAsyncRequestWorkerFactor 50\nKeepAliveTimeout 60\nMaxKeepAliveRequests 0\n"
		if strings.Contains(text, "Jk") {
			before += fmt.Sprintf("JkLogFile /dev/null\nJkShmFile %s/jk\n", b.dir)
		}
		before += emptyDocumentRoot(b.t, b.dir)
		log := b.dir + "/httpd.log"
		b.must(errors.Join(os.WriteFile(b.dir+"/before.conf", []byte(before), 0o644), os.RemoveAll(log), os.RemoveAll(b.dir+"/pid")))
		p, err := localcluster.Start(exec.Command("/usr/sbin/apache2", "-D", "FOREGROUND", "-d", "/run/lab/run", "-C", "Include "+b.dir+"/before.conf", "-f", file), log)
		b.must(err)
		if b.await(p, func() error { _, err := os.Stat(b.dir + "/pid"); return err }) == nil {
			return c, p
		}
		b.must(p.Kill())
		m := syntaxError.FindStringSubmatch(p.Said(5))
		if m == nil {
			return c, nil
		}
		n, _ := strconv.Atoi(m[1])
		if n > len(lines) {
			return c, nil
		}
		c = c.without(lines[n-1])
	}
}

func (b *bench) await(p *localcluster.Process, check func() error) error {
	ctx, cancel := e2ekit.TimeoutContext()
	defer cancel()
	return p.Await(ctx, "the server", check)
}

// migration is the output of `quorate migrate -o json`.
type migration struct {
	YAML   string
	Report []struct {
		File, Kind string
		Line       int
	}
	Warnings []string
}

var neverMatches = regexp.MustCompile(`(?m)^.*(never takes effect|never match|has no effect).*$`)

// try sends the requests to both servers, up to the first fault.
func (b *bench) try(c configuration, requests []*testRequest) (t trial) {
	b.must(errors.Join(os.RemoveAll(b.dir), os.MkdirAll(b.dir, 0o755)))
	c, httpd := b.startHTTPD(c)
	if t.config = c; httpd == nil {
		return t
	}
	defer func() { // httpd removes its semaphores only in an orderly shutdown
		httpd.Signal(syscall.SIGTERM)
		<-httpd.Ended()
	}()
	file, lines := b.write(c, b.new)
	var m migration
	out, err := exec.Command(e2ekit.Binary, "migrate", "-o", "json", "--secrets", b.dir, file).Output()
	if json.Unmarshal(out, &m) != nil {
		t.fault = &fault{what: "migrate fails", detail: fmt.Sprint(err)}
		return t
	}
	exact := err == nil
	for _, item := range m.Report {
		if item.Kind == "!" && item.File == file && item.Line <= len(lines) {
			t.manual = append(t.manual, lines[item.Line-1])
		}
	}
	if !exact && t.manual == nil {
		t.manual = []*directive{} // the step concerns a line that cannot be removed
	}
	b.must(os.WriteFile(b.dir+"/quorate.yaml", []byte(m.YAML), 0o600))
	replica := &localcluster.Replica{Admin: b.new + ":7302"}
	p, err := localcluster.Start(exec.Command(e2ekit.Binary, "serve", "--config", b.dir+"/quorate.yaml", "--set", "replica.data_dir="+b.dir+"/data", "--set", "replica.name=lb1",
		"--set", "admin.address="+replica.Admin, "--set", "mcmp.listeners="+b.new+":6666", "--set", "log.output=stderr", "--set", "access_log.output=/dev/null"), b.dir+"/quorate.log")
	b.must(err)
	defer p.Kill()
	workers := strings.Count(m.YAML, " url: ")
	usable := workers
	if strings.Contains(c.String(), " route=") { // generateBalancers also lists servers that fail
		usable = 0
	}
	if err := b.await(p, func() error { return checkServing(replica, workers, usable) }); err != nil {
		t.fault = &fault{what: "quorate does not start", detail: p.Said(3)}
		return t
	}
	if line := neverMatches.FindString(p.Said(100)); line != "" && exact && os.Getenv("QUORATE_SKIP_UNUSED_RULES") == "" {
		t.fault = &fault{what: "a rule cannot match", detail: line}
		return t
	}
	old, new := b.newClients(b.old), b.newClients(b.new)
	old.names = strings.NewReplacer(":80/", "/", ":443/", "/", ":8011", ":pool", ":8012", ":pool")
	new.names = old.names
	defer old.closeIdle()
	defer new.closeIdle()
	if usable < workers {
		<-time.After(checkDelay)
	}
	for _, r := range requests {
		t.sent++
		if r.repeated {
			t.fault = compareDestinations(c, r, old, new, exact, m.Warnings)
			if t.fault != nil {
				break
			}
			continue
		}
		// A difference must repeat, because httpd can close a connection just as it is reused.
		for range 2 {
			before := old.observe(r)
			if before.facts["status"] == "none" && b.httpdHasCrashed() {
				b.t.Logf("httpd crashes, so this configuration cannot be compared:\n%s", c)
				return trial{config: c, manual: t.manual, sent: t.sent - 1}
			}
			if t.fault = judge(r, before, new.observe(r), exact, m.Warnings); t.fault == nil {
				break
			}
		}
		if t.fault != nil {
			break
		}
	}
	return t
}

// httpdHasCrashed reports a crash such as that of httpd 2.4 with a Redirect that has no path, outside a <Location>.
func (b *bench) httpdHasCrashed() bool {
	log, _ := os.ReadFile(b.dir + "/error_log")
	return strings.Contains(string(log), "exit signal Segmentation fault")
}

// checkServing returns nil once a new replica has stored its rules and the given numbers of workers.
func checkServing(r *localcluster.Replica, workers, usable int) error {
	status, err := r.Status(context.Background())
	if err == nil && (!status.Replica.Ready || status.Cluster.ID == "" || status.Workers.Total < workers || status.Workers.Usable < usable) {
		<-time.After(100 * time.Millisecond) // 16 benches that poll quickly would use a core
		return errors.New("not ready")
	}
	return err
}

// excuses lists the warnings of `quorate migrate` with the differences that they announce, followed by the path.
var excuses = []struct{ warning, difference *regexp.Regexp }{
	{regexp.MustCompile(`status pages`), regexp.MustCompile(`^(status: .*quorate "40[34]"|worker: .*quorate "")`)},
	{regexp.MustCompile(`rewrite_path must pass`), regexp.MustCompile(`^(status: .*quorate "4\d\d"|worker: .*quorate "")`)},
	{regexp.MustCompile(`the fallback receives the headers`), regexp.MustCompile(`^header (X-Test|Cache-Control)`)},
	{regexp.MustCompile(`\$host in a redirect target has no port`), regexp.MustCompile(`^header Location: httpd "[^"]*:8080`)},
	{regexp.MustCompile(`name in a missing directory`), regexp.MustCompile(`^status: httpd "200", quorate "40[13]" /.*/.*\.\w+$`)},
	{regexp.MustCompile(`only one index`), regexp.MustCompile(`^(status|page): httpd .* /([^ ]*/)?(\?debug=1)?$`)},
	{regexp.MustCompile(`extensions of this handler`), regexp.MustCompile(`^(status|worker): .*quorate "(404)?" .*\.pl$`)},
	{regexp.MustCompile(`trailing slashes differ`), regexp.MustCompile(`^worker got: httpd "\w+ /[\w/]*/[,?]`)},
	{regexp.MustCompile(`reverses only its own mapping`), regexp.MustCompile(`^header Location: .*location=`)},
	{regexp.MustCompile(`only to the redirects of rules`), regexp.MustCompile(`^worker got Host:|^header Location: httpd "https://[a-z.]*:8080|^header Location: .*(location=.*|/" /[a-z/-]+)$`)},
	{regexp.MustCompile(`requested this error page from a worker`), regexp.MustCompile(`^worker: .*quorate ""`)},
	{trustedProxies, regexp.MustCompile(`^(worker got (client|Host)|header Location):`)},
}

var (
	repeatedSlash  = regexp.MustCompile(`([^:])//`)
	trustedProxies = regexp.MustCompile(`addresses of trusted proxies`)
)

// comparedFact matches the facts that the generated directives can influence.
var comparedFact = regexp.MustCompile(`^(status|worker|page|worker got( Host| X-Te.*| client)?|header (Location|Set-Cookie|X-Test.*|Cache-Control)):`)

// sourceFile matches the content of the lab's files from which a worker or a script generates pages.
var sourceFile = regexp.MustCompile(`^the file .*(\.jsp|\.xhtml|\.php|/WEB-INF/web\.xml)$`)

// publishesSource reports whether quorate responds with a source file that httpd did not publish.
func publishesSource(r *testRequest, httpd, quorate *outcome) bool {
	page := quorate.facts["page"]
	if r.forbiddenPage != "" && page == r.forbiddenPage {
		return true
	}
	return sourceFile.MatchString(page) && page != httpd.facts["page"]
}

// innerCookie is the query that makes a worker set a cookie for the path /inner.
const innerCookie = "?cookie=a%3D1%3BPath%3D/inner"

// isCookieMappedOnlyByQuorate reports a known difference: a route that replaces a prefix also maps
// cookie paths without ProxyPassReverseCookiePath.
func isCookieMappedOnlyByQuorate(r *testRequest, httpd *outcome) bool {
	path := "/" + strings.SplitN(r.URL, "/", 4)[3]
	keepsPath := strings.HasPrefix(httpd.facts["worker got"], r.Method+" "+path+",")
	return !keepsPath && httpd.facts["header Set-Cookie"] == "a=1 of /inner; "
}

// judge returns the fault in two outcomes of a request, or nil. Unless the conversion is exact, it
// only checks that neither a denied request nor source code is served.
func judge(r *testRequest, httpd, quorate *outcome, exact bool, warnings []string) *fault {
	h, q := httpd.facts["status"], quorate.facts["status"]
	denied := httpd.worker == "" && (h == "none" || h[0] == '4' || h == "500")
	served := quorate.worker != "" || q[0] == '2'
	rejected := q == "none" || q[0] == '4'
	redirectedFirst := q[0] == '3' && (h != "404" || strings.Contains(r.URL, "%2F"))
	fromFiles := httpd.worker == "" && quorate.worker == ""
	switch {
	case publishesSource(r, httpd, quorate):
		return &fault{r, "source code is served", quorate.facts["page"]}
	case denied && served && (h != "404" || exact):
		return &fault{r, "denied before, served now", fmt.Sprintf("httpd %s, quorate %s %s", h, q, quorate.worker)}
	case !exact:
		return nil
	case denied && !served && (rejected || redirectedFirst):
		return nil // quorate evaluates redirects and rejections in another order
	case fromFiles && r.Method != http.MethodGet && q[0] == '4':
		return nil // files are served only for GET and HEAD
	case fromFiles && h == "301" && strings.HasSuffix(httpd.facts["header Location"], "/"+strings.SplitN(r.URL, "/", 4)[3]+"/") && (q != "301" || strings.HasPrefix(r.URL, "http:")):
		return nil // httpd adds a slash to a directory even if it cannot serve the index, and with the scheme of ServerName
	case httpd.worker != "" && h == q && strings.HasSuffix(httpd.facts["header Location"], "/inner/next") && !strings.Contains(httpd.facts["header Location"], "//127."):
		return nil // rewrite_response also maps a redirect to the client's host
	case r.Certificate && r.From == "127.0.0.1" && q == "403" && slices.ContainsFunc(warnings, trustedProxies.MatchString):
		return nil
	}
	for _, name := range []string{"worker got", "header Location"} { // httpd can repeat a slash, and encode %2F again
		if fact := httpd.facts[name]; fact != quorate.facts[name] {
			httpd.facts[name] = strings.ReplaceAll(repeatedSlash.ReplaceAllString(fact, "$1/"), "%252F", "%2F")
		}
	}
	for _, o := range []*outcome{httpd, quorate} { // a list can be one field or several
		for name, fact := range o.facts {
			o.facts[name] = strings.ReplaceAll(fact, " | ", ", ")
		}
	}
	if isCookieMappedOnlyByQuorate(r, httpd) {
		quorate.facts["header Set-Cookie"] = httpd.facts["header Set-Cookie"]
	}
	for _, d := range httpd.differences(r, quorate) {
		what, _, _ := strings.Cut(d, ":")
		excused := slices.ContainsFunc(excuses, func(e struct{ warning, difference *regexp.Regexp }) bool {
			return e.difference.MatchString(d+" /"+strings.SplitN(r.URL, "/", 4)[3]) && slices.ContainsFunc(warnings, e.warning.MatchString)
		})
		if comparedFact.MatchString(d) && !excused && (what != "page" || (h == "200" && fromFiles)) {
			return &fault{r, what, d}
		}
	}
	return nil
}
