//go:build check

package interop

import (
	"io"
	"net/http"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

// Each kind of harmless traffic has an application of its own, so that other requests do not dilute it.
func TestCheckAlarmsIgnoreHealthyApplications(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel() // mostly idle
	const often = 200 * time.Millisecond
	traffic := []struct {
		name, path         string
		interval, patience time.Duration
		want               string
	}{
		{"abandoned long polls", "/chat/slow?for=30s", often, impatient, "gave up"},
		{"pages beside the long polls", "/chat/plain", time.Second, patient, "200"},
		{"canceled downloads", "/files/download", often, impatient, "gave up"},
		{"silent event streams", "/feed/events", often, 45 * time.Second, "gave up"},
		{"a scanner in an application", "/site/wp-login.php?do=status&code=404", often, patient, "404"},
		{"a scanner elsewhere", "/wp-login.php", often, patient, "404"},
		{"401 challenges", "/private/?do=status&code=401", often, patient, "401"},
		{"a rate-limited client", "/limited/plain", often, patient, "429"},
		{"two errors in a quiet minute", "/quiet/?do=status&code=500", 35 * time.Second, patient, "500"},
		{"planned maintenance", "/closed/plain", often, patient, "503"},
		{"stray requests for a retired application", "/retired/plain", 35 * time.Second, patient, "404"},
	}
	apps := []string{"/chat", "/files", "/feed", "/site", "/private", "/limited", "/quiet", "/closed"}

	c := e2ekit.StartCluster(t)
	addresses, mcmp := c.Addresses()
	for _, name := range []string{"w1", "w2", "w3"} {
		e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: name, Contexts: apps, Balancers: mcmp, Intercept: serveEndlessPage}).Register()
		appserver.WaitUsable(c, name, apps...)
	}
	retired := c.StartWorker("old", "/retired")
	for _, address := range addresses {
		got := loadgen.NewClient(loadgen.Config{Fresh: true}).SendTo(address, loadgen.Request{Host: address, Path: "/retired/plain"})
		if !got.IsServed() {
			t.Fatalf("before the retirement: %s", got)
		}
	}
	c.Must(retired.Leave(t.Context()))
	settings := "shared:\n  rules: [{path_prefix: /limited, rate_limit: {requests: 1, per: 1m}}]\n  applications:\n"
	for _, app := range apps {
		settings += "    - {context: " + app + ", outlier_detection: true}\n"
	}
	c.WriteFile(c.Dir+"/shared.yaml", settings)
	for _, command := range [][]string{{"config", "apply", c.Dir + "/shared.yaml"}, {"hold", "--context", "/closed"}} {
		if code, out, errs := c.RunCLI(0, command...); code != 0 {
			t.Fatal(out, errs)
		}
	}

	var clients []*loadgen.Load
	for _, x := range traffic {
		cfg := visitorLoad(c, x.path, x.interval, x.patience)
		cfg.MayFail = x.want != "200"
		clients = append(clients, loadgen.Start(t, cfg))
	}
	report := e2ekit.Report{T: t}
	defer report.Print()
	polls := 0
	for began := time.Now(); time.Since(began) < 100*time.Second && !t.Failed(); polls++ {
		time.Sleep(time.Second)
		for source, text := range readAlarms(c) {
			if text != "" {
				t.Errorf("%s has an alarm:\n%s", source, text)
			}
		}
		for i, r := range c.Replicas {
			if c.Metric(i, "quorate_worker_context_unhealthy") > 0 {
				t.Errorf("%s has an outlier or has ejected a worker: %s", r.Name, localcluster.Problems(c.Status(i).Problems))
			}
		}
	}
	report.Add("status, console and metrics", "read %d times", polls)
	for i, x := range traffic {
		got := countResults(clients[i].Abandon())
		report.Add(x.name, "%v", got)
		if got[x.want] < 2 {
			t.Errorf("%s: got %v, want %q at least twice", x.name, got, x.want)
		}
	}
}

// serveEndlessPage serves a download that keeps progressing, and a stream with a single event.
func serveEndlessPage(w http.ResponseWriter, r *http.Request) bool {
	switch path.Base(r.URL.Path) {
	case "download":
		w.Header().Set("Content-Length", "1000000000")
		for range syncutil.Every(r.Context(), 250*time.Millisecond) {
			io.WriteString(w, strings.Repeat("x", 16<<10))
		}
	case "events":
		w.Header().Set("Content-Type", "text/event-stream")
		io.WriteString(w, "data: welcome\n\n")
		http.NewResponseController(w).Flush()
		<-r.Context().Done()
	default:
		return false
	}
	return true
}
