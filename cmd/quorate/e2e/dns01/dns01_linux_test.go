//go:build check

package dns01

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/test/acmecluster"
	"github.com/quorate/quorate/test/acmetest"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

const (
	wildcardHost  = "*." + siteZone
	challengeName = "_acme-challenge." + siteZone
	foreignRecord = "_acme-challenge TXT foreign"
)

// A dnsCluster is a cluster that orders the wildcard and its apex.
type dnsCluster struct{ *acmecluster.Cluster }

// startDNSCluster starts replicas that order the wildcard and its apex. The CA validates at caServer.
func startDNSCluster(t *testing.T, replicas int, caServer *bind, set ...string) dnsCluster {
	ca := acmetest.Start(t, acmetest.Options{DNSServer: caServer.address()})
	shared := acmecluster.Settings(ca, "shared.acme.hosts="+wildcardHost+","+siteZone, "shared.acme.challenges=dns-01")
	return dnsCluster{acmecluster.Start(t, ca, replicas, append(shared, set...)...)}
}

func updateSettings(primary *bind) []string {
	return []string{"acme.dns.server=" + primary.ip, "acme.dns.tsig_key_file=" + primary.keyFile, "acme.dns.resolvers=" + primary.ip}
}

// awaitBothNames waits until all running replicas serve the wildcard and its apex, and returns the serial numbers.
func (c dnsCluster) awaitBothNames() (serials string) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout+time.Minute, "both certificates on all replicas", func() error {
		for i, r := range c.Replicas {
			if !r.Running() {
				continue
			}
			serials = ""
			for _, host := range []string{"www." + siteZone, siteZone} {
				cert, err := c.ServedFor(i, host)
				if err != nil {
					return fmt.Errorf("%s: %w; the status has %+v", r.Name, err, c.Status(i).Certificates)
				}
				serials += cert.SerialNumber.String() + " "
			}
		}
		return nil
	})
	return serials
}

func (c dnsCluster) wantOrders(want int64) {
	c.T.Helper()
	if got := c.CA.Orders.Load(); got != want {
		c.T.Errorf("the CA has received %d orders, want %d", got, want)
	}
}

func wantOnlyForeignValue(t *testing.T, b *bind) {
	t.Helper()
	if got := b.awaitValues(1); got[0] != challengeName+". foreign" {
		t.Errorf("the zone has %q", got)
	}
}

// manualsCommand installs the manual's script, with a stand-in for the Azure CLI that sends updates to BIND.
func manualsCommand(t *testing.T, primary *bind) string {
	page, err := os.ReadFile(filepath.Join(e2ekit.Root, "docs", "acme.md"))
	script := regexp.MustCompile("(?s)```sh\n(#!/bin/sh.*?)```").FindSubmatch(page)
	if script == nil {
		t.Fatal("the manual has no script", err)
	}
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "az"), `#!/bin/sh -e
[ "$1" != login ] && [ "$5" != update ] || exit 0
case $5 in add-record) change=add ;; remove-record) change=delete ;; esac
printf 'server `+primary.ip+`\nzone %s\nupdate %s %s.%s 10 TXT "%s"\nsend\n' "$9" $change "${11}" "$9" "${12#--value=}" | nsupdate -k `+primary.keyFile+"\n")
	text := strings.Replace(string(script[1]), "zone=example.org", "PATH="+dir+":$PATH\nzone="+siteZone, 1)
	return writeFile(t, filepath.Join(dir, "acme-dns"), text)
}

// The zone has a wildcard CNAME, which must not be taken for a delegation.
func TestCheckDNS01WildcardAndApex(t *testing.T) {
	for _, provider := range []string{"update", "command"} {
		t.Run(provider, func(t *testing.T) {
			t.Parallel()
			primary := startPrimary(t, nil, "* CNAME lb.cloud.example.")
			set := updateSettings(primary)
			if provider == "command" {
				set = []string{"acme.dns.command=" + manualsCommand(t, primary), "acme.dns.resolvers=" + primary.ip}
			}
			c := startDNSCluster(t, 3, primary, set...)
			first := c.awaitBothNames()
			primary.awaitValues(0)
			c.wantOrders(2)
			c.MustRun(wildcardHost+" valid in 89d", "certificates")
			c.MustRun(wildcardHost+": certificate issued", "events")
			if problems := c.Status(0).Problems; len(problems) > 0 {
				t.Errorf("the status has %+v", problems)
			}

			c.MustRun("Ordering", "certificates", "renew", "*.SHOP.example")
			testenv.EventuallyWithin(t, time.Minute, "the renewal", func() bool { return c.awaitBothNames() != first })
			primary.awaitValues(0)
		})
	}
}

// The replica and the CA share a resolver, which would cache the absence of the record for five minutes.
func TestCheckDNS01DelegatedChallenge(t *testing.T) {
	t.Parallel()
	primary := startPrimary(t, nil, "_acme-challenge CNAME shop."+delegatedZone+".")
	resolver := startResolver(t, primary)
	c := startDNSCluster(t, 1, resolver, append(updateSettings(primary), "acme.dns.resolvers="+resolver.ip)...)
	c.awaitBothNames()
	primary.awaitValues(0)
}

// The CA asks the secondary, so a validation that starts too early fails.
func TestCheckDNS01LaggingSecondary(t *testing.T) {
	t.Parallel()
	ip := newServerAddress(t)
	primary := startPrimary(t, []string{ip})
	secondary := startSecondary(t, ip, primary)
	c := startDNSCluster(t, 1, secondary, updateSettings(primary)...)
	primary.awaitValues(2)
	time.Sleep(testenv.IfShort(10*time.Second, 30*time.Second))
	secondary.notify()
	c.awaitBothNames()
	primary.awaitValues(0)
	c.wantOrders(2)
	if failures := c.LogLines(0, "ACME attempt failed"); len(failures) > 0 {
		t.Errorf("attempts have failed: %v", failures)
	}
}

func TestCheckDNS01SplitHorizon(t *testing.T) {
	t.Parallel()
	public, internal := startPrimary(t, nil), startPrimary(t, nil)
	c := startDNSCluster(t, 1, public, append(updateSettings(public), "acme.dns.resolvers="+internal.ip, "acme.dns.propagation_timeout=1s")...)
	c.AwaitError(challengeName + " is not visible after 1s: ns0." + siteZone + " (" + internal.address() + ") responded with NXDOMAIN")
	c.AwaitError("set acme.dns.resolvers")

	c.Set = append(c.Set, "acme.dns.resolvers="+public.ip)
	c.StopReplica(0)
	c.StartReplica(0)
	c.AwaitHealthy(0)
	c.awaitBothNames()
	public.awaitValues(0)
	c.wantOrders(2)
}

// The leader is killed after it has added both values, while it asks the CA to validate them.
func TestCheckDNS01LeaderIsKilled(t *testing.T) {
	t.Parallel()
	primary := startPrimary(t, nil, foreignRecord)
	ca := acmetest.Start(t, acmetest.Options{DNSServer: primary.address()})
	var isKilled atomic.Bool
	ca.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		holds := strings.HasPrefix(r.URL.Path, acmetest.ChallengePath) && !isKilled.Load()
		if holds {
			io.Copy(io.Discard, r.Body) // only then does the server notice that the client has left
			<-r.Context().Done()
		}
		return holds
	})
	set := acmecluster.Settings(ca, "shared.acme.hosts="+wildcardHost+","+siteZone, "shared.acme.challenges=dns-01")
	c := dnsCluster{acmecluster.Start(t, ca, 3, append(set, updateSettings(primary)...)...)}
	primary.awaitValues(3)
	leader := c.LeaderIndex()
	c.KillReplica(leader)
	isKilled.Store(true)

	c.awaitBothNames()
	wantOnlyForeignValue(t, primary)
	c.wantOrders(2)
	c.StartReplica(leader)
	c.AwaitHealthy(0, 1, 2)
	c.awaitBothNames()
}

// renewUntilChallenged renews the wildcard until an attempt fails, and returns the serial numbers and the number of
// orders before that. One order in a hundred needs no challenge, because Pebble reuses an authorization.
func (c dnsCluster) renewUntilChallenged() (serials string, orders int64) {
	c.T.Helper()
	hasFailed := func() bool { return c.Status(0).Certificates[0].Failures > 0 }
	for range 5 {
		serials, orders = c.awaitBothNames(), c.CA.Orders.Load()
		c.MustRun("Ordering", "certificates", "renew", wildcardHost)
		testenv.EventuallyWithin(c.T, time.Minute, "the result", func() bool { return hasFailed() || c.awaitBothNames() != serials })
		if hasFailed() {
			return serials, orders
		}
	}
	c.T.Fatal("the renewals succeed despite the fault")
	return "", 0
}

// After each fault, the old certificate stays, and the status names the cause. The order is resumed, and the CA
// sees no failed validation.
func TestCheckDNS01Faults(t *testing.T) {
	type fault struct {
		begin func(b *bind, script string) // the command is used only if the fault is its own
		want  []string
	}
	replaceKey := func(name string) func(*bind, string) {
		return func(b *bind, _ string) { writeFile(b.t, b.keyFile, runProgram(b.t, "tsig-keygen", name)) }
	}
	replaceScript := func(text string) func(*bind, string) {
		return func(b *bind, script string) { writeFile(b.t, script, "#!/bin/sh\n"+text+"\n") }
	}
	for name, f := range map[string]fault{
		"wrong secret":  {replaceKey("quorate"), []string{":53 responded to the update of the zone shop.example with NOTAUTH and BADSIG"}},
		"unknown key":   {replaceKey("other"), []string{"NOTAUTH and BADKEY"}},
		"DNS is down":   {func(b *bind, _ string) { b.process.Kill() }, []string{"the resolver 127.53.0.", "did not respond"}},
		"command fails": {replaceScript("echo quota exceeded; exit 7"), []string{"acme-dns failed: exit status 7: quota exceeded"}},
		"command hangs": {replaceScript("sleep 600"), []string{"acme-dns failed: it was killed after 5s"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			primary := startPrimary(t, nil, foreignRecord)
			script, set := manualsCommand(t, primary), updateSettings(primary)
			if strings.HasPrefix(name, "command") {
				set = []string{"acme.dns.command=" + script, "acme.dns.command_timeout=5s", "acme.dns.resolvers=" + primary.ip}
			}
			c := startDNSCluster(t, 1, primary, set...)
			c.awaitBothNames()
			wantOnlyForeignValue(t, primary)
			originals := map[string][]byte{primary.keyFile: nil, script: nil}
			for file := range originals {
				text, err := os.ReadFile(file)
				c.Must(err)
				originals[file] = text
			}

			f.begin(primary, script)
			old, orders := c.renewUntilChallenged()
			failing := c.AwaitError(challengeName)
			_, output, _ := c.RunCLI(0, "status")
			status := strings.Join(strings.Fields(output), " ")
			isMissing := func(text string) bool { return !strings.Contains(status, text) }
			if slices.ContainsFunc(f.want, isMissing) || failing.RetryAt == nil {
				t.Errorf("want %q and a retry in the status:\n%s", f.want, output)
			}
			if c.awaitBothNames() != old {
				t.Error("the old certificates are gone")
			}

			for file, text := range originals {
				writeFile(t, file, string(text))
			}
			if !primary.process.Running() {
				primary.start()
			}
			testenv.EventuallyWithin(t, 2*time.Minute, "the retry", func() bool { return c.awaitBothNames() != old })
			wantOnlyForeignValue(t, primary)
			c.wantOrders(orders + 1)
		})
	}
}
