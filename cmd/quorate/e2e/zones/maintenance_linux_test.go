//go:build check

package zones

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/sitenet"
	"github.com/quorate/quorate/test/sitetest"
)

// The test runs the commands of the guide. Instead of systemctl, it stops and starts the workers and
// replicas itself, in the order that the guide gives. Each zone's clients arrive through an HAProxy,
// which turns to the other zone if no replica of its own is ready.
func TestCheckZonesMaintenanceGuide(t *testing.T) {
	t.Parallel()
	if !sitenet.IsInNamespaces() {
		sitenet.RunInNamespaces(t)
		return
	}
	c := startZoneCluster(t, twoPlusOne, "shared.applications[0].context=/shop",
		"shared.applications[0].session_timeout=5s", "shared.applications[0].slow_start=5s")
	workers := addMocks(c, sitenet.DC1, 2)
	addMocks(c, sitenet.DC2, 2)
	mustRunCLI(c, "replicas", "transfer", "lb2")
	mustRunCLI(c, "status", "--wait", "60s")
	clients := startDemands(t,
		demand{sitenet.DC1, []string{startFrontEnd(c, sitenet.DC1)}, 10, 10},
		demand{sitenet.DC2, []string{startFrontEnd(c, sitenet.DC2)}, 10, 10})
	clients.runFor(10*time.Second, 500)

	operator := newOperator(c, sitetest.MinorityReplica)
	commands := readMaintenanceCommands(t)
	var stopped, started time.Time
	for i, command := range commands {
		switch {
		case strings.HasPrefix(command, "sudo systemctl stop quorate "):
			for _, w := range workers {
				w.stop()
			}
			stopZone(c, sitenet.DC1)
			stopped = time.Now()
			clients.runFor(10*time.Second, 1000)
			wantQuorum(c, sitetest.MinorityReplica)
		case strings.HasPrefix(command, "sudo systemctl start quorate "):
			started = time.Now()
			c.StartReplica(0)
			c.StartReplica(1)
			for _, w := range workers {
				w.start()
			}
		case strings.HasPrefix(command, "quorate drain "):
			advice := commandsIn(operator.run(command))
			if len(advice) == 0 || !slices.Equal(advice, commands[i+1:][:len(advice)]) {
				t.Errorf("drain advises %q, but the guide continues with %q", advice, commands[i+1:])
			}
		default:
			operator.run(command)
		}
	}
	finished := time.Now()
	clients.runFor(15*time.Second, 1000)
	all := clients.stop()
	wantUnharmed(t, all, "the whole maintenance")
	wantUnharmed(t, all.Where(sentFrom(sitenet.DC1)).Between(stopped, started), "the clients of dc1 while it was stopped")
	for _, w := range workers {
		if all.Between(finished, time.Now()).ShareOf(w.name) == 0 {
			t.Errorf("%s got no requests after the maintenance", w.name)
		}
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "a healthy cluster", c.CheckHealthy)
	if voters := c.Status(0).Cluster.Voters; voters != 3 {
		t.Errorf("%d voters after the maintenance, want 3", voters)
	}
}

// In each layout, the quorum depends on dc1 until the commands that `drain --zone` prints have been run.
func TestCheckZonesQuorumAdvice(t *testing.T) {
	t.Parallel()
	dc1, dc2, dc3 := sitenet.DC1, sitenet.DC2, sitenet.DC3
	for _, x := range []struct {
		name          string
		layout        []sitenet.Site
		before, after int // the numbers of voters
	}{
		{"fewer-voters", []sitenet.Site{dc1, dc1, dc1, dc2, dc3}, 5, 3},
		{"more-voters", []sitenet.Site{dc1, dc1, dc2, dc2, dc2}, 3, 5},
		{"one-of-five-voters", []sitenet.Site{dc1, dc1, dc1, dc2, dc2}, 5, 1},
		{"only-voter", twoPlusOne, 1, 1},
	} {
		t.Run(x.name, func(t *testing.T) {
			if !sitenet.IsInNamespaces() {
				sitenet.RunInNamespaces(t)
				return
			}
			c := startZoneCluster(t, x.layout)
			addMocks(c, dc1, 1)
			addMocks(c, dc2, 1)
			survivor := len(c.Replicas) - 1
			operator := newOperator(c, survivor)
			operator.run("quorate replicas transfer lb1")
			operator.run(fmt.Sprintf(`echo "shared: {voters: %d}" > before.yaml && quorate config apply before.yaml`, x.before))
			operator.run("quorate status --wait 60s")

			advice := commandsIn(operator.run("quorate drain --zone dc1 --no-wait"))
			if len(advice) == 0 {
				t.Fatal("drain gave no advice")
			}
			for _, command := range advice {
				operator.run(command)
			}
			if output := operator.run("quorate drain --zone dc1 --dry-run"); strings.Contains(output, "quorum") {
				t.Error("drain still warns about the quorum")
			}
			for i, h := range c.Hosts {
				if h.Site == dc1 {
					c.KillReplica(i) // a graceful shutdown would give the leader more time
				}
			}
			wantQuorum(c, survivor)
			if voters := c.Status(survivor).Cluster.Voters; voters != x.after {
				t.Errorf("%d voters, want %d", voters, x.after)
			}
		})
	}
}

// readMaintenanceCommands returns the commands of the guide's section on planned maintenance.
func readMaintenanceCommands(t *testing.T) (commands []string) {
	t.Helper()
	guide, err := os.ReadFile(filepath.Join(e2ekit.Root, "docs", "data-centers.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(guide), "\n## Planned maintenance of a zone\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		for line := range strings.Lines(strings.TrimSpace(block[1])) {
			commands = append(commands, strings.TrimSpace(line))
		}
	}
	return commands
}

// commandsIn returns the indented commands in the output of `drain --zone`.
func commandsIn(output string) (commands []string) {
	for _, match := range regexp.MustCompile(`(?m)^  ((?:quorate|echo) .*)$`).FindAllStringSubmatch(output, -1) {
		commands = append(commands, match[1])
	}
	return commands
}

// An operator runs shell commands, in which quorate connects to one replica.
type operator struct {
	t            *testing.T
	dir, address string
}

func newOperator(c *sitetest.Cluster, replica int) operator {
	o := operator{c.T, c.T.TempDir(), c.Replicas[replica].Admin}
	c.Must(os.Symlink(e2ekit.Binary, filepath.Join(o.dir, "quorate")))
	return o
}

// run expects a command to succeed, and returns its output.
func (o operator) run(command string) string {
	o.t.Helper()
	ctx, cancel := e2ekit.TimeoutContext()
	defer cancel()
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", command)
	cmd.Dir, cmd.Env, cmd.WaitDelay = o.dir, []string{"PATH=" + o.dir, "QUORATE_ADDR=" + o.address}, time.Second
	output, err := cmd.CombinedOutput()
	o.t.Logf("$ %s\n%s", command, output)
	if err != nil {
		o.t.Fatal(err)
	}
	return string(output)
}

// startFrontEnd starts an HAProxy that prefers the replicas of a zone, and returns its address. It does
// not retry, so every refused connection reaches the client.
func startFrontEnd(c *sitetest.Cluster, s sitenet.Site) string {
	lines := " retries 0\n option httpchk GET /health/ready\n default-server check port 7302 inter 1s fall 1 rise 1\n"
	for i, r := range c.Replicas {
		lines += " server " + r.Name + " " + r.Traffic
		if c.Hosts[i].Site != s {
			lines += " backup"
		}
		lines += "\n"
	}
	return c.StartHAProxy(lines)
}

// stopZone shuts down the replicas of a zone gracefully.
func stopZone(c *sitetest.Cluster, s sitenet.Site) {
	c.T.Helper()
	for i, h := range c.Hosts {
		if h.Site == s {
			c.StopReplica(i)
		}
	}
}

// wantQuorum checks that the cluster commits a change that is sent to the given replica.
func wantQuorum(c *sitetest.Cluster, replica int) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "a change to be committed", func() error {
		if code, _, stderr := c.RunCLI(replica, "workers", "weight", "dc2-1", "90%"); code != 0 {
			return fmt.Errorf("exit code %d: %s", code, stderr)
		}
		return nil
	})
}
