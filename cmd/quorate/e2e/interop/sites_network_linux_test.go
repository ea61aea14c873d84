//go:build check

package interop

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// This file simulates two sites. Each host is a network namespace, and each site is a bridge. The
// test's own namespace is the router between them, so the test reaches both sites during a cut.

// namespacesVariable is set in the process that runInNamespaces starts.
const namespacesVariable = "QUORATE_SITES_CHILD"

func isInNamespaces() bool { return os.Getenv(namespacesVariable) != "" }

// runInNamespaces runs the calling test again in new PID, mount and network namespaces, with additional
// environment variables. Everything that the test creates disappears with the namespaces.
func runInNamespaces(t *testing.T, env ...string) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	runtime.LockOSThread() // the kernel kills the child when this thread exits
	defer runtime.UnlockOSThread()
	cmd := exec.CommandContext(t.Context(), self, "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(cmd.Environ(), namespacesVariable+"=1", "QUORATE_BINARY="+e2ekit.Binary, "TMPDIR="+t.TempDir())
	// A JVM names a file in /tmp after its process ID, which another namespace can also use.
	cmd.Env = append(append(cmd.Env, "JAVA_TOOL_OPTIONS=-XX:-UsePerfData"), env...)
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); err != nil {
		t.Errorf("in namespaces, which need root: %v", err)
	}
}

// A lan is the subnet of a site.
type lan struct {
	name   string
	prefix string // the first three bytes of its addresses
}

var (
	majoritySite = lan{"major", "192.0.2"}
	minoritySite = lan{"minor", "198.51.100"}
)

func (s lan) subnet() string  { return s.prefix + ".0/24" }
func (s lan) gateway() string { return s.prefix + ".254" }

// A siteNetwork connects the hosts of both sites.
type siteNetwork struct {
	t         *testing.T
	hostCount int
	hostsFile string // the content of /etc/hosts
}

// newSiteNetwork must be called in the process that runInNamespaces has started.
func newSiteNetwork(t *testing.T) *siteNetwork {
	t.Helper()
	n := &siteNetwork{t: t}
	n.must(syscall.Mount("none", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""))
	// Without a name server, no lookup waits for the router during a cut.
	for _, name := range []string{"hosts", "resolv.conf"} {
		file := filepath.Join(t.TempDir(), name)
		n.must(os.WriteFile(file, nil, 0o644))
		n.must(syscall.Mount(file, "/etc/"+name, "", syscall.MS_BIND, ""))
	}
	n.must(syscall.Mount("proc", "/proc", "proc", 0, ""))
	n.must(syscall.Mount("none", "/run", "tmpfs", 0, ""))
	hostname, err := os.Hostname()
	n.must(err)
	n.addName("127.0.0.1", "localhost "+hostname)
	n.ip("link set lo up")
	for i, s := range []lan{majoritySite, minoritySite} {
		n.ip("link add name %s address 02:00:00:00:00:%02x up type bridge", s.name, i+1) // otherwise the address changes with the ports
		n.ip("addr add %s/24 dev %s", s.gateway(), s.name)
	}
	n.heal()
	return n
}

func (n *siteNetwork) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// ip runs ip(8) with the formatted arguments.
func (n *siteNetwork) ip(format string, args ...any) {
	n.t.Helper()
	line := fmt.Sprintf(format, args...)
	out, err := exec.Command("ip", strings.Fields(line)...).CombinedOutput()
	if err != nil {
		n.t.Fatalf("ip %s: %v: %s", line, err, out)
	}
}

func (n *siteNetwork) addName(address, name string) {
	n.hostsFile += address + " " + name + "\n"
	n.must(os.WriteFile("/etc/hosts", []byte(n.hostsFile), 0o644))
}

// cut makes the router drop all packets between the sites. Linux sends no ICMP error for a packet
// that it may not forward, so the senders keep retransmitting.
func (n *siteNetwork) cut() { n.setForwarding("0") }

func (n *siteNetwork) heal() { n.setForwarding("1") }

func (n *siteNetwork) setForwarding(value string) {
	n.must(os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte(value), 0))
}

// A siteHost is a network namespace with one address.
type siteHost struct {
	network       *siteNetwork
	site          lan
	name, address string
}

func (n *siteNetwork) addHost(s lan) *siteHost {
	n.t.Helper()
	n.hostCount++
	h := &siteHost{n, s, fmt.Sprint("host", n.hostCount), fmt.Sprint(s.prefix, ".", n.hostCount)}
	n.ip("netns add %s", h.name)
	n.ip("link add name %s master %s up type veth peer name eth0 netns %[1]s", h.name, s.name)
	n.ip("-n %s link set lo up", h.name)
	n.ip("-n %s link set eth0 up", h.name)
	n.ip("-n %s addr add %s/24 dev eth0", h.name, h.address)
	n.ip("-n %s route add default via %s", h.name, s.gateway())
	n.addName(h.address, h.name)
	return h
}

// run calls f on the host. The processes and sockets that f itself creates stay there.
func (h *siteHost) run(f func()) {
	n := h.network
	runtime.LockOSThread()
	router, err := os.Open("/proc/thread-self/ns/net")
	n.must(err)
	defer router.Close()
	host, err := os.Open("/run/netns/" + h.name)
	n.must(err)
	defer host.Close()
	n.must(unix.Setns(int(host.Fd()), unix.CLONE_NEWNET))
	defer func() {
		n.must(unix.Setns(int(router.Fd()), unix.CLONE_NEWNET))
		runtime.UnlockOSThread()
	}()
	f()
}
