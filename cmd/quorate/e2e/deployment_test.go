//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/standin"
)

func TestRollStopsAtAFailureAndResumes(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	workers := map[string]*localcluster.Worker{}
	for _, name := range []string{"app1", "app2", "app3", "app4"} {
		workers[name], _ = c.StartInDomain(name)
	}
	traffic, _ := c.Addresses()
	users := loadgen.Start(t, loadgen.Config{Targets: traffic, Clients: 20, Rate: 50, Visit: loadgen.Get("/shop/")})
	// meanwhile is the worker on which the deployment fails, or a command that another operator runs during it.
	roll := func(flags, meanwhile string, wantCode int, wantOrder, wantText string) {
		t.Helper()
		var order []string
		var code int
		var out, errs string
		c.Must(standin.Deploy(func(command []string) {
			code, out, errs = c.RunCLI(1, append(strings.Fields("workers roll --context /shop --idle 500ms --settle 0s "+flags+" --"), command...)...)
		}, func(name string) error {
			if order = append(order, name); strings.Contains(meanwhile, " ") {
				c.WantOutput(meanwhile, 0)
			}
			c.Must(workers[name].Leave(t.Context()))
			if workers[name].Kill(); name == meanwhile {
				return errors.New("no such version")
			}
			workers[name], _ = c.StartInDomain(name)
			return nil
		}))
		if got := strings.Join(order, " "); code != wantCode || got != wantOrder || !strings.Contains(out+errs, wantText) {
			t.Fatalf("roll %s: exit code %d after %q, want %d after %q and %q:\n%s%s", flags, code, got, wantCode, wantOrder, wantText, out, errs)
		}
	}
	roll("--dry-run", "", 0, "", "app1, app2, app3, app4")
	roll("--keep 4 --dry-run", "", 1, "", "must keep 4")
	roll("--keep 4", "", 1, "", "must keep 4")
	roll("", "app2", 1, "app1 app2", "Still drained: app2")
	roll("", "", 1, "", "--resume")
	workers["app2"], _ = c.StartInDomain("app2")
	roll("--resume", "", 0, "app2 app3 app4", "to 3 workers")
	roll("--parallel 9 --keep 3 --worker app1,app2", "", 0, "app1 app2", "[1/2] app1: draining")
	roll("--worker app3,app4", "hold app4", 1, "app3", "app4: another command has changed")
	c.WantOutput("release app4", 0)
	roll("--worker app3", "workers roll --context /shop --idle 500ms --settle 0s --resume -- true", 1, "app3", "another command has taken over")
	users.Stop()
	if holds := c.Status(0).Workers.Holds; len(holds) > 0 {
		t.Errorf("still out of service: %+v", holds)
	}
}

func TestRollDuringMaintenanceOfASite(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	file := filepath.Join(t.TempDir(), "shared.yaml")
	c.WriteFile(file, `shared:
  sites: [{hosts: [shop.example, www.shop.example], balancer: shop}]
  applications: [{context: /shop, health_check: {path: /shop/}}]
`)
	c.WantOutput("config apply "+file, 0)
	_, mcmp := c.Addresses()
	workers := map[string]*localcluster.Worker{}
	start := func(name string, status int) {
		workers[name] = e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: name, Contexts: []string{"/shop", "/help"}, Balancers: mcmp,
			Registration: func(conf *client.Config) { conf.Node.Balancer = "shop" },
			Intercept: func(w http.ResponseWriter, _ *http.Request) bool {
				w.WriteHeader(status)
				return true
			}})
		workers[name].Register()
	}
	start("app1", http.StatusOK)
	start("app2", http.StatusOK)
	c.AwaitWorkersUp("app1", "app2")
	c.WantOutput("release app1 app2 --wait", 0)
	// The new version responds to its health check with the given status.
	roll := func(flags string, status, wantCode int, wantTexts ...string) {
		t.Helper()
		c.Must(standin.Deploy(func(command []string) {
			args := strings.Fields("workers roll --context shop.example/shop --idle 500ms --settle 0s " + flags + " --")
			code, out, errs := c.RunCLI(1, append(args, command...)...)
			for _, text := range wantTexts {
				if code != wantCode || !strings.Contains(out+errs, text) {
					t.Fatalf("roll %s: exit code %d, want %d and %q:\n%s%s", flags, code, wantCode, text, out, errs)
				}
			}
		}, func(name string) error {
			err := workers[name].Leave(t.Context())
			workers[name].Kill()
			start(name, status)
			return err
		}))
	}
	c.WantOutput("hold --context shop.example/shop", 0)
	deployed := []string{"to 2 workers", "shop.example/shop stays held", "not judged by real traffic"}
	roll("--timeout 8s", http.StatusNotFound, 1, "fails its health check", "Still drained: app1")
	roll("--resume", http.StatusOK, 0, deployed...)
	roll("--only-context", http.StatusOK, 0, deployed...)
	c.WantOutput("drain app1 --context /shop --no-wait", 0)
	roll("--only-context", http.StatusOK, 1, "app1 is out of service")
	c.WantOutput("contexts", 0, "on all workers")
	c.WantOutput("release --context shop.example/shop", 0)
	c.WantOutput("why http://shop.example/shop/", 0, "app2")
}

func TestDrainAndReleaseInScripts(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"shared.applications[0].context=/shop",
		"shared.applications[0].health_check.path=/shop/", "shared.applications[0].health_check.interval=1h"}})
	c.StartAll()
	_, broken := c.StartInDomain("blue1")
	c.StartInDomain("blue2")
	c.WantOutput("release --domain blue --wait", 0, "blue1 released", "blue2 released")

	c.WantOutput("drain --domain blue --keep 1 --no-wait", 1, "must keep 1")
	c.WantOutput("hold blue1 --keep 1 --dry-run", 0, "Dry run")
	c.WantOutput("drain --domain green", 1, `"green"`)
	if holds := c.Status(0).Workers.Holds; len(holds) > 0 {
		t.Fatalf("out of service: %+v", holds)
	}

	for range 5 {
		var codes [2]int
		var both sync.WaitGroup
		for i := range codes {
			both.Go(func() { codes[i], _, _ = c.RunCLI(i+1, "drain", fmt.Sprint("blue", i+1), "--keep", "1", "--no-wait") })
		}
		if both.Wait(); codes[0]+codes[1] != 1 {
			t.Fatalf("two concurrent drains exit with %v", codes)
		}
		c.WantOutput("release --domain blue --wait", 0)
	}

	// The last periodic check has passed, but it tested the previous version.
	c.WantOutput("drain blue1 --no-wait", 0)
	if _, _, err := e2ekit.Get(c.Replicas[2].Traffic, "/shop/", "F00D.blue1"); err != nil {
		t.Fatal(err)
	}
	c.WantOutput("drain blue1 --idle 1m --timeout 3s", 1, "127.0.0.1")
	broken.Store(true)
	c.WantOutput("release blue1 --wait --timeout 1s", 1, "fails its health check")
	c.WantOutput("release nobody --wait --timeout 1s", 1, "not registered")
}

func TestRolloutCompletesOrIsRolledBack(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartInDomain("blue1")
	traffic, _ := c.Addresses()
	users := loadgen.Start(t, loadgen.Config{Targets: traffic, Clients: 20, Rate: 100, Visit: loadgen.Get("/shop/"), Sessions: true, MaxSessionAge: 500 * time.Millisecond})
	c.WantOutput("rollout start /shop --to green --steps 5,50", 2, "must be ascending percentages that end with 100")
	c.WantOutput("rollout start /shoq --to green", 2, "/shop")
	c.WantOutput("rollout start /shop --to green --steps 50,100 --interval 1s --min-requests 30 --no-wait", 0, "running at 0% to green")
	_, broken := c.StartInDomain("green1")
	c.WantOutput("rollout status /shop --wait", 0, "complete at 100% to green")
	c.WantOutput("why /shop/", 0, "green1", "new version")
	c.WantOutput("rollout rollback /shop --reason slow", 0, "rolled back from green", "slow")
	c.WantOutput("why /shop/", 0, "blue1")
	c.WantOutput("rollout promote /shop", 1, "rolled back")
	c.WantOutput("rollout finish /shop", 0, "green1")
	if seen := users.Stop(); len(seen.Moved()) > 0 || len(seen.ServedBy("green1")) < 60 {
		t.Errorf("%s; %d sessions changed their version", seen, len(seen.Moved()))
	}

	broken.Store(true)
	loadgen.Start(t, loadgen.Config{Targets: traffic, Clients: 20, Rate: 100, MayFail: true, Visit: loadgen.Get("/shop/")})
	c.WantOutput("rollout start /shop --to green --steps 50,100 --min-requests 30 --reuse-workers", 1, "Rolled back by quorate")
	c.WantOutput("events", 0, "rolled back")
	problems := c.Status(0).Problems
	if len(problems) == 0 || !strings.Contains(fmt.Sprint(problems), "rollout_rolled_back") {
		t.Errorf("problems: %+v", problems)
	}
	if got := c.Metric(0, "quorate_rollout_percent", `context="/shop"`); got != 0 {
		t.Errorf("quorate_rollout_percent is %v", got)
	}
}
