//go:build check

package growth

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/test/e2ekit"
)

// A size describes a cluster. Each team has a balancer with two workers, and each site has a rule.
type size struct {
	name         string
	teams        int
	sitesPerTeam int
	days         int // of history

	// isMultiTenant gives the sites of a team the same ten applications. Otherwise each site is an application.
	isMultiTenant bool
}

const workersPerTeam = 2

func hostOf(team, site int) string     { return fmt.Sprintf("site%d.team%d.example", site, team) }
func balancerOf(team int) string       { return fmt.Sprint("team", team) }
func workerOf(team, number int) string { return fmt.Sprintf("team%d-%d", team, number) }

// A cluster is a replica with the workers, settings and history of a size.
type cluster struct {
	*e2ekit.Cluster
	size
	start    time.Time // of the history
	savedFor operation // see returnToStateBefore
}

// newCluster returns a cluster whose replica is stopped. It runs only for a measurement, so that it disturbs no other.
func newCluster(t *testing.T, s size) *cluster {
	settings := []string{"mcmp.rate.per_source=0", "archive.max_age=2400h", "archive.max_bytes=16GiB"}
	c := &cluster{Cluster: e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: settings}), size: s}
	c.start = time.Now().Add(-time.Duration(s.days) * 24 * time.Hour).Truncate(time.Hour)
	c.StartAll()
	c.writeSettings("settings", "")
	c.writeSettings("changed", "new.example")
	c.registerWorkers()
	e2ekit.Run(t, "config", "apply", filepath.Join(c.Dir, "settings"), "--force", "--addr", c.Replicas[0].Admin)
	id := c.Status(0).Replicas[0].ID
	c.StopReplica(0)
	if s.days > 0 {
		c.writeObservations(c.writeEntries(id))
		c.StartAll() // so that the history has a start and a shutdown
		c.StopReplica(0)
	}
	return c
}

// returnToStateBefore makes a change repeatable. The first call saves the state, and later ones restore it.
func (c *cluster) returnToStateBefore(change operation) {
	for _, name := range []string{"raft", "archive"} {
		from := filepath.Join(c.Replicas[0].Dir, name)
		to := filepath.Join(c.Dir, "saved-"+name)
		if c.savedFor == change {
			from, to = to, from
		}
		c.Must(os.RemoveAll(to))
		c.Must(exec.Command("cp", "-a", from, to).Run())
	}
	c.savedFor = change
}

// writeSettings writes a directory of shared settings. The first site gets the further host, if there is one.
func (c *cluster) writeSettings(name, furtherHost string) {
	dir := filepath.Join(c.Dir, name)
	c.Must(os.MkdirAll(filepath.Join(dir, "teams"), 0o700))
	var sites strings.Builder
	for team := range c.teams {
		var rules strings.Builder
		for site := range c.sitesPerTeam {
			host := hostOf(team, site)
			fmt.Fprintf(&sites, "  - {balancer: %s, hosts: [%s, www.%[2]s, %s]}\n", balancerOf(team), host, furtherHost)
			fmt.Fprintf(&rules, "- {hosts: [%s], path: /sale, action: redirect, to: /offers}\n", host)
			furtherHost = ""
		}
		c.WriteFile(filepath.Join(dir, "teams", balancerOf(team)+".yaml"), "rules:\n"+rules.String())
	}
	c.WriteFile(filepath.Join(dir, "shared.yaml"), "shared:\n  sites:\n"+sites.String())
}

func (c *cluster) registerWorkers() {
	send := func(message, body string) { e2ekit.MustSendMCMP(c.T, c.Replicas[0].MCMP, message, "/", body) }
	for i, port := range e2ekit.StartStubWorkers(c.T, c.teams*workersPerTeam) {
		team := i / workersPerTeam
		name := workerOf(team, i%workersPerTeam)
		send("CONFIG", fmt.Sprintf("JVMRoute=%s&Balancer=%s&Host=127.0.0.1&Port=%d&Type=http", name, balancerOf(team), port))
		if c.isMultiTenant {
			for path := range strings.FieldsSeq("/ /a /b /c /d /e /f /g /h /i") {
				send("ENABLE-APP", e2ekit.AppBody(name, path))
			}
		} else {
			for site := range c.sitesPerTeam {
				send("ENABLE-APP", fmt.Sprintf("JVMRoute=%s&Context=/&Alias=%s,www.%[2]s", name, hostOf(team, site)))
			}
		}
		send("STATUS", e2ekit.StatusBody(name, 100))
	}
}

// startWithRequest starts the replica, sends it one request, and returns the ID of that.
func (c *cluster) startWithRequest() (requestID string) {
	c.StartReplica(0)
	r := c.Replicas[0]
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "the replica to lead", func() error {
		_, err := r.Do(c.T.Context(), api.CheckJoined.Request(endpoint.None{}))
		return err
	})
	request, err := http.NewRequest(http.MethodGet, "http://"+r.Traffic+"/", nil)
	c.Must(err)
	request.Host = hostOf(0, 0)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	c.Must(err)
	response.Body.Close()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "the request to be logged", func() error {
		found, _, err := api.SearchRequests.Call(c.T.Context(), r, api.RequestSearch{})
		if err != nil || len(found.Requests) == 0 {
			return fmt.Errorf("it is missing: %v", err)
		}
		requestID = found.Requests[0].ID
		return nil
	})
	return requestID
}
