package e2ekit

import (
	"net"
	"os/exec"
	"path/filepath"
)

// StartHAProxy runs HAProxy with the given lines in its only listen section, and returns its address.
func (c *Cluster) StartHAProxy(lines string) string {
	address, file := FreeAddress(c.T), filepath.Join(c.T.TempDir(), "haproxy.cfg")
	c.WriteFile(file, "defaults\n mode http\n timeout connect 10s\n timeout client 30s\n timeout server 30s\n"+
		"listen shop\n bind "+address+"\n http-reuse always\n"+lines)
	program, err := exec.LookPath("haproxy")
	if err != nil {
		program = "/usr/sbin/haproxy" // Debian omits sbin from an ordinary user's PATH
	}
	cmd := exec.Command(program, "-db", "-f", file)
	c.Must(cmd.Start())
	c.T.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	WaitFor(c.T, Timeout, "HAProxy to listen", func() error {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			conn.Close()
		}
		return err
	})
	return address
}
