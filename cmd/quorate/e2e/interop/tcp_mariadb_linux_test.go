//go:build check

package interop

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

const mariaDBRecipe = "MySQL and MariaDB"

// A mariaDB is a server that blocks a host after three connections in a row without a login.
// It exempts 127.0.0.1, which is why these tests need several hosts.
type mariaDB struct {
	*appserver.Process
	address, dir string
}

// startMariaDBPair starts the two servers of the recipe, and returns the replicas without starting them.
func startMariaDBPair(t *testing.T) (h *tcpHosts, active, standby *mariaDB) {
	h = newTCPHosts(t, "192.0.2.41", "192.0.2.42")
	h.Set = append(h.Set, fmt.Sprint("upstream.health.interval=", mariaDBCheckInterval()))
	active = &mariaDB{address: "192.0.2.41", dir: h.serverDir("mysql-1")}
	standby = &mariaDB{address: "192.0.2.42", dir: h.serverDir("mysql-2")}
	for _, server := range []*mariaDB{active, standby} {
		outputOf(t, "", "mariadb-install-db", "--no-defaults", "--datadir="+server.dir+"/data", "--skip-test-db", "--innodb-log-file-size=8M")
		server.start(t)
		outputOf(t, "", "mariadb", server.asAdministrator("CREATE USER app")...)
	}
	return h, active, standby
}

// mariaDBCheckInterval returns upstream.health.interval, which has its default in the full form.
func mariaDBCheckInterval() time.Duration { return testenv.IfShort(time.Second, 5*time.Second) }

func (m *mariaDB) start(t *testing.T) {
	m.Process = appserver.StartProcess(t, "MariaDB at "+m.address, exec.Command("mariadbd", "--no-defaults", "--user=root",
		"--datadir="+m.dir+"/data", "--socket="+m.dir+"/socket", "--bind-address="+m.address, "--innodb-log-file-size=8M", "--max-connect-errors=3"))
	e2ekit.WaitFor(t, e2ekit.Timeout, m.Name+" to start", func() error { return exec.Command("mariadb", m.asAdministrator("SELECT 1")...).Run() })
}

// asAdministrator returns the arguments with which the client runs a statement over the Unix socket.
func (m *mariaDB) asAdministrator(statement string) []string {
	return []string{"--no-defaults", "--socket=" + m.dir + "/socket", "--skip-column-names", "--execute=" + statement}
}

// abortedConnections returns the number of connections that have ended without a login.
func (m *mariaDB) abortedConnections() string {
	const query = "SELECT variable_value FROM information_schema.global_status WHERE variable_name = 'Aborted_connects'"
	return outputOf(m.T, "", "mariadb", m.asAdministrator(query)...)
}

// mariaDBClient returns the arguments of a client that connects through a replica.
func mariaDBClient(replica string, more ...string) []string {
	return append([]string{"--no-defaults", "--host=" + replica, "--user=app", "--skip-column-names", "--unbuffered", "--skip-reconnect"}, more...)
}

const serverAddressQuery = "SELECT @@bind_address;"

// checkLogins checks that a new client of each replica reaches the server at its first attempt.
func (m *mariaDB) checkLogins(h *tcpHosts) {
	m.T.Helper()
	for _, replica := range h.IPs {
		if got := outputOf(m.T, serverAddressQuery, "mariadb", mariaDBClient(replica)...); got != m.address {
			m.T.Errorf("a client of %s has reached %s, want %s", replica, got, m.address)
		}
	}
}

// After an idle period, the test follows the recipe through a failover and back.
func TestCheckTCPMariaDBBlocksNoIdleReplica(t *testing.T) {
	t.Parallel()
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	h, active, standby := startMariaDBPair(t)
	h.start(tcpRecipe(t, mariaDBRecipe))
	h.AwaitWorkersUp("mysql-1")
	idle := 10 * mariaDBCheckInterval()
	time.Sleep(idle)
	h.Add("connections without a login", "%s and %s in %s", active.abortedConnections(), standby.abortedConnections(), idle)
	h.awaitNoProblems()
	h.WantOutput("status", 0, "Healthy", "2 workers, 2 available")
	active.checkLogins(h)

	active.Kill()
	killed := time.Now()
	standby.checkLogins(h)
	h.Add("three logins after the kill", "%s", time.Since(killed).Round(time.Millisecond))
	h.awaitStatus(0, "mysql-1: no replica can connect")
	open := startLineClient(t, "mariadb", mariaDBClient(h.IPs[1])...)
	_, err := open.exchange(serverAddressQuery)
	h.Must(err)

	h.WantOutput("hold mysql-1", 0)
	active.start(t)
	time.Sleep(idle / 2)
	standby.checkLogins(h)

	h.WantOutput("release mysql-1", 0)
	h.AwaitWorkersUp("mysql-1")
	held := time.Now()
	h.WantOutput("hold mysql-2", 0)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the hold to close the connection", func() error {
		if server, err := open.exchange(serverAddressQuery); err == nil {
			return fmt.Errorf("still connected to %s", server)
		}
		return nil
	})
	h.Add("connection closed after the hold", "%s", time.Since(held).Round(time.Millisecond))
	active.checkLogins(h)
}

// This is the control of the previous test: the servers do block a replica that checks by connecting.
func TestCheckTCPMariaDBBlocksConnectCheck(t *testing.T) {
	t.Parallel()
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	h, _, _ := startMariaDBPair(t)
	h.start(tcpRecipe(t, mariaDBRecipe) + "  applications: [{context: \"/tcp:mysql\", connect_check: true}]\n")
	time.Sleep(10 * mariaDBCheckInterval())
	for _, replica := range h.IPs {
		out, _ := exec.Command("mariadb", mariaDBClient(replica, "--execute="+serverAddressQuery)...).CombinedOutput()
		if !strings.Contains(string(out), "is blocked because of many connection errors") {
			t.Errorf("%s is not blocked: %s", replica, out)
		}
	}
}
