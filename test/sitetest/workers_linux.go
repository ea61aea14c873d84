//go:build check

package sitetest

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/javatest"
	"github.com/quorate/quorate/test/sitenet"
)

// Maven needs the host's network, so the servers are built before RunInNamespaces, and passed in these
// environment variables.
const (
	TomcatVariable  = "QUORATE_SITES_TOMCAT"  // the class path
	WildFlyVariable = "QUORATE_SITES_WILDFLY" // the home directory, with shop.war
)

// The default status intervals.
const (
	JavaStatusInterval  = 10 * time.Second
	AgentStatusInterval = 5 * time.Second
)

// SilentReplicaDelay is how long the mod_cluster client waits for each silent replica in every status
// interval, before it reports its load factor to any replica.
const SilentReplicaDelay = 40 * time.Second

// wildflyContexts are the contexts that WildFly registers without a deployment.
var wildflyContexts = []string{"/", "/wildfly-services"}

// A Worker is a worker on a host of its own.
type Worker struct {
	Route    string
	Host     *sitenet.Host
	Contexts []string // what it has deployed
	Deployer deployer // nil for an agent
}

// A deployer changes the applications of a server. Its methods wait until the change is complete.
type deployer interface {
	Deploy(path string)
	Undeploy(path string)
	Reload(path string)
}

// ReplaceApp undeploys one application and deploys another.
func (w *Worker) ReplaceApp(old, next string) {
	w.Deployer.Undeploy(old)
	w.Deployer.Deploy(next)
	w.Contexts[slices.Index(w.Contexts, old)] = next
}

// MCMPAddresses returns the proxy list for the replicas.
func MCMPAddresses(replicas []*localcluster.Replica) (addresses []string) {
	for _, r := range replicas {
		addresses = append(addresses, r.MCMP)
	}
	return addresses
}

// AddTomcat starts a Tomcat that lists the given replicas, and returns when it listens.
func (c *Cluster) AddTomcat(s sitenet.Site, route string, replicas []*localcluster.Replica, contexts ...string) *Worker {
	c.T.Helper()
	h := c.Network.AddHost(s)
	var p *javatest.Program
	h.Run(func() {
		p = javatest.Start(c.T, os.Getenv(TomcatVariable), []string{"-Daddress=" + h.Address, "-Dport=8080"}, "quorate.Worker", route,
			strconv.FormatInt(JavaStatusInterval.Milliseconds(), 10), strings.Join(MCMPAddresses(replicas), ","), strings.Join(contexts, ","))
	})
	c.T.Cleanup(p.Kill) // a graceful stop would wait for silent replicas
	p.Expect("listening")
	return &Worker{route, h, slices.Clone(contexts), tomcatDeployer{p}}
}

type tomcatDeployer struct{ *javatest.Program }

func (d tomcatDeployer) Deploy(path string) { d.Do("deploy " + path) }

func (d tomcatDeployer) Undeploy(path string) { d.Do("undeploy " + path) }

func (d tomcatDeployer) Reload(path string) { d.Do("reload " + path) }

// AddWildFly starts a WildFly that lists the given replicas. The contexts must include /shop.
func (c *Cluster) AddWildFly(s sitenet.Site, route string, replicas []*localcluster.Replica, contexts ...string) *Worker {
	c.T.Helper()
	home := appserver.CloneWildFly(c.T, os.Getenv(WildFlyVariable))
	// At the default interval of the deployment scanner, a redeployment would outlast a short cut.
	file := filepath.Join(home, "standalone", "configuration", "standalone-ha.xml")
	text, err := os.ReadFile(file)
	c.Must(err)
	c.WriteFile(file, appserver.ReplaceOnce(c.T, string(text), [2]string{`scan-interval="5000"`, `scan-interval="500"`}))
	h := c.Network.AddHost(s)
	var d wildflyDeployer
	h.Run(func() {
		d.server = appserver.StartWildFly(c.T, home, route, "ajp", MCMPAddresses(replicas), appserver.WildFlyPorts{}, "-Djboss.bind.address="+h.Address)
	})
	// An application that is deployed while WildFly completes its start can stay registered as stopped.
	started := &Worker{Route: route, Contexts: []string{"/shop"}}
	e2ekit.WaitFor(c.T, e2ekit.Timeout, route+" to serve /shop", func() error { return CheckServed(replicas, started) })
	for _, path := range Subtract(contexts, []string{"/shop"}) {
		d.Deploy(path)
	}
	return &Worker{route, h, slices.Concat(contexts, wildflyContexts), d}
}

// A wildflyDeployer deploys copies of shop.war.
type wildflyDeployer struct{ server *appserver.WildFly }

// forApp returns a view of the server whose marker files are those of the application at path.
func (d wildflyDeployer) forApp(path string) *appserver.WildFly {
	w := *d.server
	w.Shop = filepath.Join(filepath.Dir(w.Shop), path+".war")
	return &w
}

func (d wildflyDeployer) Deploy(path string) {
	w := d.forApp(path)
	if err := os.Link(d.server.Shop, w.Shop); err != nil {
		w.T.Fatal(err)
	}
	w.WaitMarker(".deployed") // the scanner deploys a new archive by itself
}

func (d wildflyDeployer) Undeploy(path string) { d.forApp(path).Undeploy() }

func (d wildflyDeployer) Reload(path string) {
	w := d.forApp(path)
	w.Undeploy()
	w.Deploy()
}

// AddAgent starts an agent that lists the given replicas. Its application supports one session.
func (c *Cluster) AddAgent(s sitenet.Site, route string, replicas []*localcluster.Replica, contexts ...string) *Worker {
	c.T.Helper()
	var visits atomic.Int64
	app := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Worker", route)
		if strings.HasSuffix(r.URL.Path, "/session") {
			fmt.Fprintf(w, "session only.%s count %d\n", route, visits.Add(1))
		}
	})}
	h := c.Network.AddHost(s)
	h.Run(func() {
		listener, err := net.Listen("tcp", ":8080")
		c.Must(err)
		go app.Serve(listener)
		c.T.Cleanup(func() { app.Close() })
		agent, err := localcluster.Start(exec.Command(e2ekit.Binary, "agent", "--mcmp", strings.Join(MCMPAddresses(replicas), ","),
			"--name", route, "--port", "8080", "--context", strings.Join(contexts, ",")), filepath.Join(c.Dir, route+".log"))
		c.Must(err)
		c.T.Cleanup(func() {
			if c.T.Failed() {
				c.T.Logf("%s:\n%s", route, agent.Said(15))
			}
			c.Must(agent.Kill())
		})
	})
	return &Worker{Route: route, Host: h, Contexts: contexts}
}
