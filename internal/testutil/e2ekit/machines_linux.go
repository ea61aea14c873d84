//go:build check || soak

package e2e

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

	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// This file simulates separate hosts. Each replica has its own network namespace, with an address
// that the others can reach and a Docker-like bridge. /etc/hosts serves as the shared DNS.
//
//	if !runInNamespaces(t) { return }   the rest of the test runs in new namespaces
//	m := newMachines(t)                 lb1 to lb3, not yet started
//	m.setDNS(false)                     names no longer resolve
//	m.setAddress(i, "192.0.2.11")       host i changes its address

// runInNamespaces re-executes the calling test in new PID, mount and network namespaces. It returns
// true in the child, and false in the parent once the child has exited. Everything that the test
// creates disappears with the namespaces.
func runInNamespaces(t *testing.T) bool {
	t.Helper()
	if inNamespaces() {
		return true
	}
	t.Logf("in namespaces of its own:\n%s", outputInNamespaces(t, 5*time.Minute))
	return false
}

const namespacesVariable = "QUORATE_E2E_APART"

// inNamespaces reports whether this process is the child that outputInNamespaces started.
func inNamespaces() bool { return os.Getenv(namespacesVariable) != "" }

// outputInNamespaces re-executes the calling test in new namespaces, and returns its output.
func outputInNamespaces(t *testing.T, timeout time.Duration) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	runtime.LockOSThread() // the kernel kills the child when this thread exits
	defer runtime.UnlockOSThread()
	cmd := exec.CommandContext(t.Context(), self, "-test.v", "-test.timeout="+timeout.String(), "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), namespacesVariable+"=1", "QUORATE_BINARY="+e2ekit.Binary, "TMPDIR="+t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%v (namespaces need root)", err)
	} else if text := string(out); !strings.Contains(text, "--- PASS: "+t.Name()+" (") || strings.Contains(text, "--- SKIP") {
		t.Error("the test was skipped or not selected in the child process")
	}
	return string(out)
}

// runCommand runs a system command, which must succeed.
func runCommand(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v: %s", name, strings.Join(args, " "), err, out)
	}
}

type machines struct {
	*e2ekit.Cluster
	addresses []string // the address of each host
	hosts     string   // the file that is bind-mounted on /etc/hosts
}

// newMachines prepares three hosts with one replica each. Clients and workers use 192.0.2.254.
func newMachines(t *testing.T) *machines {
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
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"admin.allowed_cidrs=192.0.2.0/24,127.0.0.1/32", "mcmp.allowed_cidrs=192.0.2.0/24"}})
	m := &machines{c, make([]string, len(c.Replicas)), filepath.Join(c.Dir, "hosts")}
	c.WriteFile(m.hosts, "")
	c.Must(syscall.Mount(m.hosts, "/etc/hosts", "", syscall.MS_BIND, ""))
	ip := func(args ...string) {
		t.Helper()
		runCommand(t, "ip", args...)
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
		m.setAddress(i, fmt.Sprintf("192.0.2.%d", i+1))
	}
	return m
}

// setAddress changes the address of host i.
func (m *machines) setAddress(i int, to string) {
	m.T.Helper()
	t, r := m.T.(*testing.T), m.Replicas[i]
	if m.addresses[i] != "" {
		runCommand(t, "ip", "-n", r.Name, "addr", "del", m.addresses[i]+"/24", "dev", "eth0")
	}
	runCommand(t, "ip", "-n", r.Name, "addr", "add", to+"/24", "dev", "eth0")
	m.addresses[i] = to
	r.Traffic, r.MCMP, r.Admin = to+":8080", to+":6666", to+":7302"
}

// setDNS makes either all or none of the host names resolve.
func (m *machines) setDNS(works bool) {
	m.T.Helper()
	text := "127.0.0.1 localhost\n"
	for i, r := range m.Replicas {
		if works {
			text += m.addresses[i] + " " + r.Name + "\n"
		}
	}
	m.WriteFile(m.hosts, text)
}

// disk is a dedicated ext4 file system mounted on a directory.
type disk struct{ dir, image string }

// newDisk mounts an empty file system on dir.
func newDisk(t *testing.T, dir string) *disk {
	t.Helper()
	d := &disk{dir, dir + ".disk"}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	runCommand(t, "truncate", "-s", "256M", d.image)
	runCommand(t, "mkfs.ext4", "-q", d.image)
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	d.mount(t)
	return d
}

func (d *disk) mount(t *testing.T) {
	t.Helper()
	if out, err := exec.Command("mount", "-o", "loop,errors=remount-ro", d.image, d.dir).CombinedOutput(); err != nil {
		t.Fatalf("cannot mount a loop device: %s", out)
	}
}

// fail triggers a file system error, after which the kernel remounts the file system read-only.
func (d *disk) fail(t *testing.T) {
	t.Helper()
	device, err := exec.Command("findmnt", "-n", "-o", "SOURCE", d.dir).Output()
	if err == nil {
		err = os.WriteFile("/sys/fs/ext4/"+filepath.Base(strings.TrimSpace(string(device)))+"/trigger_fs_error", []byte("a test"), 0)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// repair checks the file system and mounts it again, as an operator would. A process that uses the
// old mount can keep running.
func (d *disk) repair(t *testing.T) {
	t.Helper()
	runCommand(t, "umount", "--lazy", d.dir)
	runCommand(t, "cp", "--sparse=always", d.image, d.image+"2") // the kernel still holds the original image
	d.image += "2"
	if out, err := exec.Command("e2fsck", "-fy", d.image).CombinedOutput(); err != nil && !strings.Contains(err.Error(), "exit status 1") {
		t.Fatalf("e2fsck: %v: %s", err, out) // exit code 1 means that errors were corrected
	}
	d.mount(t)
}
