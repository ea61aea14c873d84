//go:build check || soak

package interop

import (
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

// badWorker has the version of /billing that is rolled back.
const badWorker = "green1"

// A rolled-back version stays out of service during the patch night of docs/runbooks.md and the Ansible playbook.
func TestCheckPatchNightAfterRollback(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Run("separate workers", func(t *testing.T) {
		checkPatchNight(t, map[string]string{"blue1": "/billing", "blue2": "/billing", badWorker: "/billing", "blue3": "/", "green2": "/"})
	})
	// The home page's cookie selects the whole worker, so its new sessions must avoid the bad one.
	t.Run("shared workers", func(t *testing.T) {
		checkPatchNight(t, map[string]string{"blue1": "/billing,/", "blue2": "/billing,/", badWorker: "/billing,/"})
	})
}

// checkPatchNight takes the contexts of each worker, whose domain is its name without the digit.
func checkPatchNight(t *testing.T, contexts map[string]string) {
	classes, running := appserver.BuildTomcat(t), map[string]*appserver.Tomcat{}
	k := newDeployScenario(t)
	defer k.Print()
	k.visits = []loadgen.Request{{Method: http.MethodPost, Path: "/billing/echo", Body: "one invoice", NoCookie: true}}
	k.start = func(route string) {
		running[route] = appserver.StartTomcatWith(t, classes, route, contexts[route], k.mcmp, "-Ddomain="+strings.TrimRight(route, "0123456789"))
	}
	k.stop = func(route string) error { return running[route].Stop() }
	routes := slices.Sorted(maps.Keys(contexts))
	for _, route := range routes {
		k.start(route)
		appserver.WaitUsable(k.c, route, strings.Split(contexts[route], ",")...)
	}
	k.run(0, "rollout", "start", "/billing", "--to", "green", "--manual", "--no-wait")
	k.run(0, "rollout", "promote", "/billing")
	k.run(0, "rollout", "rollback", "/billing")
	k.run(0, "rollout", "finish", "/billing")

	stopVisitors := k.startNewVisitors()
	defer stopVisitors()
	k.underLoad("patch night", func() {
		for _, route := range routes {
			k.run(0, "drain", route, "--keep", "1", "--then", "hold", "--reason", "patch night", "--idle", "3s", "--timeout", "1m")
			k.c.Must(k.stop(route))
			k.start(route)
			application, _, _ := strings.Cut(contexts[route], ",")
			output := k.run(0, "release", route, "--wait-for", application, "--timeout", "1m")
			if strings.Contains(output, "/billing gets no new sessions there") != (route == badWorker) {
				t.Errorf("the release of %s prints:\n%s", route, output)
			}
		}
	})
	k.playbookFor("/billing", badWorker, "blue1", "blue2")
}

// startNewVisitors sends browsers to the home page and then to /billing, until stop is called.
func (k *deployScenario) startNewVisitors() (stop func()) {
	avoidsBadWorker := func(r loadgen.Record) error {
		if r.Worker == badWorker {
			return errors.New("the bad version has responded")
		}
		return nil
	}
	load := loadgen.Start(k.T, loadgen.Config{Targets: k.traffic, Rate: 20, Sessions: true, Visit: func(c *loadgen.Client) {
		c.Send(loadgen.Request{Host: c.Target(), Path: "/session"})
		c.Send(loadgen.Request{Host: c.Target(), Path: "/billing/session", Check: avoidsBadWorker})
	}})
	return func() { k.Add("new visitors with the home page's cookie", "%d", len(load.Stop().Started())) }
}
