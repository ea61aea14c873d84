//go:build check

package interop

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/standin"
	"github.com/quorate/quorate/test/testenv"
)

// Follows "Adopting sites" in docs/aliases.md: three teams in the default balancer adopt declared sites, one at a time.
func TestCheckAdoptionOfDeclaredSites(t *testing.T) {
	testenv.SkipIfShort(t)
	k := &adoption{deployScenario: newDeployScenario(t), classes: appserver.BuildTomcat(t), stops: map[string]func() error{}, wildflies: map[string]*appserver.WildFly{}}
	defer k.Print()
	shop := &team{name: "shop", hosts: []string{"shop.example"}, path: "/", context: "/app", selector: "shop.example/app", start: k.startTomcat}
	k.teams = []*team{
		shop,
		{name: "portal", hosts: []string{"portal.example"}, path: "/shop", context: "/shop", selector: "/shop", givenUp: "/, /wildfly-services", start: k.startWildFly},
		{name: "blog", hosts: []string{"blog.example"}, path: "/", context: "/app", selector: "blog.example/app", start: k.startAgent},
	}
	for _, x := range k.teams {
		for _, route := range x.workers() {
			k.stops[route] = x.start(route, "mycluster")
			appserver.WaitUsable(k.c, route, x.context)
		}
	}
	k.wantStatus("portal.example", "/", http.StatusOK) // WildFly's welcome page
	for _, x := range k.teams {
		defer k.visit(x, x.hosts[0])()
	}
	for i, x := range k.teams {
		k.move(x)
		k.declare(k.teams[:i+1], x.givenUp)
	}
	k.wantStatus("portal.example", "/", http.StatusNotFound)
	k.wantStatus("localhost", "/app/", http.StatusNotFound)

	const added = "www.shop.example"
	shop.hosts = append(shop.hosts, added)
	k.declare(k.teams, "")
	k.visit(shop, added)()
	shop.hosts = shop.hosts[:1]
	k.declare(k.teams, "")
	k.wantStatus(added, "/app/", http.StatusNotFound)
}

// A team has one application on two workers. Its name becomes that of its balancer.
type team struct {
	name     string
	hosts    []string
	path     string // of the site
	context  string
	selector string // names the application before the site is declared
	givenUp  string // the contexts of its workers that are outside the site
	start    func(route, balancer string) (stop func() error)
}

func (x *team) workers() []string { return []string{x.name + "1", x.name + "2"} }

// adoption holds the state that the steps of TestCheckAdoptionOfDeclaredSites share.
type adoption struct {
	*deployScenario
	classes   string
	teams     []*team
	stops     map[string]func() error // by route
	wildflies map[string]*appserver.WildFly
}

func (k *adoption) startTomcat(route, balancer string) (stop func() error) {
	return appserver.StartTomcatWith(k.T, k.classes, route, "/app", k.mcmp, "-Daliases=shop.example", "-Dbalancer="+balancer).Stop
}

func (k *adoption) startWildFly(route, balancer string) (stop func() error) {
	last := k.wildflies[route]
	if last == nil {
		last = &appserver.WildFly{Home: appserver.UnpackWildFly(k.T)}
		appserver.BuildWar(k.T, last.Home, "shop", k.T.TempDir(), appserver.ShopSource)
	}
	k.wildflies[route] = appserver.StartWildFly(k.T, last.Home, route, "ajp", k.mcmp, last.Ports, "-DstatusInterval=1", "-Dbalancer="+balancer)
	return k.wildflies[route].Stop
}

func (k *adoption) startAgent(route, balancer string) (stop func() error) {
	server := appserver.StartTomcatWith(k.T, k.classes, route, "/app", nil)
	cmd := exec.Command(e2ekit.Binary, "agent", "--mcmp", strings.Join(k.mcmp, ","), "--name", route, "--port", server.Port,
		"--context", "/app", "--alias", "blog.example", "--balancer", balancer)
	agent, err := localcluster.Start(cmd, filepath.Join(k.T.TempDir(), "log"))
	k.c.Must(err)
	k.T.Cleanup(func() { agent.Kill() })
	return func() error {
		defer server.Kill()
		return agent.Stop(e2ekit.Timeout)
	}
}

// visit starts clients of a team's application. None of them may fail, lose a session or reach another team.
func (k *adoption) visit(x *team, host string) (end func()) {
	visits := slices.Clone(appserver.ShopRequests)
	for i := range visits {
		visits[i].Host, visits[i].Path = host, x.context+strings.TrimPrefix(visits[i].Path, "/shop")
	}
	users := e2ekit.StartBrowsers(k.T, k.traffic, 6, 50, visits)
	users.WaitRequests(50)
	return func() {
		users.WaitRequests(100)
		total := users.Stop()
		k.AddRequests(host, total)
		if len(total.Lost()) > 0 {
			k.T.Errorf("%s: %d sessions were lost", host, len(total.Lost()))
		}
		for route := range k.stops {
			if n := len(users.Records().ServedBy(route)); (n > 0) != slices.Contains(x.workers(), route) {
				k.T.Errorf("%s: %s served %d requests", host, route, n)
			}
		}
	}
}

// move rolls the workers of a team into its own balancer.
func (k *adoption) move(x *team) {
	args := []string{"workers", "roll", "--context", x.selector, "--to-balancer", x.name, "--idle", "3s", "--settle", "2s"}
	began, output := time.Now(), ""
	roll := func(command []string) {
		k.run(0, slices.Concat(args, []string{"--dry-run", "--"}, command)...)
		output = k.run(0, slices.Concat(args, []string{"--"}, command)...)
	}
	k.c.Must(standin.Deploy(roll, func(route string) error {
		err := k.stops[route]()
		k.checkApplications("while " + route + " restarts")
		k.stops[route] = x.start(route, x.name)
		return err
	}))
	_, judgement, isJudged := strings.Cut(output, "New version: ")
	if !isJudged {
		k.T.Fatalf("the workers of %s were not judged:\n%s", x.name, output)
	}
	k.Add("move to "+x.name, "%s; judged by %s", textfmt.Seconds(time.Since(began)), strings.TrimSpace(judgement))
}

// declare applies the sites of the teams. That requires --force if it gives up contexts.
func (k *adoption) declare(teams []*team, givenUp string) {
	text := "shared:\n  sites:\n"
	for _, x := range teams {
		text += fmt.Sprintf("    - {hosts: [%s], path: %s, balancer: %s}\n", strings.Join(x.hosts, ", "), x.path, x.name)
	}
	file := filepath.Join(k.T.TempDir(), "sites.yaml")
	k.c.WriteFile(file, text)
	args := []string{"config", "apply", file}
	if givenUp != "" {
		refusal := k.run(1, args...)
		if !strings.Contains(refusal, "no longer reach "+givenUp) {
			k.T.Errorf("the refusal does not name %s:\n%s", givenUp, refusal)
		}
		args = append(args, "--force")
	}
	k.T.Log(k.run(0, args...))
	k.checkApplications("after the declaration")
}

// checkApplications requires that the status has no problem with an application or a host name.
func (k *adoption) checkApplications(when string) {
	for _, p := range k.c.Status(0).Problems {
		if p.Context != "" || p.Host != "" {
			k.T.Errorf("%s: %s: %s", when, p.Code, p.Detail)
		}
	}
}

func (k *adoption) wantStatus(host, path string, want int) {
	client := e2ekit.NewBrowser()
	defer client.Close()
	got := client.SendTo(k.traffic[0], loadgen.Request{Method: http.MethodGet, Host: host, Path: path})
	if got.Status != want {
		k.T.Errorf("%s%s: status %d, %v; want %d", host, path, got.Status, got.Err, want)
	}
}
