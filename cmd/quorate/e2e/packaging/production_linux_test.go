//go:build check

package packaging

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testcert"
)

const (
	maxProductionCommands = 15
	operatorHome          = "/home/ops"

	// The test passes these to its copy in the namespaces, which cannot download anything.
	debVariable     = "QUORATE_TEST_DEB"
	debianVariable  = "QUORATE_TEST_DEBIAN"
	classesVariable = "QUORATE_TEST_TOMCAT"
)

// The test follows docs/production.md on three Debian systems, with the package, real Tomcats and Prometheus.
// It emulates systemd, cron and scp. mod_cluster's Tomcat listener is not published, so the Tomcats take
// their settings from the page's server.xml and pass them to its client library.
func TestCheckProductionPage(t *testing.T) {
	if !e2ekit.InNamespaces() {
		t.Setenv(debVariable, makePackages(t, "v0.9.0")["deb"])
		t.Setenv(debianVariable, bootstrapDebian(t))
		t.Setenv(classesVariable, appserver.BuildTomcat(t))
		t.Log(e2ekit.OutputInNamespaces(t, 10*time.Minute))
		return
	}
	site := newProductionSite(t)
	site.installPackage()
	site.createSecrets()
	site.startReplicas()
	site.startTomcats()
	site.addAddressAndApplication()
	site.loadAlerts()
	site.scheduleBackup()
	site.testFailure()

	site.page.checkAllTaken()
	commands := site.page.distinctCommands()
	t.Logf("%d distinct commands", len(commands))
	if len(commands) > maxProductionCommands {
		t.Errorf("the page has more than %d distinct commands: %q", maxProductionCommands, commands)
	}
}

// A productionSite has the hosts of the page. The workers, Prometheus and the client share the test's namespace.
type productionSite struct {
	t           *testing.T
	page        *manualPage
	replicas    []*debian
	clientDir   string
	certificate testcert.Certificate
}

func replicaAddress(i int) string { return fmt.Sprintf("10.0.0.%d", 11+i) }

func newProductionSite(t *testing.T) *productionSite {
	s := &productionSite{t: t, page: readManualPage(t, "production.md"), clientDir: t.TempDir()}
	s.certificate = testcert.NewBetween(time.Now().Add(-time.Hour), time.Now().AddDate(0, 3, 0), "shop.example.com")
	hosts := filepath.Join(s.clientDir, "hosts")
	appserver.Must(t, os.WriteFile(hosts, []byte("127.0.0.1 localhost\n10.0.0.10 shop.example.com\n"), 0o644))
	e2ekit.RunCommand(t, "sh", "-ec", `mount --make-rprivate /; mount -t proc proc /proc; mount --bind "$0" /etc/hosts
		ip link set lo up; ip link add lan address 02:00:00:00:00:fe type bridge; ip link set lan up
		for host in 21 22 30; do ip address add 10.0.0.$host/24 dev lan; done`, hosts)
	for i := range 3 {
		d := bootDebian(t, os.Getenv(debianVariable))
		name := fmt.Sprint("lb", i+1)
		e2ekit.RunCommand(t, "sh", "-ec", fmt.Sprintf(`ip link add %[1]s type veth peer name eth0 netns %[2]d; ip link set %[1]s master lan up
			nsenter --target %[2]d --net --uts sh -ec 'hostname %[1]s; ip address add %[3]s/24 dev eth0; ip link set eth0 up'`,
			name, d.holder, replicaAddress(i)))
		d.run(fmt.Sprintf(`echo '127.0.1.1 %s' >>/etc/hosts; useradd --create-home --shell /bin/bash ops
			echo 'ops ALL=NOPASSWD: ALL' >/etc/sudoers.d/ops; echo 'APT::Get::Assume-Yes "true";' >/etc/apt/apt.conf.d/yes
			cp %s %s`, name, d.copyIn(os.Getenv(debVariable)), operatorHome))
		s.replicas = append(s.replicas, d)
	}
	s.save(s.replicas[0], "shop.pem", string(s.certificate.CertPEM()))
	s.save(s.replicas[0], "shop-key.pem", string(s.certificate.KeyPEM()))
	return s
}

// save writes a file on a replica. A relative name is in the operator's home directory.
func (s *productionSite) save(d *debian, name, text string) {
	s.t.Helper()
	if !filepath.IsAbs(name) {
		name = filepath.Join(operatorHome, name)
	}
	appserver.Must(s.t, os.MkdirAll(filepath.Dir(d.dir+name), 0o755))
	appserver.Must(s.t, os.WriteFile(d.dir+name, []byte(text), 0o644))
}

// operate runs a script as the operator, and returns its output.
func operate(d *debian, script string) (string, error) {
	cmd := d.command("exec su --login ops --command 'bash -e -s'")
	cmd.Stdin = strings.NewReader("{\n" + script + "\n} </dev/null")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (s *productionSite) mustOperate(d *debian, script string) string {
	s.t.Helper()
	out, err := operate(d, script)
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// awaitOutput repeats a script until it has the exit code and the page's next output.
func (s *productionSite) awaitOutput(d *debian, script string, code int, shown string) (out string) {
	s.t.Helper()
	e2ekit.WaitFor(s.t, e2ekit.Timeout, "the output that the page shows", func() error {
		var err error
		out, err = operate(d, script)
		if exitCodeOf(err) != code || !resembles(out, shown) {
			time.Sleep(time.Second)
			return fmt.Errorf("%s: %v\n%s\nwant exit code %d and\n%s", script, err, out, code, shown)
		}
		return nil
	})
	s.t.Logf("$ %s\n%s", script, out)
	return out
}

func (s *productionSite) installPackage() {
	script := s.page.take("sudo apt install")
	for _, d := range s.replicas {
		s.mustOperate(d, script)
	}
}

func (s *productionSite) createSecrets() {
	const scp = `scp() { mkdir -p "/tmp/${!#}"; cp "${@:1:$#-1}" "/tmp/${!#}"; }` + "\n"
	first := s.replicas[0]
	s.mustOperate(first, scp+s.page.take("quorate secret"))
	for i := 1; i < len(s.replicas); i++ {
		sent := filepath.Join(first.dir, "tmp", replicaAddress(i)+":")
		e2ekit.RunCommand(s.t, "cp", "--archive", sent+"/.", s.replicas[i].dir+operatorHome)
	}
}

func (s *productionSite) startReplicas() {
	configuration, script := s.page.take("# /etc/quorate/quorate.yaml"), s.page.take("sudo install")
	for _, d := range s.replicas {
		s.save(d, "/etc/quorate/quorate.yaml", configuration)
		s.mustOperate(d, strings.Replace(script, " --now", "", 1)) // systemd is not running
		d.run("systemctl is-enabled quorate")
		d.loadUnit(installedUnit).start()
	}
	out := s.mustOperate(s.replicas[0], s.page.take("export QUORATE_TOKEN_FILE"))
	if shown := s.page.take(""); !resembles(out, shown) {
		s.t.Errorf("the page shows\n%s", shown)
	}
	if out, err := operate(s.replicas[0], "quorate status"); err == nil {
		s.t.Errorf("without a token: %s", out)
	}
}

func (s *productionSite) startTomcats() {
	serverXML := s.page.take("<!-- conf/server.xml")
	attribute := func(name string) string {
		return regexp.MustCompile(` ` + name + `="([^"]+)"`).FindStringSubmatch(serverXML)[1]
	}
	s.page.take("bin/startup.sh")
	for i, route := range []string{attribute("jvmRoute"), "app-2"} {
		appserver.StartTomcatWith(s.t, os.Getenv(classesVariable), route, "/shop", strings.Split(attribute("proxyList"), ","),
			fmt.Sprintf("-Daddress=10.0.0.%d", 21+i), "-Dport="+attribute("connectorPort"), "-Dbalancer="+attribute("balancer"))
	}
}

const withToken = "export QUORATE_TOKEN_FILE=~/ops.token\n"

func (s *productionSite) addAddressAndApplication() {
	first := s.replicas[0]
	s.save(first, "shared.yaml", s.page.take("# shared.yaml"))
	s.awaitOutput(first, withToken+s.page.take("quorate config apply"), 0, s.page.take(""))
	response := s.awaitResponse(s.page.take("curl"))
	if !regexp.MustCompile(`(?i)set-cookie: JSESSIONID=\w+\.app-[12]`).MatchString(response) {
		s.t.Fatalf("no session:\n%s", response)
	}
}

// awaitResponse repeats a curl command on the client until it connects. The response must be a 200.
func (s *productionSite) awaitResponse(script string) string {
	s.t.Helper()
	ca := filepath.Join(s.clientDir, "ca.pem")
	appserver.Must(s.t, os.WriteFile(ca, s.certificate.CertPEM(), 0o644))
	var response []byte
	e2ekit.WaitFor(s.t, e2ekit.Timeout, "the floating address to respond", func() (err error) {
		cmd := exec.Command("timeout", "2", "sh", "-c", "exec "+script)
		cmd.Dir = s.clientDir
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "CURL_CA_BUNDLE=" + ca}
		response, err = cmd.Output()
		return err
	})
	if !regexp.MustCompile(`^HTTP/\S+ 200`).Match(response) {
		s.t.Fatalf("%s:\n%s", script, response)
	}
	return string(response)
}

func (s *productionSite) loadAlerts() {
	dir := s.t.TempDir()
	copied := s.page.find("Copy `(\\S+)` from a replica to `/etc/prometheus/(\\S+)`")
	e2ekit.RunCommand(s.t, "cp", s.replicas[0].dir+copied[1], filepath.Join(dir, copied[2]))
	appserver.Must(s.t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(s.page.take("# /etc/prometheus/prometheus.yml")), 0o644))
	s.page.take("sudo systemctl reload prometheus")
	cmd := exec.Command("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:9090")
	cmd.Dir = dir
	appserver.StartProcess(s.t, "prometheus", cmd)
	s.awaitSeries(`up{job="quorate"} == 1`, 3)
}

// awaitSeries waits until a query returns the given number of series.
func (s *productionSite) awaitSeries(query string, want int) {
	s.t.Helper()
	e2ekit.WaitFor(s.t, 2*e2ekit.Timeout, query, func() error {
		time.Sleep(500 * time.Millisecond)
		response, err := http.PostForm("http://127.0.0.1:9090/api/v1/query", map[string][]string{"query": {query}})
		if err != nil {
			return err
		}
		defer response.Body.Close()
		var body struct{ Data struct{ Result []any } }
		if err := json.NewDecoder(response.Body).Decode(&body); err != nil || len(body.Data.Result) != want {
			return fmt.Errorf("%v, %v; want %d series", body.Data.Result, err, want)
		}
		return nil
	})
}

func (s *productionSite) scheduleBackup() {
	s.mustOperate(s.replicas[0], withToken+s.page.take("quorate backup"))
	_, job, _ := strings.Cut(s.page.take("# /etc/cron.d/quorate-backup"), " * ops ")
	for _, d := range s.replicas {
		s.mustOperate(d, strings.ReplaceAll(job, `\%`, "%"))
		s.mustOperate(d, withToken+"quorate restore --dry-run state-*.qb")
	}
}

func (s *productionSite) testFailure() {
	users := s.logIn(20)
	table := s.awaitOutput(s.replicas[0], withToken+s.page.take("quorate status"), 0, s.page.take(""))
	holder := int(regexp.MustCompile(`active +lb(\d)`).FindStringSubmatch(table)[1][0] - '1')
	s.replicas[holder].powerOff()
	began := time.Now()

	response := s.awaitResponse(s.page.take("curl"))
	s.t.Logf("the address responded again after %s", time.Since(began).Round(100*time.Millisecond))
	if strings.Contains(strings.ToLower(response), "set-cookie") {
		s.t.Errorf("the session is lost:\n%s", response)
	}
	for i, user := range users {
		if cookies := s.visit(user); len(cookies) > 0 {
			s.t.Errorf("user %d has lost the session, and received %v", i, cookies)
		}
	}
	remaining := s.replicas[(holder+1)%len(s.replicas)]
	s.awaitOutput(remaining, s.page.take("export QUORATE_TOKEN_FILE"), 3, s.page.take(""))
	alert := s.page.find("Prometheus raises `(\\w+)`")[1]
	s.awaitSeries(fmt.Sprintf("ALERTS{alertname=%q}", alert), 1)
}

// logIn returns clients that have sessions on both workers.
func (s *productionSite) logIn(count int) (users []*http.Client) {
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: s.certificate.Pool()}, DisableKeepAlives: true}
	routes := map[string]bool{}
	for range count {
		jar, err := cookiejar.New(nil)
		appserver.Must(s.t, err)
		user := &http.Client{Transport: transport, Jar: jar, Timeout: e2ekit.Timeout}
		for _, cookie := range s.visit(user) {
			routes[filepath.Ext(cookie.Value)] = true
		}
		users = append(users, user)
	}
	if !routes[".app-1"] || !routes[".app-2"] {
		s.t.Fatalf("the sessions are on %v", routes)
	}
	return users
}

// visit requests the page with the session, by way of the redirect to HTTPS, and returns the new cookies.
func (s *productionSite) visit(user *http.Client) []*http.Cookie {
	s.t.Helper()
	response, err := user.Get("http://shop.example.com/shop/session")
	appserver.Must(s.t, err)
	defer response.Body.Close()
	if body, err := io.ReadAll(response.Body); err != nil || response.StatusCode != http.StatusOK || response.TLS == nil {
		s.t.Fatalf("%s: %s, %v\n%s", response.Request.URL, response.Status, err, body)
	}
	return response.Cookies()
}
