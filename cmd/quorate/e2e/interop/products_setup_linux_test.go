//go:build check

package interop

import (
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testcert"
)

// The user that both Keycloak and Gitea are set up with.
const (
	productUser     = "alice"
	productPassword = "correct-horse-battery"
)

// productCluster is a trio with the listeners and the shared settings of some recipes in docs/recipes.md.
type productCluster struct {
	*e2ekit.Cluster
	t           *testing.T
	certificate testcert.Certificate
	secure, ssh []string // the addresses that stand for the ports 443 and 2222 of each replica
	sshPort     string   // of Gitea
	mcmp        []string
}

// recipeLists holds the lists of a configuration, by section and key.
type recipeLists map[string]map[string][]map[string]any

// startProductCluster joins the lists of the recipes with the given headings, and those of another configuration.
func startProductCluster(t *testing.T, other string, headings ...string) *productCluster {
	c := &productCluster{Cluster: e2ekit.NewCluster(t, localcluster.Config{}), t: t, certificate: testcert.New("sso.example", "git.example", "shop.example")}
	c.sshPort = c.freePort()
	certFile, keyFile, err := c.certificate.Write(t.TempDir(), "sites")
	c.Must(err)
	texts := []string{other}
	for _, heading := range headings {
		texts = append(texts, recipeBlock(t, heading, "yaml", "/etc/ssl/shop.pem", certFile, "/etc/ssl/shop-key.pem", keyFile, "10.0.0.12:2222", "127.0.0.1:"+c.sshPort))
	}
	listeners := map[string]map[string]any{} // by address
	shared := map[string][]map[string]any{}
	for _, text := range texts {
		var lists recipeLists
		c.Must(yaml.Unmarshal([]byte(text), &lists))
		for _, l := range lists["traffic"]["listeners"] {
			listeners[l["address"].(string)] = l
		}
		for key, items := range lists["shared"] {
			shared[key] = append(shared[key], items...)
		}
	}
	for _, r := range c.Replicas {
		addresses := c.addListeners(r, listeners)
		c.secure = append(c.secure, addresses[":443"])
		c.ssh = append(c.ssh, addresses[":2222"])
	}
	c.StartAll()
	_, c.mcmp = c.Addresses()
	text, err := yaml.Marshal(map[string]any{"shared": shared})
	c.Must(err)
	file := filepath.Join(t.TempDir(), "shared.yaml")
	c.WriteFile(file, string(text))
	c.run("config", "apply", file)
	return c
}

// addListeners gives a replica further listeners on free ports, and returns their addresses by those in the recipes.
func (c *productCluster) addListeners(r *localcluster.Replica, listeners map[string]map[string]any) map[string]string {
	addresses := map[string]string{}
	var args []string
	for address, listener := range listeners {
		addresses[address] = e2ekit.FreeAddress(c.t)
		local := maps.Clone(listener)
		local["address"] = addresses[address]
		args = append(args, setFlags(fmt.Sprintf("traffic.listeners[%d]", len(addresses)), local)...)
	}
	r.Command = func(cmd *exec.Cmd) { cmd.Args = append(cmd.Args, args...) }
	return addresses
}

// setFlags returns the flags that give a key a value, which can be a section.
func setFlags(key string, value any) (args []string) {
	section, isSection := value.(map[string]any)
	if !isSection {
		return []string{"--set", fmt.Sprint(key, "=", value)}
	}
	for name, inner := range section {
		args = append(args, setFlags(key+"."+name, inner)...)
	}
	return args
}

// run runs a command that must succeed.
func (c *productCluster) run(args ...string) {
	c.t.Helper()
	if code, out, errs := c.RunCLI(0, args...); code != 0 {
		c.t.Errorf("quorate %s: exit %d\n%s%s", strings.Join(args, " "), code, out, errs)
	}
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

// underAgent returns a product that runs under a command line of a recipe.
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

// newKeycloak adds to the recipe only what keeps Keycloak on the loopback address, with a database in a file.
func (c *productCluster) newKeycloak() *product {
	home, port := appserver.UnpackProduct(c.t, "testdata/keycloak"), c.freePort()
	c.WriteFile(filepath.Join(home, "conf/keycloak.conf"), recipeBlock(c.t, keycloakRecipe, "properties", "8080", port)+"http-host=127.0.0.1\ncache=local\ndb=dev-file\n")
	env := append(os.Environ(), "JAVA_OPTS="+appserver.JVMOptions, "KC_BOOTSTRAP_ADMIN_USERNAME="+productUser, "KC_BOOTSTRAP_ADMIN_PASSWORD="+productPassword)
	return c.underAgent("sso.example", "/realms/master/.well-known/openid-configuration", recipeBlock(c.t, keycloakRecipe, "sh", "8080", port), home, env)
}

const giteaTestSettings = `HTTP_ADDR = 127.0.0.1
SSH_LISTEN_HOST = 127.0.0.1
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
	c.WriteFile(filepath.Join(home, "custom/conf/app.ini"), recipeBlock(c.t, giteaRecipe, "ini", "3000", port, "SSH_LISTEN_PORT = 2222", "SSH_LISTEN_PORT = "+c.sshPort)+giteaTestSettings)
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
	return c.underAgent("git.example", "/explore/repos", recipeBlock(c.t, giteaRecipe, "sh", "3000", port), home, env)
}

const shopSettings = `shared:
  sites: [{hosts: [shop.example], balancer: shop}]
  applications: [{context: /, hosts: [shop.example], min_workers: 1, concurrency: {per_worker: 20, queue: 50}}]
`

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
