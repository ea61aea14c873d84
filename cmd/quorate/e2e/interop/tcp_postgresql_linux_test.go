//go:build check

package interop

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// postgreSQLPrograms returns the directory of the server's programs.
func postgreSQLPrograms(t *testing.T) string {
	dirs, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if len(dirs) == 0 {
		t.Fatal("PostgreSQL is not installed; run .ci/install check")
	}
	return dirs[0]
}

// psqlArgs returns the arguments with which psql runs a statement.
func psqlArgs(host, statement string) []string {
	return []string{"-X", "-At", "-h", host, "-U", "app", "-d", "postgres", "-c", statement}
}

// psql cancels a query on a second connection, which must reach the server of the first.
func TestCheckTCPCancellationsReachTheirServer(t *testing.T) {
	t.Parallel()
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	servers := []string{"192.0.2.31", "192.0.2.32"}
	h := newTCPHosts(t, servers...)
	programs := postgreSQLPrograms(t)
	for _, address := range servers {
		dir := h.serverDir(address)
		outputOf(t, "", "setpriv", asNobody(programs+"/initdb", "-D", dir+"/data", "--username=app", "--auth=trust", "--no-sync")...)
		h.WriteFile(dir+"/data/pg_hba.conf", "host all all 192.0.2.0/24 trust\n")
		appserver.StartProcess(t, "PostgreSQL at "+address, exec.Command("setpriv", asNobody(programs+"/postgres", "-D", dir+"/data",
			"-h", address, "-k", dir, "-F", "-c", "dynamic_shared_memory_type=mmap")...))
		e2ekit.WaitFor(t, e2ekit.Timeout, "PostgreSQL to start", func() error { return exec.Command("pg_isready", "-h", address).Run() })
	}
	h.start(`traffic:
  listeners: ["0.0.0.0:8080", {address: "0.0.0.0:5432", balancer: pg}]
shared:
  workers:
    - {name: pg-1, url: "tcp://192.0.2.31:5432", balancer: pg}
    - {name: pg-2, url: "tcp://192.0.2.32:5432", balancer: pg}
  applications:
    - {context: "/tcp:pg", balancing: client_hash}
`)
	h.AwaitWorkersUp("pg-1", "pg-2")

	const cancellations = 30
	perServer := map[string]int{}
	for i := range cancellations {
		// psql cannot choose its source address, so a route does.
		client, replica := fmt.Sprint("192.0.2.", 100+i), h.IPs[i%len(h.IPs)]
		h.RunIP("addr add %s/24 dev lan", client)
		h.RunIP("route replace %s dev lan src %s", replica, client)
		perServer[cancelQuery(t, replica)]++
	}
	h.Add("cancellations by server", "%v", perServer)
	if len(perServer) != len(servers) {
		t.Errorf("the clients have reached %v, want both servers", perServer)
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "two successful connections for each cancellation", func() error {
		if got := h.loggedStatuses(); !maps.Equal(got, map[int]int{http.StatusOK: 2 * cancellations}) {
			return fmt.Errorf("the access logs have the statuses %v", got)
		}
		return nil
	})
	for i, r := range h.Replicas {
		if failed := h.Metric(i, "quorate_application_outcomes_total", `failed="true"`); failed > 0 {
			t.Errorf("%s counts %v failures", r.Name, failed)
		}
	}
	h.WantOutput("status", 0)
}

// cancelQuery interrupts psql during a query, checks that the query ends, and returns the server's address.
func cancelQuery(t *testing.T, replica string) (server string) {
	const query = "DO $$ BEGIN RAISE NOTICE 'running on %', host(inet_server_addr()); PERFORM pg_sleep(600); END $$"
	psql := appserver.StartProcess(t, "psql", exec.Command("psql", psqlArgs(replica, query)...))
	awaitOutput := func(text string) (rest string) {
		e2ekit.WaitFor(t, e2ekit.Timeout, "psql to print "+text, func() error {
			out, found := appserver.ReadText(t, psql.LogFile), false
			if _, rest, found = strings.Cut(out, text); !found {
				return fmt.Errorf("it has printed %q", out)
			}
			return nil
		})
		return rest
	}
	server = strings.TrimSpace(awaitOutput("running on "))
	appserver.Must(t, psql.Cmd.Process.Signal(os.Interrupt))
	awaitOutput("canceling statement due to user request")
	return server
}

// patroniConfig takes a server's name, address and directory, and the directory of PostgreSQL's programs.
const patroniConfig = `scope: pg
name: %[1]s
restapi: {listen: "%[2]s:8008", connect_address: "%[2]s:8008"}
etcd3: {host: "127.0.0.1:2379"}
watchdog: {mode: "off"}
bootstrap:
  initdb: [no-sync]
  dcs: {ttl: 20, loop_wait: 2, retry_timeout: 9}
postgresql:
  listen: "%[2]s:5432"
  connect_address: "%[2]s:5432"
  data_dir: %[3]s/data
  pgpass: %[3]s/pgpass
  bin_dir: %[4]s
  use_pg_rewind: true
  basebackup: {checkpoint: fast}
  authentication: {superuser: {username: app}, replication: {username: replicator}}
  pg_hba: [host all all 192.0.2.0/24 trust, host replication all 192.0.2.0/24 trust]
  parameters: {unix_socket_directories: %[3]s, shared_buffers: 16MB, dynamic_shared_memory_type: mmap}
`

// patroniServers holds the addresses of the recipe's servers by name.
var patroniServers = map[string]string{"pg-1": "192.0.2.31", "pg-2": "192.0.2.32", "pg-3": "192.0.2.33"}

// startPatroni starts a server in a PID namespace of its own, so that a kill also ends its PostgreSQL.
func startPatroni(h *tcpHosts, name string) *appserver.Process {
	dir := h.serverDir(name)
	config := fmt.Sprintf(patroniConfig, name, patroniServers[name], dir, postgreSQLPrograms(h.t))
	h.Must(os.WriteFile(dir+"/patroni.yaml", []byte(config), 0o644))
	isolated := []string{"--pid", "--ipc", "--fork", "--mount-proc", "setpriv"}
	cmd := exec.Command("unshare", slices.Concat(isolated, asNobody("patroni", dir+"/patroni.yaml"))...)
	cmd.Dir = dir
	return appserver.StartProcess(h.t, name, cmd)
}

// awaitPatroniRoles waits until one server is the primary and the others replicate from it.
func awaitPatroniRoles(t *testing.T, primary string) {
	e2ekit.WaitFor(t, 2*e2ekit.Timeout, primary+" to have two standbys", func() error {
		const query = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'"
		if out, _ := exec.Command("psql", psqlArgs(patroniServers[primary], query)...).CombinedOutput(); string(out) != "2\n" {
			return fmt.Errorf("standbys: %s", out)
		}
		return nil
	})
}

// switchOver asks Patroni to move the primary role. It refuses until it has seen that the candidate is healthy.
func switchOver(t *testing.T, from, to string) {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	e2ekit.WaitFor(t, e2ekit.Timeout, "the switchover to "+to, func() error {
		body := strings.NewReader(fmt.Sprintf(`{"leader": %q, "candidate": %q}`, from, to))
		response, err := client.Post("http://"+patroniServers[from]+":8008/switchover", "application/json", body)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode == http.StatusPreconditionFailed {
			return fmt.Errorf("the response is %s", response.Status)
		}
		return nil
	})
}

// A pool of ten follows the primary. It replaces a connection only when that has been closed.
func TestCheckTCPPoolFollowsPatroni(t *testing.T) {
	t.Parallel()
	if !e2ekit.InNamespaces() {
		t.Logf("in namespaces of its own:\n%s", e2ekit.OutputInNamespaces(t, 15*time.Minute))
		return
	}
	names := slices.Sorted(maps.Keys(patroniServers))
	h := newTCPHosts(t, slices.Collect(maps.Values(patroniServers))...)
	appserver.StartProcess(t, "etcd", exec.Command("etcd", "--data-dir", h.serverDir("etcd")+"/data",
		"--listen-client-urls", "http://127.0.0.1:2379", "--advertise-client-urls", "http://127.0.0.1:2379"))
	h.awaitListener("127.0.0.1:2379")
	primary := names[0]
	servers := map[string]*appserver.Process{primary: startPatroni(h, primary)}
	e2ekit.WaitFor(t, 2*e2ekit.Timeout, "the first primary", func() error {
		return exec.Command("psql", psqlArgs(patroniServers[primary], "CREATE TABLE writes ()")...).Run()
	})
	for _, name := range names[1:] {
		servers[name] = startPatroni(h, name)
	}
	awaitPatroniRoles(t, primary)
	h.start(tcpRecipe(t, "PostgreSQL with Patroni"))
	h.awaitStatus(0, "Healthy", "3 workers, 1 available")
	h.awaitNoProblems()

	// A writer that bypasses the replicas shows when its server is promoted, to within writeInterval.
	var pool []*postgreSQLWriter
	direct := map[string]*postgreSQLWriter{}
	for i := range 10 {
		pool = append(pool, startPostgreSQLWriter(t, h.IPs[i%len(h.IPs)]))
	}
	for name, address := range patroniServers {
		direct[name] = startPostgreSQLWriter(t, address)
	}
	// awaitPool waits until the whole pool writes to the server that has been promoted since an event.
	awaitPool := func(event string, began time.Time) {
		former, promoted := primary, time.Time{}
		e2ekit.WaitFor(t, 2*e2ekit.Timeout, "a promotion after "+event, func() error {
			for name, writer := range direct {
				if at, ok := writer.firstWrite(patroniServers[name], began); ok && name != former {
					primary, promoted = name, at
					return nil
				}
			}
			return fmt.Errorf("no server has replaced %s", former)
		})
		var delays []time.Duration
		for i, writer := range pool {
			e2ekit.WaitFor(t, e2ekit.Timeout, fmt.Sprint("connection ", i, " to write after ", event), func() error {
				at, ok := writer.firstWrite(patroniServers[primary], began)
				if !ok {
					return fmt.Errorf("no write to %s: %v", primary, writer.lastError())
				}
				delays = append(delays, at.Sub(promoted).Round(time.Millisecond))
				return nil
			})
		}
		h.Add(event, "the pool writes %s to %s after the promotion of %s, which has taken %s",
			slices.Min(delays), slices.Max(delays), primary, promoted.Sub(began).Round(time.Second))
	}

	for i := range testenv.IfShort(2, 5) {
		began := time.Now()
		switchOver(t, primary, names[(i+1)%len(names)])
		awaitPool(fmt.Sprint("switchover ", i+1), began)
		awaitPatroniRoles(t, primary)
		// Connections have failed while there was no primary, which the status reports for a minute.
		h.awaitNoProblems(problem.ApplicationFailing)
	}
	killed := primary
	servers[killed].Kill()
	awaitPool("the kill", time.Now())
	// The status reports the dead server, but the service is no longer degraded.
	h.awaitStatus(0, killed)
	resets := 0
	for i := range h.Replicas {
		resets += len(h.LogLines(i, "client connections closed"))
	}
	h.Add("resets of a former primary's connections", "%d", resets)
}
