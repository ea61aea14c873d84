//go:build check

package interop

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/appserver"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
	"github.com/quorate/quorate/internal/testutil/testcert"
)

// The user that both Keycloak and Gitea are set up with.
const (
	productUser     = "alice"
	productPassword = "correct-horse-battery"
)

// productCluster is a cluster with the shared settings of docs/sites.md, and a TLS listener on each replica.
type productCluster struct {
	*e2ekit.Cluster
	t           *testing.T
	certificate testcert.Certificate
	secure      []string // addresses of the TLS listeners
	mcmp        []string
}

func startProductCluster(t *testing.T) *productCluster {
	c := &productCluster{Cluster: e2ekit.NewCluster(t, localcluster.Config{}), t: t, certificate: testcert.New("sso.example", "git.example", "shop.example")}
	certFile, keyFile, err := c.certificate.Write(t.TempDir(), "sites")
	c.Must(err)
	for _, r := range c.Replicas {
		address := e2ekit.FreeAddress(t)
		c.secure = append(c.secure, address)
		r.Command = func(cmd *exec.Cmd) {
			for _, setting := range []string{"address=" + address, "tls.cert_file=" + certFile, "tls.key_file=" + keyFile} {
				cmd.Args = append(cmd.Args, "--set", "traffic.listeners[1]."+setting)
			}
		}
	}
	c.StartAll()
	_, c.mcmp = c.Addresses()
	file := filepath.Join(t.TempDir(), "shared.yaml")
	c.WriteFile(file, c.fromGuide("route_cookie: AUTH_SESSION_ID"))
	c.run("config", "apply", file)
	return c
}

// run runs a command that must succeed.
func (c *productCluster) run(args ...string) {
	c.t.Helper()
	if code, out, errs := c.RunCLI(0, args...); code != 0 {
		c.t.Errorf("quorate %s: exit %d\n%s%s", strings.Join(args, " "), code, out, errs)
	}
}

// fromGuide returns the code block of docs/sites.md that contains the text, with the given pairs of old and
// new text replaced.
func (c *productCluster) fromGuide(text string, changes ...string) string {
	c.t.Helper()
	guide, err := os.ReadFile(filepath.Join(e2ekit.Root, "docs/sites.md"))
	c.Must(err)
	for i, part := range strings.Split(string(guide), "```") {
		if isCode := i%2 == 1; isCode && strings.Contains(part, text) {
			_, code, _ := strings.Cut(part, "\n")
			return strings.NewReplacer(changes...).Replace(code)
		}
	}
	c.t.Fatalf("docs/sites.md has no code block with %q", text)
	return ""
}

func (c *productCluster) freePort() string {
	_, port, err := net.SplitHostPort(e2ekit.FreeAddress(c.t))
	c.Must(err)
	return port
}

// product is the workers of one site.
type product struct {
	host  string
	page  string // path of a page that needs no login
	start func() // starts the workers, without waiting for them
	stop  func() // stops them gracefully
}

// underAgent returns a product that runs under a command line of the guide.
func (c *productCluster) underAgent(host, page, commandLine, dir string, env []string) *product {
	var agent *appserver.Process
	args := strings.Fields(strings.Replace(commandLine, "lb1,lb2,lb3", strings.Join(c.mcmp, ","), 1))
	p := &product{host: host, page: page}
	p.stop = func() {
		if !agent.HasExited() {
			c.Must(agent.Cmd.Process.Signal(syscall.SIGTERM))
			<-agent.Ended
		}
	}
	p.start = func() {
		cmd := exec.Command(e2ekit.Binary, args[1:]...)
		cmd.Dir, cmd.Env = dir, env
		agent = appserver.StartProcess(c.t, host, cmd)
		c.t.Cleanup(p.stop)
	}
	return p
}

// newKeycloak adds to the guide only what keeps Keycloak on the loopback address, with a database in a file.
func (c *productCluster) newKeycloak() *product {
	home, port := appserver.UnpackProduct(c.t, "testdata/keycloak"), c.freePort()
	c.WriteFile(filepath.Join(home, "conf/keycloak.conf"), c.fromGuide("proxy-headers", "8080", port)+"http-host=127.0.0.1\ncache=local\ndb=dev-file\n")
	env := append(os.Environ(), "JAVA_OPTS="+appserver.JVMOptions, "KC_BOOTSTRAP_ADMIN_USERNAME="+productUser, "KC_BOOTSTRAP_ADMIN_PASSWORD="+productPassword)
	return c.underAgent("sso.example", "/realms/master/.well-known/openid-configuration", c.fromGuide("kc.sh", "8080", port), home, env)
}

const giteaTestSettings = `HTTP_ADDR = 127.0.0.1
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
[log]
LEVEL = Warn
`

func (c *productCluster) newGitea() *product {
	cache, err := os.UserCacheDir()
	c.Must(err)
	programs, home, port := filepath.Join(cache, "quorate/gitea-1.25.5/bin"), c.t.TempDir(), c.freePort()
	c.Must(os.MkdirAll(filepath.Join(home, "custom/conf"), 0o700))
	c.WriteFile(filepath.Join(home, "custom/conf/app.ini"), c.fromGuide("ROOT_URL", "3000", port)+giteaTestSettings)
	env := append(os.Environ(), "PATH="+programs+":"+os.Getenv("PATH"), "GITEA_WORK_DIR="+home, "HOME="+home,
		"GITEA_I_AM_BEING_UNSAFE_RUNNING_AS_ROOT=true") // the suite runs as root
	for _, args := range [][]string{
		{"migrate"},
		{"admin", "user", "create", "--username", productUser, "--password", productPassword, "--email", "alice@git.example", "--must-change-password=false"},
	} {
		cmd := exec.Command(filepath.Join(programs, "gitea"), args...)
		cmd.Dir, cmd.Env = home, env
		if out, err := cmd.CombinedOutput(); err != nil {
			c.t.Fatalf("gitea %s: %v; `.ci/install check` installs Gitea with micromamba\n%s", args[0], err, out)
		}
	}
	return c.underAgent("git.example", "/explore/repos", c.fromGuide("gitea web", "3000", port), home, env)
}

// shopTomcats runs the Tomcats of shop.example. A worker's domain is its route without the number.
type shopTomcats struct {
	c       *productCluster
	classes string
	running map[string]*appserver.Tomcat
}

func (s *shopTomcats) start(route string) {
	s.running[route] = appserver.StartTomcatWith(s.c.t, s.classes, route, "/", s.c.mcmp, "-Dbalancer=shop", "-Ddomain="+strings.TrimRight(route, "0123456789"))
}

func (s *shopTomcats) product() *product {
	return &product{
		host: "shop.example",
		page: "/slow?ms=20",
		start: func() {
			s.start("blue1")
			s.start("blue2")
		},
		stop: func() {
			s.c.Must(s.running["blue1"].Stop())
			s.c.Must(s.running["blue2"].Stop())
		},
	}
}
