//go:build check || soak

package interop

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// badWorker has the version of /billing that is rolled back.
const badWorker = "green1"

// A rolled-back version stays out of service during the patch night of docs/runbooks.md and the Ansible playbook.
func TestCheckPatchNightAfterRollback(t *testing.T) {
	t.Run("separate workers", func(t *testing.T) {
		checkPatchNight(t, "drain", map[string]string{"blue1": "/billing", "blue2": "/billing", badWorker: "/billing", "blue3": "/", "green2": "/"})
	})
	// The home page's cookie selects the whole worker, so only a hold keeps its visitors from the bad version.
	t.Run("shared workers", func(t *testing.T) {
		checkPatchNight(t, "hold", map[string]string{"blue1": "/billing,/", "blue2": "/billing,/", badWorker: "/billing,/"})
	})
}

// checkPatchNight takes the contexts of each worker, whose domain is its name without the digit.
func checkPatchNight(t *testing.T, onFailure string, contexts map[string]string) {
	classes, running := buildTomcat(t), map[string]*tomcat{}
	k := newDeployScenario(t)
	defer k.Print()
	k.visits = []e2ekit.Visit{{Method: http.MethodPost, Path: "/billing/echo", Body: "one invoice", NoCookie: true}}
	k.start = func(route string) {
		running[route] = startTomcatWith(t, classes, route, contexts[route], k.mcmp, "-Ddomain="+strings.TrimRight(route, "0123456789"))
	}
	k.stop = func(route string) error { return running[route].Stop() }
	routes := slices.Sorted(maps.Keys(contexts))
	for _, route := range routes {
		k.start(route)
		waitUsable(k.c, route, strings.Split(contexts[route], ",")...)
	}
	k.run(0, "rollout", "start", "/billing", "--to", "green", "--manual", "--no-wait", "--on-failure", onFailure)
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
			if strings.Contains(output, "/billing stays out of service") != (route == badWorker) {
				t.Errorf("the release of %s prints:\n%s", route, output)
			}
		}
	})
	k.playbookFor("/billing", badWorker, "blue1", "blue2")
}

// startNewVisitors sends browsers to the home page and then to /billing, until stop is called or one has a problem.
func (k *deployScenario) startNewVisitors() (stop func()) {
	ctx, cancel := context.WithCancel(k.T.Context())
	var done sync.WaitGroup
	visitors := 0
	done.Go(func() {
		transport := new(http.Transport)
		defer transport.CloseIdleConnections()
		for range syncutil.Every(ctx, 50*time.Millisecond) {
			jar, _ := cookiejar.New(nil)
			browser := &http.Client{Transport: transport, Jar: jar, Timeout: e2ekit.Timeout}
			visitors++
			if err := visitBilling(browser, k.traffic[visitors%len(k.traffic)]); err != nil {
				k.T.Errorf("visitor %d: %v", visitors, err)
				return
			}
		}
	})
	return func() {
		cancel()
		done.Wait()
		k.Add("new visitors with the home page's cookie", "%d", visitors)
	}
}

func visitBilling(browser *http.Client, replica string) error {
	for _, application := range []string{"", "/billing"} {
		response, err := browser.Get("http://" + replica + application + "/session")
		if err != nil {
			return err
		}
		io.Copy(io.Discard, response.Body)
		response.Body.Close()
		worker := response.Header.Get("X-Worker")
		if response.StatusCode != http.StatusOK || (application == "/billing" && worker == badWorker) {
			return fmt.Errorf("%s/session: %s from %q", application, response.Status, worker)
		}
	}
	return nil
}
