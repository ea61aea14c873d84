//go:build check

package zones

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/sitenet"
	"github.com/quorate/quorate/test/sitetest"
	"github.com/quorate/quorate/test/testenv"
)

var twoZones = []sitenet.Site{sitenet.DC1, sitenet.DC2}

// startTomcatZones starts a 2+1 layout with two Tomcats in each zone. One lists the replicas of its
// zone, and the other lists all.
func startTomcatZones(t *testing.T) (c *sitetest.Cluster, workers []*sitetest.Worker) {
	t.Helper()
	c = startZoneCluster(t, twoPlusOne)
	for _, s := range twoZones {
		workers = append(workers, c.AddTomcat(s, s.Name+"-own", c.ReplicasIn(s), "/shop"), c.AddTomcat(s, s.Name+"-all", c.Replicas, "/shop"))
	}
	for _, w := range workers {
		c.AwaitWorkersUp(w.Route)
	}
	return c, workers
}

// The measurement includes the start, when the replicas know nothing about the demand.
func TestCheckZonesEqualDemandStaysLocal(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	if !sitenet.IsInNamespaces() {
		sitenet.RunInNamespaces(t, sitetest.TomcatVariable+"="+appserver.BuildTomcat(t))
		return
	}
	c, _ := startTomcatZones(t)
	clients := startDemands(t,
		demand{sitenet.DC1, trafficAddressesIn(c, sitenet.DC1), 10, 5},
		demand{sitenet.DC2, trafficAddressesIn(c, sitenet.DC2), 10, 5})
	clients.runFor(time.Minute, 5000)
	all := clients.stop()
	wantUnharmed(t, all, "equal demand")
	if crossed := len(all.Where(crossesZones)); crossed*100 >= len(all) {
		t.Errorf("%d of %d requests crossed zones, want under 1%%", crossed, len(all))
	}
	wantZoneMetric(c, all, twoZones)
}

// wantZoneMetric checks that the replicas have counted the same requests between the zones as the clients.
func wantZoneMetric(c *sitetest.Cluster, all loadgen.Records, zones []sitenet.Site) {
	c.T.Helper()
	for _, from := range zones {
		for _, to := range zones {
			want := len(all.Where(sentFrom(from)).Where(servedIn(to)))
			labels := []string{`from="` + from.Name + `"`, `to="` + to.Name + `"`}
			e2ekit.WaitFor(c.T, e2ekit.Timeout, fmt.Sprint("the metric to count ", want, " requests with ", labels), func() error {
				got := 0
				for i := range c.Replicas {
					got += int(c.Metric(i, "quorate_zone_requests_total", labels...))
				}
				if got != want {
					return fmt.Errorf("it has %d", got)
				}
				return nil
			})
			c.T.Logf("figure: the clients and the metric count %d requests from %s to %s", want, from.Name, to.Name)
		}
	}
}

// A zone of a cluster must be no worse off than a balancer of its own. Each zone therefore also has an
// httpd that knows only the zone's Tomcats, and gets the same traffic. Sessions start before, during and
// after each cut, and some last throughout. QUORATE_CUTS selects the durations.
func TestCheckZonesCutsAgainstHTTPD(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	cuts := sitetest.SelectCuts(t, "10s,7m")
	if !sitenet.IsInNamespaces() {
		sitenet.RunInNamespaces(t, sitetest.TomcatVariable+"="+appserver.BuildTomcat(t))
		return
	}
	c, workers := startTomcatZones(t)
	var toQuorate, toHTTPD []demand
	for _, s := range twoZones {
		toQuorate = append(toQuorate, demand{s, trafficAddressesIn(c, s), 2, 20})
		toHTTPD = append(toHTTPD, demand{s, []string{startIndependentHTTPD(c, s, workers)}, 2, 20})
	}
	for _, cut := range cuts {
		stopSessions := c.StartSessions(workers...)
		quorate, httpd := startDemands(t, toQuorate...), startDemands(t, toHTTPD...)
		quorate.runFor(20*time.Second, 500)
		quorate.expectFailures()
		httpd.expectFailures()

		began := time.Now()
		c.Network.Isolate(sitetest.MinoritySite)
		healed := c.HealAfter(cut, began, workers)
		c.ObserveHeal(healed, c.RecoveryConditions(workers)...)

		stopSessions()
		got, limit := quorate.stop(), httpd.stop()
		t.Logf("figure: a cut of %s, quorate: %s", cut, got)
		t.Logf("figure: a cut of %s, httpd: %s", cut, limit)
		if len(got.Failed()) > len(limit.Failed()) || len(got.Moved()) > len(limit.Moved()) {
			t.Errorf("a cut of %s: quorate failed more requests or moved more sessions than httpd", cut)
		}
		for _, s := range twoZones {
			ours, theirs := got.Where(sentFrom(s)).Between(began, healed), limit.Where(sentFrom(s)).Between(began, healed)
			t.Logf("figure: during the cut in %s, quorate: %s", s.Name, ours)
			if len(ours.Started()) == 0 || len(theirs.Started()) == 0 {
				t.Errorf("%s started no session during the cut; httpd: %s", s.Name, theirs)
			}
		}
	}
}

// startIndependentHTTPD starts a balancer for the workers of one site, and returns its address. Debian
// has no mod_proxy_cluster, so it is mod_proxy_balancer with a fixed list.
func startIndependentHTTPD(c *sitetest.Cluster, s sitenet.Site, workers []*sitetest.Worker) (address string) {
	c.T.Helper()
	h, root := c.Network.AddHost(s), c.T.TempDir()
	address = h.Address + ":8080"
	var b strings.Builder
	for m := range strings.FieldsSeq("mpm_event authz_core proxy proxy_http proxy_balancer lbmethod_byrequests slotmem_shm") {
		fmt.Fprintf(&b, "LoadModule %s_module /usr/lib/apache2/modules/mod_%[1]s.so\n", m)
	}
	b.WriteString("DefaultRuntimeDir .\nPidFile httpd.pid\nErrorLog /dev/stderr\nServerName localhost\nUser www-data\nGroup www-data\n")
	b.WriteString("Listen " + address + "\nProxyPass /shop balancer://site/shop stickysession=JSESSIONID\n<Proxy balancer://site>\n")
	for _, w := range workers {
		if w.Host.Site == s {
			fmt.Fprintf(&b, "BalancerMember http://%s:8080 route=%s\n", w.Host.Address, w.Route)
		}
	}
	b.WriteString("</Proxy>\n")
	c.WriteFile(filepath.Join(root, "httpd.conf"), b.String())
	h.Run(func() {
		p, err := localcluster.Start(exec.Command("/usr/sbin/apache2", "-D", "FOREGROUND", "-d", root, "-f", "httpd.conf"), filepath.Join(root, "log"))
		c.Must(err)
		c.T.Cleanup(func() {
			if c.T.Failed() {
				c.T.Logf("httpd in %s:\n%s", s.Name, p.Said(5))
			}
			c.Must(p.Stop(e2ekit.Timeout))
		})
	})
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "httpd in "+s.Name, func() error {
		status, _, err := e2ekit.Get(address, "/shop/", "")
		if status != http.StatusOK {
			return fmt.Errorf("status %d, %v", status, err)
		}
		return nil
	})
	return address
}
