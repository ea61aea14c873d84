//go:build check

package floatingips

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// awaitOnlyHolder waits until host i, and no other, has both addresses and serves them.
func (c *sharedAddressCluster) awaitOnlyHolder(i int) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, c.Replicas[i].Name+" to hold both addresses", func() error {
		for family, hosts := range c.Holders() {
			if !slices.Equal(hosts, []int{i}) {
				return fmt.Errorf("the holders of %s are %v", e2ekit.SharedAddresses[family], hosts)
			}
			if err := requestOnce(new(net.Dialer), net.JoinHostPort(e2ekit.SharedAddresses[family], "8080")); err != nil {
				return err
			}
		}
		return nil
	})
}

// A move waits for slow requests, and neither breaks nor waits for keep-alive connections of clients
// and workers. It appears in the history.
func TestCheckFloatingIPMoveWithOpenConnections(t *testing.T) {
	t.Parallel()
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	c := startSharedAddressCluster(t, byQuorate)
	holder, address := c.settle(), e2ekit.SharedAddresses[0]
	from, to := c.Replicas[holder], c.Replicas[(holder+1)%3]

	l, err := net.Listen("tcp", "192.0.2.254:9000")
	c.Must(err)
	backend := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		delay, _ := time.ParseDuration(r.URL.RawQuery)
		time.Sleep(delay)
	})}
	go backend.Serve(l)
	defer backend.Close()
	worker := &http.Client{Transport: &http.Transport{}}
	defer worker.CloseIdleConnections()
	send := func(command, body string) {
		t.Helper()
		if answer, err := localcluster.SendBy(t.Context(), worker, address+":6666", command, "/", "JVMRoute=slow&"+body); err != nil || answer.Status != http.StatusOK {
			t.Fatalf("%s through the floating address: %v, %v", command, answer, err)
		}
	}
	send("CONFIG", "Type=http&Host=192.0.2.254&Port=9000")
	send("ENABLE-APP", "Context=/slow&Alias=localhost")
	send("STATUS", "Load=50")

	moving, moved := context.WithCancel(t.Context())
	var clients, connected sync.WaitGroup
	defer clients.Wait()
	defer moved()
	for _, delay := range []string{"5ms", "100ms", "2s"} {
		connected.Add(1)
		clients.Go(func() {
			client := &http.Client{Transport: &http.Transport{}, Timeout: 10 * time.Second}
			defer client.CloseIdleConnections()
			post := func(delay string) error { // unlike a GET, the client does not retry it
				response, err := client.Post("http://"+address+":8080/slow/?"+delay, "text/plain", strings.NewReader("x"))
				if err != nil {
					return err
				}
				defer response.Body.Close()
				if _, err := io.Copy(io.Discard, response.Body); err != nil || response.StatusCode != http.StatusOK {
					return fmt.Errorf("status %d, error %v", response.StatusCode, err)
				}
				return nil
			}
			err := post("")
			for connected.Done(); err == nil && moving.Err() == nil; {
				err = post(delay)
			}
			if err != nil {
				t.Errorf("requests that take %s: %v", delay, err)
			}
		})
	}
	connected.Wait()
	c.mustRunCLI(holder, "floating-ips", "move", address, to.Name, "--reason", "maintenance", "--wait", "9s") // less than the drain timeout
	send("STATUS", "Load=60")
	if _, events, _ := c.RunCLI(holder, "events", "--since", "1h"); !strings.Contains(events, address+" "+from.Name+" -> "+to.Name+` ("maintenance")`) {
		t.Errorf("the move is not in the events:\n%s", events)
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "the move in the archive", func() error {
		if state := e2ekit.Run(t, "replay", "state", "--dir", from.Dir); !strings.Contains(state, address+": "+to.Name) {
			return fmt.Errorf("the state is:\n%s", state)
		}
		return nil
	})
}

// The connections of an address would not survive its move, so a restart in place must cause none.
func TestCheckFloatingIPStaysDuringARestart(t *testing.T) {
	t.Parallel()
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	c := startSharedAddressCluster(t, byQuorate)
	holder := c.settle()
	target := net.JoinHostPort(e2ekit.SharedAddresses[0], "8080")
	load := loadgen.Start(t, loadgen.Config{Targets: []string{target}, Clients: 8, Rate: 200, Visit: loadgen.Get("/shop/")})
	countMoves := func() (moves int) {
		for i := range c.Replicas {
			moves += len(c.LogLines(i, "floating IP released"))
			if i != holder {
				moves += len(c.LogLines(i, "floating IP acquired"))
			}
		}
		return moves
	}
	before := countMoves()
	for _, i := range []int{holder, (holder + 1) % 3, (holder + 2) % 3, holder, holder} {
		c.Must(c.Replicas[i].RestartInPlace())
		load.WaitRequests(200)
	}
	load.WaitRequests(1000) // longer than the lifetime of an address that is not renewed
	load.Stop()
	c.awaitOnlyHolder(holder)
	if moves := countMoves() - before; moves > 0 {
		t.Errorf("%d addresses were acquired or released", moves)
	}
}

// A deleted address is restored, an address leaves a hung holder, and a replica takes the addresses
// when it starts alone.
func TestCheckFloatingIPLifetime(t *testing.T) {
	t.Parallel()
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	c := startSharedAddressCluster(t, byQuorate)
	holder := c.settle()
	r := c.Replicas[holder]
	c.RunIP("-n %s addr del %s/32 dev eth0", r.Name, e2ekit.SharedAddresses[0])
	c.RunIP("-n %s addr del %s/128 dev eth0", r.Name, e2ekit.SharedAddresses[1])
	c.awaitOnlyHolder(holder)

	c.KillReplica((holder + 2) % 3)
	c.Must(r.Process().Freeze())
	c.awaitOnlyHolder((holder + 1) % 3)

	c.KillReplica(holder)
	c.KillReplica((holder + 1) % 3)
	c.StartReplica((holder + 2) % 3)
	c.awaitOnlyHolder((holder + 2) % 3)
}

func TestCheckFloatingIPProblems(t *testing.T) {
	t.Parallel()
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	c := startSharedAddressCluster(t, byQuorate)
	c.settle()
	enter := c.Replicas[2].Command
	c.Replicas[2].Command = func(cmd *exec.Cmd) {
		cmd.Args = append([]string{"setpriv", "--bounding-set", "-net_admin,-net_raw"}, cmd.Args...)
		enter(cmd)
	}
	c.Restart(2)
	c.RunIP("addr add 192.0.2.11/24 dev lan")
	c.RunIP("addr add 2001:db8::11/64 dev lan nodad")
	c.RunIP("-n lb2 addr add 192.0.2.12/32 dev eth0")
	file := filepath.Join(c.Dir, "shared.yaml")
	c.WriteFile(file, `shared: {floating_ips: [192.0.2.10, 192.0.2.11, "2001:db8::11", 192.0.2.12, 203.0.113.1]}`)
	c.mustRunCLI(0, "config", "apply", file)
	for detail, code := range map[string]string{
		"grant CAP_NET_ADMIN and CAP_NET_RAW":                   problem.FloatingIPUnusable,
		"192.0.2.12: the address is already configured on eth0": problem.FloatingIPUnusable,
		"203.0.113.1: no interface has a subnet":                problem.FloatingIPUnusable,
		"holds the floating IP 203.0.113.1":                     problem.FloatingIPUnassigned,
		"192.0.2.12 in its host's own network configuration":    problem.FloatingIPConflict,
		"192.0.2.11 is used by another host":                    problem.FloatingIPConflict,
		"2001:db8::11 is used by another host":                  problem.FloatingIPConflict,
	} {
		e2ekit.WaitFor(t, e2ekit.Timeout, detail, func() error {
			problems := c.Status(0).Problems
			if !slices.ContainsFunc(problems, func(p api.Problem) bool { return p.Code == code && strings.Contains(p.Detail, detail) }) {
				return fmt.Errorf("the problems are %s", localcluster.Problems(problems))
			}
			return nil
		})
	}
	if hosts := c.Holders()[1]; len(hosts) > 0 {
		t.Errorf("the hosts %v have an address that was removed from the setting", hosts)
	}
	c.RunIP("addr del 192.0.2.11/24 dev lan")
	e2ekit.WaitFor(t, e2ekit.Timeout, "a replica to take the address that is now free", func() error { return requestOnce(new(net.Dialer), "192.0.2.11:8080") })
	if c.StopReplica(1); !strings.Contains(c.RunIP("-n lb2 addr show eth0"), "192.0.2.12/32") {
		t.Error("lb2 deleted its permanent address")
	}
}

// A host that forwards packets, as Docker hosts do, must not remember the previous holder. Otherwise the
// two hosts would pass a SYN back and forth during the next move, and the client would get an ICMP error.
func TestCheckFloatingIPMovesBetweenForwardingHosts(t *testing.T) {
	t.Parallel()
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	c := startSharedAddressCluster(t, byQuorate)
	for _, r := range c.Replicas {
		c.RunIP("netns exec %s sysctl -q -w net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1", r.Name)
	}
	holder := c.settle()
	next := (holder + 1) % 3
	var loads [2]*loadgen.Load
	for family, address := range e2ekit.SharedAddresses {
		loads[family] = loadgen.Start(t, connectingLoad(new(net.Dialer), net.JoinHostPort(address, "8080")))
	}
	for range 10 {
		for _, address := range e2ekit.SharedAddresses {
			// This is the entry that a host has after it has forwarded a packet to the holder.
			mac := strings.Fields(c.RunIP("-n %s -brief link show eth0", c.Replicas[holder].Name))[2]
			c.RunIP("-n %s neigh replace %s dev eth0 lladdr %s nud stale", c.Replicas[next].Name, address, mac)
			c.mustRunCLI(holder, "floating-ips", "move", address, c.Replicas[next].Name)
			if entry := c.RunIP("-n %s neigh show %s", c.Replicas[next].Name, address); strings.Contains(entry, mac) {
				t.Errorf("the new holder still has a neighbor entry for the previous one: %s", entry)
			}
		}
		holder, next = next, holder
	}
	for family, load := range loads {
		t.Logf("figure: %s: %s", addressFamilies[family], load.Stop())
	}
}
