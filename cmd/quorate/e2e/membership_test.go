package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
)

// Changes the membership under load: leadership is transferred, the voters go from 3 to 5 and back,
// a replica loses its disk and returns with new addresses, and the leader is removed. Clients
// notice nothing, and `quorate status` describes each state.
func TestMembershipUnderLoad(t *testing.T) {
	t.Parallel()
	// The target is 1 s, and the measured time is logged. An election can take longer on a busy
	// host, so the limit is a worker's timeout.
	const limit = slowdown * 5 * time.Second
	c := startCluster(t)
	c.worker("w1", "/shop")
	c.worker("w2", "/shop")
	port := farm(t, 1)[0]
	mustSend(t, c.Replicas[0].MCMP, "CONFIG", "/", configOf("raw", port))
	stay := []string{c.Replicas[0].Traffic, c.Replicas[1].Traffic}
	u := startUsers(t, usersConfig{Targets: stay, Rate: 200, Path: "/shop/", Session: true})
	m := startMessages(t, c.Replicas[0].MCMP, c.Replicas[1].MCMP)

	step := func(what string, do func()) {
		t.Helper()
		m.longest()
		began := time.Now()
		do()
		took, sent := m.longest()
		t.Logf("figure: %s, %s: longest wait for an acknowledged message %s, %d sent", what, time.Since(began).Round(time.Millisecond), took.Round(time.Millisecond), sent)
		if took > limit {
			t.Errorf("%s: no message was acknowledged for %s, want %s at most", what, took, limit)
		}
	}

	step("leadership moves", func() {
		from, to := c.leader(), c.follower()
		c.tells(from, "replicas transfer "+c.Replicas[to].Name, c.Replicas[to].Name+" became the leader (term ")
		c.tells(from, "replicas transfer "+c.Replicas[to].Name, c.Replicas[to].Name+" is already the leader (term ")
	})
	step("two more join", func() {
		c.add("lb4")
		c.add("lb5")
		c.waitHealthy(0, 1, 2, 3, 4)
		c.says(4, 0, "Healthy: 3/3 voters, failure tolerance 1.")
	})
	step("3 -> 5 voters", func() {
		c.tells(1, "config apply "+c.sharedVoters(5), "shared.voters")
		c.says(0, 0, "Healthy: 5/5 voters, failure tolerance 2.")
	})
	step("5 -> 3 voters", func() {
		c.tells(0, "config apply "+c.sharedVoters(3), "shared.voters")
		c.says(1, 0, "Healthy: 3/3 voters, failure tolerance 1.")
	})
	step("a disk is lost", func() {
		c.tells(0, "replicas transfer lb1", "lb1 ") // if lb3 were the leader, killing it would also cause an election
		old := c.status(2).Replica.ID
		c.kill(2)
		c.says(0, 3, "Degraded: 2/3 voters, failure tolerance 0.", "- lb3 unreachable for ")
		c.moveReplica(2)
		if err := os.RemoveAll(c.Replicas[2].Dir); err != nil {
			t.Fatal(err)
		}
		c.start(2)
		waitFor(t, patience, "the new lb3 to be a member", func() error {
			s, err := c.ask(2)
			if err == nil && s.Replica.ID != old && len(s.Replicas) == 6 {
				return nil
			}
			return fmt.Errorf("%+v, %v", s.Replica, err)
		})
		code, _, complaint := c.quorate(1, "replicas", "remove", "lb3")
		if code != 1 || !strings.Contains(complaint, "replicas remove lb3: 2 replicas are named lb3: ") {
			t.Errorf("remove lb3, exit %d: %s", code, complaint)
		}
		c.tells(1, "replicas remove "+old[:8], "lb3 ("+old[:8]+") removed. 3 voters, failure tolerance 1.\nIts ID is banned")
		if _, out, _ := c.quorate(1, "events"); !strings.Contains(out, "replica lb3 ("+old[:8]+") removed") || !strings.Contains(out, " LOST ") || !strings.Contains(out, "replica lb1: is the leader, term ") {
			t.Errorf("events do not tell what became of lb3:\n%s", out)
		}
		c.waitHealthy(0, 1, 2, 3, 4)
	})
	step("a replica moves, and is a witness from now on", func() {
		c.stop(4)
		c.moveReplica(4)
		c.noTraffic(4)
		c.start(4)
		c.waitHealthy(0, 1, 2, 3, 4)
		if a := c.status(0).Replicas; !slices.ContainsFunc(a, func(r admin.Replica) bool { return r.Name == "lb5" && len(r.Addresses.Traffic) == 0 }) {
			t.Errorf("no witness among %+v", a)
		}
	})
	step("the leader leaves", func() {
		to := 2 // clients and MCMP messages use lb1 and lb2
		for !c.status(to).Replica.Voter {
			to++
		}
		c.tells(0, "replicas transfer "+c.Replicas[to].Name, c.Replicas[to].Name+" became the leader ")
		c.tells(1, "replicas remove "+c.Replicas[to].Name, c.Replicas[to].Name+" removed. 3 voters, failure tolerance 1.")
		waitFor(t, patience, "the removed one to say so", func() error {
			code, _, complaint := c.quorate(to, "health")
			if code == 1 && strings.Contains(complaint, "removed from the cluster") {
				return nil
			}
			return fmt.Errorf("exit %d: %s", code, complaint)
		})
		c.stop(to)
	})
	m.end()
	got := u.End()
	t.Logf("figure: users meanwhile: %s", got)
	if len(got.Failed) > 0 || got.Switched > 0 {
		t.Errorf("%d requests failed, %d sessions moved, want none", len(got.Failed), got.Switched)
	}
	c.sameState()
}

// mustRunCLI runs a command, which must succeed and whose output must start with want.
func (c *cluster) tells(i int, command, want string) {
	c.t.Helper()
	code, out, complaints := c.quorate(i, strings.Fields(command)...)
	if code != 0 || !strings.HasPrefix(out, want) {
		c.t.Fatalf("quorate %s: exit %d, want %q\n%s%s", command, code, want, out, complaints)
	}
}

// writeVotersConfig writes a file for `quorate config apply` that sets the number of voters, and
// returns its path.
func (c *cluster) sharedVoters(n int) string {
	file := fmt.Sprintf("%s/voters-%d.yaml", c.Dir, n)
	c.write(file, fmt.Sprintf("shared:\n  voters: %d\n", n))
	return file
}

// moveReplica assigns new addresses to a stopped replica.
func (c *cluster) moveReplica(i int) {
	c.t.Helper()
	r := c.Replicas[i]
	r.Traffic, r.MCMP, r.Admin, r.Cluster, r.Gossip = reserve(c.t), reserve(c.t), reserve(c.t), reserve(c.t), reserve(c.t)
	c.configure(r, "  # as one that joins\n")
}

// makeWitness removes the traffic listeners of a stopped replica.
func (c *cluster) noTraffic(i int) {
	c.t.Helper()
	r := c.Replicas[i]
	b, err := os.ReadFile(r.File)
	if err != nil {
		c.t.Fatal(err)
	}
	c.write(r.File, strings.Replace(string(b), `listeners: ["`+r.Traffic+`"]`, "listeners: []", 1))
}

// messageStream simulates a worker that continuously sends MCMP messages, each of which changes the
// state.
type messages struct {
	stop  chan struct{}
	once  sync.Once
	group sync.WaitGroup

	mu    sync.Mutex
	sent  int
	worst time.Duration // longest gap between two acknowledgements from the same replica
}

func startMessages(t testing.TB, balancers ...string) *messages {
	m := &messages{stop: make(chan struct{})}
	for k, addr := range balancers {
		m.group.Go(func() {
			last := time.Now()
			for n := 0; ; n++ {
				select {
				case <-m.stop:
					return
				case <-time.After(10 * time.Millisecond):
				}
				command := []string{"ENABLE-APP", "DISABLE-APP"}[n%2]
				a, err := trySend(addr, command, "/", appOf("raw", fmt.Sprintf("/app%d", k)))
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
	t.Cleanup(m.end)
	return m
}

// takeStats returns the longest wait and the number of acknowledged messages since the last call.
func (m *messages) longest() (time.Duration, int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	worst, sent := m.worst, m.sent
	m.worst, m.sent = 0, 0
	return worst, sent
}

func (m *messages) end() {
	m.once.Do(func() { close(m.stop) })
	m.group.Wait()
}
