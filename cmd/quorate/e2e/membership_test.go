//go:build e2e || check

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// Changes the membership under load: leadership is transferred, the voters go from 3 to 5 and back,
// a replica loses its disk and returns with new addresses, and the leader is removed. Clients
// notice nothing, and `quorate status` describes each state.
func TestMembershipChangesLoseNoRequest(t *testing.T) {
	t.Parallel()
	changeMembership(t)
}

// changeMembership makes and checks those changes. It returns the longest time for which a replica
// acknowledged no MCMP message.
func changeMembership(t *testing.T) time.Duration {
	c := e2ekit.StartCluster(t)
	c.StartWorker("w1", "/shop")
	c.StartWorker("w2", "/shop")
	port := e2ekit.StartStubWorkers(t, 1)[0]
	e2ekit.MustSendMCMP(t, c.Replicas[0].MCMP, "CONFIG", "/", e2ekit.ConfigBody("raw", port))
	e2ekit.MustSendMCMP(t, c.Replicas[0].MCMP, "STATUS", "/", e2ekit.StatusBody("raw", 100))
	stay := []string{c.Replicas[0].Traffic, c.Replicas[1].Traffic}
	u := loadgen.Start(t, loadgen.Config{Targets: stay, Clients: 20, Rate: 200, Visit: loadgen.Get("/shop/"), Sessions: true})
	m := startMessageStream(t, c.Replicas[0].MCMP, c.Replicas[1].MCMP)

	var longestWait time.Duration
	step := func(what string, do func()) {
		t.Helper()
		m.takeStats()
		began := time.Now()
		do()
		took, sent := m.takeStats()
		t.Logf("figure: %s, %s: longest wait for an acknowledged message %s, %d sent", what, time.Since(began).Round(time.Millisecond), took.Round(time.Millisecond), sent)
		longestWait = max(longestWait, took)
	}

	step("leadership moves", func() {
		from, to := c.LeaderIndex(), c.FollowerIndex()
		mustRunCLI(c, from, "replicas transfer "+c.Replicas[to].Name, c.Replicas[to].Name+" became the leader (term ")
		mustRunCLI(c, from, "replicas transfer "+c.Replicas[to].Name, c.Replicas[to].Name+" is already the leader (term ")
	})
	step("two more join", func() {
		c.AddReplica("lb4")
		c.AddReplica("lb5")
		c.AwaitHealthy(0, 1, 2, 3, 4)
		c.WaitStatusOutput(4, 0, "Healthy: 3/3 voters, failure tolerance 1.")
	})
	step("3 -> 5 voters", func() {
		mustRunCLI(c, 1, "config apply "+writeVotersConfig(c, 5), "--- before")
		c.WaitStatusOutput(0, 0, "Healthy: 5/5 voters, failure tolerance 2.")
	})
	step("5 -> 3 voters", func() {
		mustRunCLI(c, 0, "config apply "+writeVotersConfig(c, 3), "--- before")
		c.WaitStatusOutput(1, 0, "Healthy: 3/3 voters, failure tolerance 1.")
	})
	step("a disk is lost", func() {
		mustRunCLI(c, 0, "replicas transfer lb1", "lb1 ") // if lb3 were the leader, killing it would also cause an election
		old := c.Status(2).Replica.ID
		c.KillReplica(2)
		c.WaitStatusOutput(0, 3, "Degraded: 2/3 voters, failure tolerance 0.", "- lb3 unreachable for ")
		// A replica samples its peers once a second, and could miss a loss that is repaired faster.
		e2ekit.WaitFor(t, e2ekit.Timeout, "lb2 to record the loss", func() error {
			if _, out, _ := c.RunCLI(1, "events", "--op", "LOST"); !strings.Contains(out, "replica lb3") {
				return fmt.Errorf("events:\n%s", out)
			}
			return nil
		})
		moveReplica(c, 2)
		if err := os.RemoveAll(c.Replicas[2].Dir); err != nil {
			t.Fatal(err)
		}
		c.StartReplica(2)
		e2ekit.WaitFor(t, e2ekit.Timeout, "the new lb3 to be a member", func() error {
			s, err := c.TryStatus(2)
			if err == nil && s.Replica.ID != old && len(s.Replicas) == 6 {
				return nil
			}
			return fmt.Errorf("%+v, %v", s.Replica, err)
		})
		code, _, complaint := c.RunCLI(1, "replicas", "remove", "lb3")
		if code != 1 || !strings.Contains(complaint, "replicas remove lb3: 2 replicas are named lb3: ") {
			t.Errorf("remove lb3, exit %d: %s", code, complaint)
		}
		mustRunCLI(c, 1, "replicas remove "+old[:8], "lb3 ("+old[:8]+") removed. 3 voters, failure tolerance 1.\nIts ID is banned")
		if _, out, _ := c.RunCLI(1, "events"); !strings.Contains(out, "replica lb3 ("+old[:8]+") removed") || !strings.Contains(out, " LOST ") || !strings.Contains(out, "replica lb1: is the leader, term ") {
			t.Errorf("events do not tell what became of lb3:\n%s", out)
		}
		c.AwaitHealthy(0, 1, 2, 3, 4)
	})
	step("a replica moves, and is a witness from now on", func() {
		c.StopReplica(4)
		moveReplica(c, 4)
		makeWitness(c, 4)
		c.StartReplica(4)
		c.AwaitHealthy(0, 1, 2, 3, 4)
		if a := c.Status(0).Replicas; !slices.ContainsFunc(a, func(r api.Replica) bool { return r.Name == "lb5" && len(r.Addresses.Traffic) == 0 }) {
			t.Errorf("no witness among %+v", a)
		}
	})
	step("the leader leaves", func() {
		to := 2 // skip lb1 and lb2, which receive the traffic and the MCMP messages
		for !c.Status(to).Replica.Voter {
			to++
		}
		mustRunCLI(c, 0, "replicas transfer "+c.Replicas[to].Name, c.Replicas[to].Name+" became the leader ")
		mustRunCLI(c, 1, "replicas remove "+c.Replicas[to].Name, c.Replicas[to].Name+" removed. 3 voters, failure tolerance 1.")
		e2ekit.WaitFor(t, e2ekit.Timeout, "the removed one to say so", func() error {
			code, _, complaint := c.RunCLI(to, "health")
			if code == 1 && strings.Contains(complaint, "removed from the cluster") {
				return nil
			}
			return fmt.Errorf("exit %d: %s", code, complaint)
		})
		c.StopReplica(to)
	})
	m.close()
	got := u.Stop()
	t.Logf("figure: users meanwhile: %s", got)
	if len(got.Moved()) > 0 {
		t.Errorf("%d sessions moved, want none", len(got.Moved()))
	}
	c.CheckSameState()
	return longestWait
}

// mustRunCLI runs a quorate command against replica i. The command must succeed, and its output
// must start with the wanted text.
func mustRunCLI(c *e2ekit.Cluster, i int, command, want string) {
	c.T.Helper()
	code, out, complaints := c.RunCLI(i, strings.Fields(command)...)
	if code != 0 || !strings.HasPrefix(out, want) {
		c.T.Fatalf("quorate %s: exit %d, want %q\n%s%s", command, code, want, out, complaints)
	}
}

// writeVotersConfig writes a file for `quorate config apply` that sets the number of voters, and
// returns its path.
func writeVotersConfig(c *e2ekit.Cluster, n int) string {
	file := fmt.Sprintf("%s/voters-%d.yaml", c.Dir, n)
	c.WriteFile(file, fmt.Sprintf("shared:\n  voters: %d\n", n))
	return file
}

// moveReplica assigns new addresses to a stopped replica.
func moveReplica(c *e2ekit.Cluster, i int) {
	c.T.Helper()
	r := c.Replicas[i]
	r.Traffic, r.MCMP, r.Admin, r.Cluster, r.Gossip = e2ekit.FreeAddress(c.T), e2ekit.FreeAddress(c.T), e2ekit.FreeAddress(c.T), e2ekit.FreeAddress(c.T), e2ekit.FreeAddress(c.T)
	c.WriteConfig(r, "  # as one that joins\n")
}

// makeWitness turns a stopped replica into a witness by removing its traffic listeners.
func makeWitness(c *e2ekit.Cluster, i int) {
	c.T.Helper()
	r := c.Replicas[i]
	b, err := os.ReadFile(r.File)
	if err != nil {
		c.T.Fatal(err)
	}
	c.WriteFile(r.File, strings.Replace(string(b), `listeners: ["`+r.Traffic+`"]`, "listeners: []", 1))
}

// messageStream simulates a worker that continuously sends MCMP messages, each of which changes the
// state.
type messageStream struct {
	stop  chan struct{}
	once  sync.Once
	group sync.WaitGroup

	mu    sync.Mutex
	sent  int
	worst time.Duration // longest gap between two acknowledgements from the same replica
}

func startMessageStream(t testing.TB, balancers ...string) *messageStream {
	m := &messageStream{stop: make(chan struct{})}
	for k, addr := range balancers {
		m.group.Go(func() {
			last := time.Now()
			for n := 0; ; n++ {
				select {
				case <-m.stop:
					return
				case <-time.After(10 * time.Millisecond):
				}
				command := []string{"ENABLE-APP", "REMOVE-APP"}[n%2]
				a, err := e2ekit.TrySendMCMP(addr, command, "/", e2ekit.AppBody("raw", fmt.Sprintf("/app%d", k)))
				if err != nil || a.Status != 200 {
					n-- // retry the same message, as a worker would
					continue
				}
				m.mu.Lock()
				m.sent++
				m.worst = max(m.worst, time.Since(last))
				m.mu.Unlock()
				last = time.Now()
			}
		})
	}
	t.Cleanup(m.close)
	return m
}

// takeStats returns the longest wait and the number of acknowledged messages since the last call.
func (m *messageStream) takeStats() (time.Duration, int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	worst, sent := m.worst, m.sent
	m.worst, m.sent = 0, 0
	return worst, sent
}

func (m *messageStream) close() {
	m.once.Do(func() { close(m.stop) })
	m.group.Wait()
}
