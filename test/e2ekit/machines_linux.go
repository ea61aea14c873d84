package e2ekit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/testenv"
)

// This file simulates separate hosts. Each replica has its own network namespace, with an address
// that the others can reach and a Docker-like bridge. /etc/hosts serves as the shared DNS.
//
//	if !RunInNamespaces(t) { return }   the rest of the test runs in new namespaces
//	m := NewMachines(t)                 lb1 to lb3, not yet started
//	m.SetDNS(false)                     names no longer resolve
//	m.SetAddress(i, "192.0.2.11")       host i changes its address

// RunInNamespaces re-executes the calling test in new PID, mount and network namespaces. It returns
// true in the child, and false in the parent once the child has exited. Everything that the test
// creates disappears with the namespaces.
func RunInNamespaces(t *testing.T) bool {
	t.Helper()
	if InNamespaces() {
		return true
	}
	t.Logf("in namespaces of its own:\n%s", OutputInNamespaces(t, 5*time.Minute))
	return false
}

const namespacesVariable = "QUORATE_E2E_APART"

// InNamespaces reports whether this process is the child that OutputInNamespaces started.
func InNamespaces() bool { return os.Getenv(namespacesVariable) != "" }

// OutputInNamespaces re-executes the calling test in new namespaces, and returns its output.
func OutputInNamespaces(t *testing.T, timeout time.Duration) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	runtime.LockOSThread() // the kernel kills the child when this thread exits
	defer runtime.UnlockOSThread()
	cmd := exec.CommandContext(t.Context(), self, append(testenv.RerunFlags(t), "-test.timeout="+timeout.String())...)
	cmd.Env = append(os.Environ(), namespacesVariable+"=1", "QUORATE_BINARY="+Binary, "TMPDIR="+t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%v (namespaces need root)", err)
	} else if text := string(out); !strings.Contains(text, "--- PASS: "+t.Name()+" (") || strings.Contains(text, "--- SKIP") {
		t.Error("the test was skipped or not selected in the child process")
	}
	return string(out)
}

// RunCommand runs a system command, which must succeed.
func RunCommand(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v: %s", name, strings.Join(args, " "), err, out)
	}
}

// Machines is a cluster whose replicas run on simulated hosts.
type Machines struct {
	*Cluster
	IPs   []string // the address of each host
	hosts string   // the file that is bind-mounted on /etc/hosts
}

// NewMachines prepares three hosts with one replica each. Clients and workers use 192.0.2.254.
func NewMachines(t *testing.T) *Machines {
	t.Helper()
	for _, m := range [][3]string{{"none", "/", ""}, {"proc", "/proc", "proc"}, {"none", "/run", "tmpfs"}} {
		flags := uintptr(0)
		if m[2] == "" {
			flags = syscall.MS_REC | syscall.MS_PRIVATE // keep later mounts private to this namespace
		}
		if err := syscall.Mount(m[0], m[1], m[2], flags, ""); err != nil {
			t.Fatalf("mount %s: %v", m[1], err)
		}
	}
	c := NewCluster(t, localcluster.Config{Set: []string{"admin.allowed_cidrs=192.0.2.0/24,127.0.0.1/32", "mcmp.allowed_cidrs=192.0.2.0/24"}})
	m := &Machines{c, make([]string, len(c.Replicas)), filepath.Join(c.Dir, "hosts")}
	c.WriteFile(m.hosts, "")
	c.Must(syscall.Mount(m.hosts, "/etc/hosts", "", syscall.MS_BIND, ""))
	ip := func(args ...string) {
		t.Helper()
		RunCommand(t, "ip", args...)
	}
	ip("link", "set", "lo", "up")
	ip("link", "add", "lan", "address", "02:00:00:00:00:fe", "type", "bridge") // otherwise the MAC address changes with the ports
	ip("addr", "add", "192.0.2.254/24", "dev", "lan")
	ip("link", "set", "lan", "up")
	c.Join = nil
	for _, r := range c.Replicas {
		c.Join = append(c.Join, r.Name+":7301")
	}
	nsenter, err := exec.LookPath("nsenter")
	c.Must(err)
	for i, r := range c.Replicas {
		ip("netns", "add", r.Name)
		for _, line := range []string{
			"-n NAME link set lo up",
			"-n NAME link add docker0 type bridge", // like Docker's bridge: listed first, same address on every host
			"-n NAME addr add 198.51.100.1/24 dev docker0",
			"-n NAME link set docker0 up",
			"link add NAME type veth peer name eth0 netns NAME",
			"link set NAME master lan up",
			"-n NAME link set eth0 up",
		} {
			ip(strings.Fields(strings.ReplaceAll(line, "NAME", r.Name))...)
		}
		r.Traffic, r.MCMP, r.Admin, r.Cluster, r.Gossip = ":8080", ":6666", ":7302", ":7300", ":7301"
		own := "" // lb1 advertises its name; the others detect their addresses
		if i == 0 {
			own = "  advertise_address: lb1\n"
		}
		c.WriteConfig(r, "  bootstrap_expect: 3\n"+own)
		r.Command = func(cmd *exec.Cmd) {
			cmd.Path, cmd.Args = nsenter, append([]string{nsenter, "--net=/run/netns/" + r.Name}, cmd.Args...)
		}
		m.SetAddress(i, fmt.Sprintf("192.0.2.%d", i+1))
	}
	return m
}

// SetAddress changes the address of host i.
func (m *Machines) SetAddress(i int, to string) {
	m.T.Helper()
	t, r := m.T.(*testing.T), m.Replicas[i]
	if m.IPs[i] != "" {
		RunCommand(t, "ip", "-n", r.Name, "addr", "del", m.IPs[i]+"/24", "dev", "eth0")
	}
	RunCommand(t, "ip", "-n", r.Name, "addr", "add", to+"/24", "dev", "eth0")
	m.IPs[i] = to
	r.Traffic, r.MCMP, r.Admin = to+":8080", to+":6666", to+":7302"
}

// SetDNS makes either all or none of the host names resolve.
func (m *Machines) SetDNS(works bool) {
	m.T.Helper()
	text := "127.0.0.1 localhost\n"
	for i, r := range m.Replicas {
		if works {
			text += m.IPs[i] + " " + r.Name + "\n"
		}
	}
	m.WriteFile(m.hosts, text)
}

// RunIP runs ip(8) with the formatted arguments, and returns its output.
func (m *Machines) RunIP(format string, args ...any) string {
	m.T.Helper()
	line := fmt.Sprintf(format, args...)
	out, err := exec.Command("ip", strings.Fields(line)...).CombinedOutput()
	if err != nil {
		m.T.Fatalf("ip %s: %v: %s", line, err, out)
	}
	return string(out)
}

// SharedAddresses are an IPv4 and an IPv6 address that can move between the hosts.
var SharedAddresses = [2]string{"192.0.2.10", "2001:db8::10"}

// Holders returns, for each of SharedAddresses, the hosts whose interface has it.
func (m *Machines) Holders() (hosts [2][]int) {
	for i, r := range m.Replicas {
		configured := m.RunIP("-n %s -brief addr show eth0", r.Name)
		for family, address := range SharedAddresses {
			if strings.Contains(configured, " "+address+"/") {
				hosts[family] = append(hosts[family], i)
			}
		}
	}
	return hosts
}

// Acquisitions returns how often a replica has acquired a floating IP address so far.
func (m *Machines) Acquisitions() int { return m.CountInLogs(".log", "floating IP acquired") }

// CountInLogs returns how often message occurs in the logs that are named after a host and end in
// suffix.
func (m *Machines) CountInLogs(suffix, message string) (n int) {
	for _, r := range m.Replicas {
		log, err := os.ReadFile(filepath.Join(m.Dir, r.Name+suffix))
		m.Must(err)
		n += strings.Count(string(log), message)
	}
	return n
}
