//go:build check && linux

package agent

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

const (
	perWorker         = 30
	capacity          = 2 * perWorker * 5 // requests per second: two workers, and 200 ms for each request
	newSessionTimeout = 3 * time.Second

	sessionUsers, otherUsers = 12, 4
)

// A tally summarizes one kind of request.
type tally struct {
	served, rejected       []time.Duration
	failed, withRetryAfter int
}

func tallyOf(requests loadgen.Records) tally {
	rejected := requests.WithStatus(http.StatusServiceUnavailable)
	return tally{
		served:         requests.Served().Durations(),
		rejected:       rejected.Durations(),
		failed:         len(requests.Failed()) - len(rejected),
		withRetryAfter: len(rejected.Where(func(r loadgen.Record) bool { return r.Header.Get("Retry-After") != "" })),
	}
}

func percentile(list []time.Duration, p int) time.Duration {
	if len(list) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(list))[(len(list)-1)*p/100].Round(time.Millisecond)
}

func (y *tally) String() string {
	return fmt.Sprintf("%d served (p99 %s), %d rejected (after at most %s, %d with Retry-After), %d failed",
		len(y.served), percentile(y.served, 99), len(y.rejected), percentile(y.rejected, 100), y.withRetryAfter, y.failed)
}

// A trial has users with a session, users of the other application, and optionally new visitors
// at three times the capacity.
type trial struct {
	workers           []*worker
	users, visitorsAt []string // the addresses of the proxies

	sessions, other, visitors tally
	peak, rate                int // measured by the workers
}

// run applies the load until during returns, and abandons the requests that are still running.
func (l *trial) run(t *testing.T, during func()) *trial {
	isOverload := l.visitorsAt != nil
	var logins sync.WaitGroup
	logins.Add(sessionUsers + otherUsers)
	startUsers := func(n int, path string) *loadgen.Load {
		return loadgen.Start(t, loadgen.Config{Targets: l.users, Clients: n, Sessions: true, MayFail: isOverload, Visit: func(c *loadgen.Client) {
			request := loadgen.Request{Host: c.Target(), Path: path}
			if c.Visits == 0 {
				c.SendTo(c.Target(), request) // the login is not measured
				logins.Done()
				logins.Wait()
			}
			c.Send(request)
		}})
	}
	sessions, other := startUsers(sessionUsers, "/shop/work"), startUsers(otherUsers, "/shop/other/work")
	logins.Wait()
	if isOverload {
		visitors := loadgen.Start(t, loadgen.Config{Targets: l.visitorsAt, Rate: 3 * capacity, MayFail: true, Visit: func(c *loadgen.Client) {
			c.Send(loadgen.Request{Host: c.Target(), Path: "/shop/work"})
		}})
		defer func() { l.visitors = tallyOf(visitors.Abandon()) }()
	}
	l.readFigures(t)
	began := time.Now()
	during()
	peak, completed := l.readFigures(t)
	l.peak, l.rate = peak, int(float64(completed)/time.Since(began).Seconds())
	l.sessions, l.other = tallyOf(sessions.Abandon()), tallyOf(other.Abandon())
	return l
}

func (l *trial) readFigures(t *testing.T) (peak, completed int) {
	for _, w := range l.workers {
		var p, n int
		if _, err := fmt.Sscanf(w.page("figures"), "%d %d VirtualThread", &p, &n); err != nil {
			t.Fatal(err)
		}
		peak, completed = max(peak, p), completed+n
	}
	return peak, completed
}

func (l *trial) report(t *testing.T, name string) {
	t.Logf("figure: %s: %d requests/s of %d, peak %d on a worker\nsessions: %s\nvisitors: %s\nother application: %s",
		name, l.rate, capacity, l.peak, &l.sessions, &l.visitors, &l.other)
}

// check reports the figures, and fails if the load hurt the sessions or exceeded the given peak.
func (l *trial) check(t *testing.T, name string, peak int) {
	l.report(t, name)
	if s, v := &l.sessions, &l.visitors; len(s.served) == 0 || len(s.rejected)+s.failed > 0 || l.peak > peak || v.withRetryAfter != len(v.rejected) {
		t.Errorf("%s: a session request failed, Retry-After was missing, or the peak exceeded %d", name, peak)
	}
}

func TestCheckLatencyUnderOverload(t *testing.T) {
	testenv.SkipIfShort(t)
	s := springBoot(t, "tomcat")
	s.command = slices.Concat([]string{"java", "-Dspring.threads.virtual.enabled=true"}, s.command[1:])
	c := startCluster(t, 3, fmt.Sprint(withCookie, " shared.applications[0].outlier_detection=true shared.applications[0].concurrency.per_worker=", perWorker))
	var workers []*worker
	servers := ""
	for _, name := range []string{"w1", "w2"} {
		w := s.worker(c, name, "--context", "/shop", "--context", "/shop/other").up()
		workers, servers = append(workers, w), servers+fmt.Sprintf(" server %s %s cookie %s maxconn %d\n", name, w.address, name, perWorker)
	}
	all, _ := c.Addresses()
	run := func(users, visitorsAt []string, during func()) *trial {
		return (&trial{workers: workers, users: users, visitorsAt: visitorsAt}).run(t, during)
	}
	wait := func(seconds time.Duration) func() { return func() { <-time.After(seconds * time.Second) } }
	run(all, all, wait(5)) // for the JIT compiler

	calm, busy := run(all, nil, wait(15)), run(all, all, wait(20))
	calm.check(t, "without overload", perWorker)
	busy.check(t, "overload", perWorker)
	if v := &busy.visitors; v.failed > 0 || len(v.rejected) == 0 || percentile(v.rejected, 99) > newSessionTimeout+500*time.Millisecond || busy.rate < capacity*9/10 ||
		percentile(busy.sessions.served, 99) >= 2*percentile(calm.sessions.served, 99) || percentile(busy.other.served, 99) >= percentile(calm.other.served, 99)*6/5 {
		t.Error("the latency or the throughput is out of bounds")
	}
	if !slices.ContainsFunc(c.Status(0).Problems, func(p api.Problem) bool { return p.Code == problem.Overloaded }) {
		t.Errorf("problems: %v", c.Status(0).Problems)
	}

	if _, why, _ := c.RunCLI(0, "why", "/shop/work"); !strings.Contains(why, "is overloaded") {
		t.Errorf("why:\n%s", why)
	}

	for _, priority := range []string{"", " http-request set-priority-class int(-1) if { req.cook(ROUTEID) -m found }\n"} {
		haproxy := []string{c.StartHAProxy(" cookie ROUTEID insert\n timeout queue 3s\n option abortonclose\n" + priority + servers)}
		run(haproxy, haproxy, wait(12)).report(t, "HAProxy with maxconn"+strings.TrimSuffix(priority, "\n"))
	}

	run(all, all, wait(3))
	moved := &trial{workers: workers, users: all[:1], visitorsAt: all[:1]}
	var took time.Duration
	if share := c.Metric(0, "quorate_application_slots_in_use"); share > perWorker {
		t.Errorf("the replica already uses %v slots", share)
	}
	moved.run(t, func() {
		began := time.Now()
		await(t, "90% of the slots", func() bool { return c.Metric(0, "quorate_application_slots_in_use") >= 2*perWorker*9/10 })
		took = time.Since(began)
		wait(3)()
	}).check(t, fmt.Sprint("all traffic on one replica, which used 90% of the limit after ", took.Round(10*time.Millisecond)), perWorker)
	if took > 3*time.Second {
		t.Error("that is too slow")
	}

	run(all, all, func() {
		if code, stdout, stderr := c.RunCLI(0, "rollout", "start", "/shop", "--to-workers", "w2", "--steps", "25,75,100", "--interval", "4s", "--min-requests", "50"); code != 0 {
			t.Errorf("the rollout ended with %d: %s%s", code, stdout, stderr)
		}
	}).check(t, "during a rollout", perWorker)
	if _, events, _ := c.RunCLI(0, "events"); !strings.Contains(events, "OVERLOAD") || strings.Contains(events, "OUTLIER") || strings.Contains(events, "EJECTED") {
		t.Errorf("events:\n%s", events)
	}
	for _, args := range [][]string{{"rollout", "finish", "/shop"}, {"rollout", "set-live", "/shop", "--all"}} {
		if code, _, stderr := c.RunCLI(0, args...); code != 0 {
			t.Error(stderr)
		}
	}

	leader := c.LeaderIndex()
	survivor := (leader + 1) % 3
	for i, fault := range []string{"leader killed", "quorum lost"} {
		// The requests of a killed replica complete on the workers, while the others take over its slots.
		run(all[survivor:survivor+1], all, func() {
			wait(4)()
			c.KillReplica((leader + 2*i) % 3)
			wait(12)()
		}).check(t, fault, perWorker*4/3)
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "all slots to be free", func() error {
		if u := c.Status(survivor).Concurrency[0]; u.InFlight+u.Queued > 0 {
			return fmt.Errorf("%s", u)
		}
		return nil
	})
}
