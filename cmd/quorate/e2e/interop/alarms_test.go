//go:build check

package interop

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

const (
	// maxAlarmDelay is the time in which status, the console and the metric must name a broken application.
	maxAlarmDelay = time.Minute
	// maxAlarmAftermath is the minute for which failures count, plus time for the last requests to end.
	maxAlarmAftermath = 75 * time.Second

	// A patient client waits for longer than the response timeout.
	patient   = 2 * time.Minute
	impatient = 5 * time.Second
)

// alarmLimits are the times in which the alarms must begin and end.
type alarmLimits struct{ delay, aftermath time.Duration }

var (
	// promptAlarms needs an idle host.
	promptAlarms = alarmLimits{maxAlarmDelay, maxAlarmAftermath}
	// eventualAlarms only ends the wait for an alarm that never begins or never ends.
	eventualAlarms = alarmLimits{3 * maxAlarmDelay, 3 * maxAlarmAftermath}
)

func TestCheckAlarmsWithTomcat(t *testing.T) { testTomcatAlarms(t, eventualAlarms) }

func TestCheckAlarmsWithWildFly(t *testing.T) { testWildFlyAlarms(t, eventualAlarms) }

func TestCheckLatencyOfAlarmsWithTomcat(t *testing.T) { testTomcatAlarms(t, promptAlarms) }

func TestCheckLatencyOfAlarmsWithWildFly(t *testing.T) { testWildFlyAlarms(t, promptAlarms) }

func testTomcatAlarms(t *testing.T, limits alarmLimits) {
	t.Parallel() // mostly idle
	classes := appserver.BuildTomcat(t)
	for name, protocol := range map[string]string{"http": "HTTP/1.1", "ajp": "AJP/1.3"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var w *appserver.Tomcat
			checkAlarms(t, limits, fragileServer{
				start: func(mcmp []string, option string) {
					w = appserver.StartTomcat(t, classes, "w1", mcmp, option, "-Dprotocol="+protocol)
				},
				stop:         func() error { return w.Stop() },
				failRedeploy: func() { w.Do("fail-reload /shop") },
				redeploy: func() {
					w.Do("undeploy /shop")
					w.Do("deploy /shop")
				},
			})
		})
	}
}

func testWildFlyAlarms(t *testing.T, limits alarmLimits) {
	testenv.SkipIfShort(t)
	t.Parallel() // mostly idle
	home, good, bad := appserver.UnpackWildFly(t), t.TempDir(), t.TempDir()
	appserver.BuildWar(t, home, "shop", good, appserver.ShopSource)
	appserver.WriteWar(t, filepath.Join(home, "standalone/deployments/api.war"), good)
	const descriptor = "<web-app><listener><listener-class>Missing</listener-class></listener></web-app>"
	if err := os.CopyFS(bad, fstest.MapFS{"WEB-INF/web.xml": {Data: []byte(descriptor)}}); err != nil {
		t.Fatal(err)
	}
	var w *appserver.WildFly
	checkAlarms(t, limits, fragileServer{
		start: func(mcmp []string, option string) {
			w = appserver.StartWildFly(t, home, "w1", "ajp", mcmp, nil, option)
		},
		stop:         func() error { return w.Stop() },
		failRedeploy: func() { appserver.WriteWar(t, w.Shop, bad) },
		redeploy: func() {
			w.WaitMarker(".failed") // the scanner ignores an archive that is older than this marker
			appserver.WriteWar(t, w.Shop, good)
			w.WriteMarker(".dodeploy")
		},
	})
}

// A fragileServer is the worker w1, which has the page "fragile" in /shop and /api.
type fragileServer struct {
	start                  func(mcmp []string, option string)
	stop                   func() error
	failRedeploy, redeploy func() // of /shop
}

// checkAlarms breaks and repairs the applications of a server, while each gets five requests per second.
// Hung pages have a step of their own, because they occupy the threads of the whole server.
func checkAlarms(t *testing.T, limits alarmLimits, server fragileServer) {
	report := e2ekit.Report{T: t}
	defer report.Print()
	c, faults := e2ekit.StartCluster(t), t.TempDir()
	_, mcmp := c.Addresses()
	start := func() { server.start(mcmp, "-Dfaults="+faults) }
	start()
	appserver.WaitUsable(c, "w1", "/shop", "/api")

	type harm struct {
		name, app     string
		patience      time.Duration
		cause, repair func()
	}
	pageHarm := func(name, app, suffix string, patience time.Duration) harm {
		marker := faults + app + suffix
		return harm{name, app, patience, func() { c.WriteFile(marker, "") }, func() { c.Must(os.Remove(marker)) }}
	}
	steps := [][]harm{
		{pageHarm("exception after the first flush", "/api", ".throws", patient), {"failed redeployment", "/shop", patient, server.failRedeploy, server.redeploy}},
		{pageHarm("hung pages, patient clients", "/api", ".hangs", patient), pageHarm("hung pages, impatient clients", "/shop", ".hangs", impatient)},
		{{"all workers stopped", "/shop", patient, func() { c.Must(server.stop()) }, start}},
	}
	if limits == promptAlarms {
		steps = testenv.IfShort(steps[:1], steps) // each step takes minutes, in which no other suite runs
	}
	for _, step := range steps {
		var apps []string
		clients := map[string]*loadgen.Load{}
		for _, h := range step {
			apps = append(apps, h.app)
			clients[h.app] = loadgen.Start(t, visitorLoad(c, h.app+"/fragile", 200*time.Millisecond, h.patience))
		}
		for _, v := range clients {
			v.WaitRequests(100) // earlier successes delay an alarm
			v.ExpectFailures()
		}
		awaitAlarms(c, apps, false, time.Now(), e2ekit.Timeout)

		broken := time.Now()
		for _, h := range step {
			h.cause()
		}
		raised := awaitAlarms(c, apps, true, broken, limits.delay)
		for _, h := range step {
			h.repair()
		}
		appserver.WaitUsable(c, "w1", "/shop", "/api")
		ended := awaitAlarms(c, apps, false, time.Now(), limits.aftermath)
		if code, out, _ := c.RunCLI(0, "status"); code != 0 {
			t.Errorf("status exits with %d after the repair:\n%s", code, out)
		}
		for _, h := range step {
			clients[h.app].WaitMore(5, "successes", loadgen.Record.IsServed)
			report.Add(h.name, "named after %s, until %s after the repair; clients got %v", raised[h.app], ended[h.app], countResults(clients[h.app].Abandon()))
		}
	}
}

var badVerdict = regexp.MustCompile(`(?s)<div id="verdict" class="bad">.*?</div>`)

// readAlarms returns the alarms of status, the console and the metric. A text is empty if there is none.
func readAlarms(c *e2ekit.Cluster) map[string]string {
	c.T.Helper()
	get := func(replica int, path string) string {
		response, err := adminClient.Get("http://" + c.Replicas[replica].Admin + path)
		c.Must(err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != http.StatusOK {
			c.T.Fatalf("GET %s: %s, %v", path, response.Status, err)
		}
		return string(body)
	}
	alarms := map[string]string{"status": "", "console": badVerdict.FindString(get(1, "/")), "metric": ""}
	switch code, out, errs := c.RunCLI(0, "status"); code {
	case 0:
	case 3:
		alarms["status"] = out
	default:
		c.T.Fatalf("status exits with %d:\n%s%s", code, out, errs)
	}
	for line := range strings.Lines(get(2, "/metrics")) {
		if strings.HasPrefix(line, "quorate_application_problems{") && !strings.HasSuffix(line, " 0\n") {
			alarms["metric"] += line
		}
	}
	return alarms
}

// awaitAlarms waits until all alarms name each application, or none does. It returns how long that took.
func awaitAlarms(c *e2ekit.Cluster, apps []string, wanted bool, since time.Time, limit time.Duration) map[string]string {
	c.T.Helper()
	took := map[string]string{}
	for len(took) < len(apps) {
		time.Sleep(time.Second)
		alarms := readAlarms(c)
		if time.Since(since) > limit {
			c.T.Fatalf("want alarms for %v to be %t within %s, which holds only for %v:\n%v", apps, wanted, limit, took, alarms)
		}
		for _, app := range apps {
			isWrong := func(text string) bool { return strings.Contains(text, app) != wanted }
			if slices.ContainsFunc(slices.Collect(maps.Values(alarms)), isWrong) {
				delete(took, app)
			} else if took[app] == "" {
				took[app] = textfmt.Seconds(time.Since(since))
			}
		}
	}
	return took
}

var adminClient = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patient}

// visitorLoad requests one page through each replica in turn, without waiting for earlier requests.
func visitorLoad(c *e2ekit.Cluster, path string, interval, patience time.Duration) loadgen.Config {
	traffic, _ := c.Addresses()
	return loadgen.Config{Targets: traffic, Rate: 1 / interval.Seconds(), Fresh: true, Timeout: patience, Visit: func(v *loadgen.Client) {
		v.Send(loadgen.Request{Host: v.Target(), Path: path})
	}}
}

// countResults counts the requests by the status of a whole response, "gave up" or "broken".
func countResults(requests loadgen.Records) map[string]int {
	counts := map[string]int{}
	for _, r := range requests {
		switch {
		case r.Stage == loadgen.Complete:
			counts[fmt.Sprint(r.Status)]++
		case r.IsTimeout():
			counts["gave up"]++
		default:
			counts["broken"]++
		}
	}
	return counts
}
