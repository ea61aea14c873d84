//go:build check

package dns01

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// The zones of every name server. The second receives delegated challenges.
const (
	siteZone      = "shop.example"
	delegatedZone = "acme.example"
)

var lastNameServer atomic.Int32

// newServerAddress adds an address to the loopback interface, because name servers need port 53. It refuses to do
// so outside an empty network namespace.
func newServerAddress(t *testing.T) string {
	t.Helper()
	interfaces, err := net.Interfaces()
	for _, x := range interfaces {
		if x.Flags&net.FlagUp != 0 && x.Flags&net.FlagLoopback == 0 {
			err = fmt.Errorf("%s is up", x.Name)
		}
	}
	if err != nil {
		t.Fatalf("this test needs its own network namespace; run make suite NAME=check-dns-01: %v", err)
	}
	ip := fmt.Sprintf("127.53.0.%d", lastNameServer.Add(1))
	runProgram(t, "ip", "address", "add", ip+"/32", "dev", "lo")
	return ip
}

func runProgram(t *testing.T, program string, args ...string) string {
	t.Helper()
	cmd := exec.Command(program, args...)
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, output)
	}
	return string(output)
}

func writeFile(t *testing.T, name, text string) string {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	return name
}

// A bind is a running BIND with siteZone and delegatedZone.
type bind struct {
	t       *testing.T
	ip, dir string
	keyFile string // of a primary
	process *localcluster.Process
}

func (b *bind) address() string { return b.ip + ":53" }

// startPrimary starts a primary server whose zones have the given further name servers, by IP address. The records
// are added to siteZone.
func startPrimary(t *testing.T, secondaries []string, records ...string) *bind {
	b := &bind{t: t, ip: newServerAddress(t), dir: t.TempDir()}
	b.keyFile = writeFile(t, filepath.Join(b.dir, "tsig.key"), runProgram(t, "tsig-keygen", "quorate"))
	text := "$TTL 300\n@ SOA ns0 ops 1 3600 3600 86400 300\n"
	for i, ip := range append([]string{b.ip}, secondaries...) {
		text += fmt.Sprintf("@ NS ns%d\nns%d A %s\n", i, i, ip)
	}
	writeFile(t, filepath.Join(b.dir, delegatedZone), text)
	writeFile(t, filepath.Join(b.dir, siteZone), text+strings.Join(records, "\n")+"\n")
	b.configure(`include "`+b.keyFile+`";`, "recursion no;", "type primary; update-policy { grant quorate zonesub TXT; };")
	b.start()
	return b
}

// startSecondary starts a server that copies the zones only when notify is called.
func startSecondary(t *testing.T, ip string, primary *bind) *bind {
	b := &bind{t: t, ip: ip, dir: t.TempDir()}
	b.configure("", "recursion no;", "type secondary; primaries { "+primary.ip+"; }; allow-notify { any; };")
	b.start()
	return b
}

// startResolver starts a caching resolver for the zones of a primary. It follows CNAME records between them.
func startResolver(t *testing.T, primary *bind) *bind {
	b := &bind{t: t, ip: newServerAddress(t), dir: t.TempDir()}
	b.configure("", "recursion yes; allow-recursion { any; }; forward only; forwarders { "+primary.ip+"; };", "")
	b.start()
	return b
}

// configure writes named.conf. Without zoneOptions, the server has no zones.
func (b *bind) configure(statements, options, zoneOptions string) {
	text := fmt.Sprintf(`options { directory %q; pid-file none; session-keyfile none; listen-on { %s; }; listen-on-v6 { none; };
	%s notify no; dnssec-validation no; allow-transfer { any; }; };
controls { };
%s
`, b.dir, b.ip, options, statements)
	for _, zone := range []string{siteZone, delegatedZone} {
		if zoneOptions != "" {
			text += fmt.Sprintf("zone %q { file %q; %s };\n", zone, zone, zoneOptions)
		}
	}
	writeFile(b.t, filepath.Join(b.dir, "named.conf"), text)
}

func (b *bind) start() {
	process, err := localcluster.Start(exec.Command("named", "-g", "-n", "1", "-c", filepath.Join(b.dir, "named.conf")), filepath.Join(b.dir, "log"))
	if err != nil {
		b.t.Fatal(err)
	}
	b.process = process
	b.t.Cleanup(func() {
		process.Kill()
		if b.t.Failed() {
			b.t.Logf("the end of the log of BIND at %s:\n%s", b.ip, process.Said(15))
		}
	})
	for _, zone := range []string{siteZone, delegatedZone} {
		e2ekit.WaitFor(b.t, e2ekit.Timeout, "BIND to load "+zone, func() error {
			response, err := dns.Exchange(new(dns.Msg).SetQuestion(zone+".", dns.TypeSOA), b.address())
			if err == nil && len(response.Answer) == 0 {
				err = fmt.Errorf("it responds with %s", dns.RcodeToString[response.Rcode])
			}
			return err
		})
	}
}

func (b *bind) notify() {
	if _, err := dns.Exchange(new(dns.Msg).SetNotify(siteZone+"."), b.address()); err != nil {
		b.t.Fatal(err)
	}
}

// awaitValues waits until both zones together have n TXT values, and returns them with their names.
func (b *bind) awaitValues(n int) (values []string) {
	b.t.Helper()
	e2ekit.WaitFor(b.t, e2ekit.Timeout+time.Minute, fmt.Sprint(n, " TXT values"), func() error {
		values = nil
		for _, zone := range []string{siteZone, delegatedZone} {
			envelopes, err := new(dns.Transfer).In(new(dns.Msg).SetAxfr(zone+"."), b.address())
			if err != nil {
				return err
			}
			for envelope := range envelopes {
				if envelope.Error != nil {
					return envelope.Error
				}
				for _, rr := range envelope.RR {
					if txt, ok := rr.(*dns.TXT); ok {
						values = append(values, txt.Hdr.Name+" "+txt.Txt[0])
					}
				}
			}
		}
		if len(values) != n {
			return fmt.Errorf("the zones have %q", values)
		}
		return nil
	})
	return values
}
