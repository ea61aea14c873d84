//go:build check

package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// Two workers move to a balancer with a bound token under load, as in docs/security.md.
func TestCheckBoundTokens(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	const finalTokens = "old-secret\nshop-secret balancer=shop\nblog-secret balancer=blog\n"
	for _, kind := range []serverKind{
		{name: "Tomcat", install: installRestartableTomcat},
		{name: "WildFly", install: installRestartableWildFly, faults: appserver.Faults{RefusesSessions: true}},
	} {
		t.Run(kind.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "tokens")
			if err := os.WriteFile(file, []byte("old-secret\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"mcmp.tokens_file=" + file}})
			c.StartAll()
			k := &settingsScenario{T: t, c: c, faults: kind.faults}
			defer k.finish()
			_, mcmp := c.Addresses()
			for _, route := range []string{"w1", "w2"} {
				start := kind.install(t, route, mcmp)
				k.workers = append(k.workers, restartableWorker{route: route, start: start, stop: start("-DproxyURL=/old-secret")})
				appserver.WaitUsable(c, route, restartedContexts...)
			}

			k.beginPhase("adoption")
			k.reloadTokens(file, finalTokens+"shop-secret\n")
			for _, w := range k.workers {
				for _, users := range k.crowds {
					if k.faults.RefusesSessions {
						appserver.TolerateRefusedSessions(users, w.route)
					}
				}
				c.Must(w.stop())
				w.start("-DproxyURL=/shop-secret", "-Dbalancer=shop")
				appserver.WaitUsable(c, w.route, restartedContexts...)
			}
			k.reloadTokens(file, finalTokens)
			if _, status, _ := c.RunCLI(0, "status"); strings.Contains(status, "refused") {
				t.Errorf("after the adoption:\n%s", status)
			}

			k.beginPhase("other tokens")
			k.sendWithOtherTokens()
			e2ekit.WaitFor(t, e2ekit.Timeout, "the refusal to be reported", func() error {
				problems := c.Status(1).Problems
				for _, p := range problems {
					if p.Code == problem.WorkerRefused && strings.Contains(p.Detail, "in balancer shop") {
						return nil
					}
				}
				return fmt.Errorf("problems: %+v", problems)
			})
			k.loseQuorum()
			k.sendWithOtherTokens()
		})
	}
}

func (k *settingsScenario) reloadTokens(file, text string) {
	k.c.WriteFile(file, text)
	for i := range k.c.Replicas {
		if code, stdout, stderr := k.c.RunCLI(i, "reload"); code != 0 {
			k.T.Fatalf("reload: %s%s", stdout, stderr)
		}
	}
}

// sendWithOtherTokens checks that the workers stay in service after REMOVE-APP with a token that is not theirs.
func (k *settingsScenario) sendWithOtherTokens() {
	before := countMessages(k.c, 0, `result="mem"`)
	for _, w := range k.workers {
		for _, target := range []string{"/old-secret/*", "/blog-secret/*"} {
			got := e2ekit.SendMCMP(k.T, k.c.Replicas[0].MCMP, "REMOVE-APP", target, "JVMRoute="+w.route)
			if !strings.Contains(got.Body, "The token is not valid") {
				k.T.Errorf("REMOVE-APP %s: %v", target, got)
			}
		}
		k.crowds[0].WaitUsed(w.route)
	}
	k.crowds[0].WaitRequests(100)
	if counted := countMessages(k.c, 0, `result="mem"`) - before; counted < 4 {
		k.T.Errorf("the metric has %d of the 4 refusals", counted)
	}
}
