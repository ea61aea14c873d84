package sitenet

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/test/nameserver"
)

// RoundTrip is a typical round-trip time between distant data centers.
const RoundTrip = 40 * time.Millisecond

// A Site is a subnet. With Network.ZonesSetting, it is also the zone of the same name.
type Site struct {
	Name   string
	prefix string // the first three bytes of its addresses
}

// The sites use the address ranges that RFC 5737 reserves for documentation.
var (
	DC1 = Site{"dc1", "192.0.2"}
	DC2 = Site{"dc2", "198.51.100"}
	DC3 = Site{"dc3", "203.0.113"}
)

// Subnet returns the site's addresses in CIDR notation.
func (s Site) Subnet() string { return s.prefix + ".0/24" }

func (s Site) gateway() string { return s.prefix + ".254" }

// A Network connects the hosts of all sites.
type Network struct {
	t         *testing.T
	sites     []Site
	dropRules []string // the routing rules of the current cuts
	hostCount int
	hostsFile string // the content of /etc/hosts

	lossPercent atomic.Int32
	lostPackets atomic.Int64
}

// New creates the sites, with the given round-trip time between any two of them. It must be called in
// the process that RunInNamespaces has started, and only once.
func New(t *testing.T, roundTrip time.Duration, sites ...Site) *Network {
	t.Helper()
	if !IsInNamespaces() {
		t.Fatal("sitenet.New would change the host's network: call RunInNamespaces first")
	}
	n := &Network{t: t, sites: sites}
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
	n.setSysctl("ip_forward", "1")
	// A delayed packet arrives on another interface than the one that leads to its sender.
	n.setSysctl("conf/all/rp_filter", "0")
	n.setSysctl("conf/default/rp_filter", "0")
	n.ip("link set lo up")
	for i, s := range sites {
		n.ip("link add name %s address 02:00:00:00:00:%02x up type bridge", s.Name, i+1) // otherwise the address changes with the ports
		n.ip("addr add %s/24 dev %s", s.gateway(), s.Name)
	}
	if roundTrip > 0 {
		n.delayForwarding(roundTrip / 2)
	}
	return n
}

func (n *Network) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// ip runs ip(8) with the formatted arguments.
func (n *Network) ip(format string, args ...any) {
	n.t.Helper()
	line := fmt.Sprintf(format, args...)
	out, err := exec.Command("ip", strings.Fields(line)...).CombinedOutput()
	if err != nil {
		n.t.Fatalf("ip %s: %v: %s", line, err, out)
	}
}

// setSysctl changes an IPv4 setting of the router's namespace.
func (n *Network) setSysctl(name, value string) {
	n.t.Helper()
	n.must(os.WriteFile("/proc/sys/net/ipv4/"+name, []byte(value), 0))
}

func (n *Network) addName(address, name string) {
	n.hostsFile += address + " " + name + "\n"
	n.must(os.WriteFile("/etc/hosts", []byte(n.hostsFile), 0o644))
}

// StartNameServer starts the name server of all hosts. It runs on the router, so no cut affects it.
func (n *Network) StartNameServer() *nameserver.Server {
	n.t.Helper()
	s, err := nameserver.Start(n.sites[0].gateway())
	n.must(err)
	n.t.Cleanup(s.Close)
	n.must(os.WriteFile("/etc/resolv.conf", s.ResolvConf(), 0o644)) // New has mounted a file of the test there
	return s
}

// Cut makes the router drop all packets between two sites. It sends no ICMP errors, so the senders
// keep retransmitting.
func (n *Network) Cut(a, b Site) {
	n.t.Helper()
	for _, direction := range [][2]Site{{a, b}, {b, a}} {
		rule := fmt.Sprintf("priority 10 iif %s to %s blackhole", direction[0].Name, direction[1].Subnet())
		if !slices.Contains(n.dropRules, rule) {
			n.ip("rule add %s", rule)
			n.dropRules = append(n.dropRules, rule)
		}
	}
}

// Isolate cuts a site off from all others.
func (n *Network) Isolate(s Site) {
	n.t.Helper()
	for _, other := range n.sites {
		if other != s {
			n.Cut(s, other)
		}
	}
}

// Heal ends all cuts.
func (n *Network) Heal() {
	n.t.Helper()
	for _, rule := range n.dropRules {
		n.ip("rule del %s", rule)
	}
	n.dropRules = nil
}

// A Host is a network namespace with one address.
type Host struct {
	Site    Site
	Address string
	name    string
	network *Network
}

// AddHost adds a host to a site.
func (n *Network) AddHost(s Site) *Host {
	n.t.Helper()
	n.hostCount++
	h := &Host{Site: s, Address: fmt.Sprint(s.prefix, ".", n.hostCount), name: fmt.Sprint("host", n.hostCount), network: n}
	n.ip("netns add %s", h.name)
	n.ip("link add name %s master %s up type veth peer name eth0 netns %[1]s", h.name, s.Name)
	n.ip("-n %s link set lo up", h.name)
	n.ip("-n %s link set eth0 up", h.name)
	n.ip("-n %s addr add %s/24 dev eth0", h.name, h.Address)
	n.ip("-n %s route add default via %s", h.name, s.gateway())
	n.addName(h.Address, h.name)
	return h
}

// AddAddress gives the host a further address, and returns it. The host's own connections do not use it.
func (h *Host) AddAddress() string {
	n := h.network
	n.hostCount++
	address := fmt.Sprint(h.Site.prefix, ".", n.hostCount)
	n.ip("-n %s addr add %s/32 dev eth0", h.name, address)
	return address
}

// RemoveAddress removes an address that AddAddress has returned.
func (h *Host) RemoveAddress(address string) {
	h.network.ip("-n %s addr del %s/32 dev eth0", h.name, address)
}

// Run calls f on the host. The processes and sockets that f itself creates stay there, unlike those
// of other goroutines that it starts.
func (h *Host) Run(f func()) {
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
