package doctor

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/statusline"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/cmd/quorate/app/tls/listenertls"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/internal/hostport"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/tracing"
	"github.com/quorate/quorate/mcmp/advertise"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// Timeout is the maximum duration of `quorate doctor`. The slowest check waits for an
// advertisement, which is sent every 10 seconds by default.
const Timeout = 30 * time.Second

// A Replica holds what the checks and the support bundle need to know about a running replica.
type Replica struct {
	Config       *config.Config // as loaded at startup
	LatestConfig *config.Config // as most recently loaded
	Status       api.Status
	Workers      api.Workers
	Members      []raftnode.Member
	State        *fsm.State
	Table        *route.Table
	Certificates *listenertls.Certificates
	Gossip       *gossip.Gossip // nil on a standalone replica

	// The following fields are used only for the bundle.
	WriteVersion func(io.Writer) error
	Hashes       func() any // returns the recent state hashes
	Metrics      prometheus.Gatherer

	HistoryNotes []string // for a bundle: whose latest observations could not be fetched
}

// ExamineReplica runs the checks inside a replica, so that they use its user account, resource limits
// and network position. The findings are in the order of the checks.
func ExamineReplica(ctx context.Context, r *Replica) []api.Finding {
	ctx, cancel := context.WithTimeout(ctx, Timeout-2*time.Second)
	defer cancel()
	cluster, addresses := r.Status.Cluster, r.Status.Replica.Addresses
	x := &report{}
	x.runConcurrently(
		func(x *report) { x.checkDataDir(r.Config.Replica.DataDir) },
		func(x *report) { x.checkOpenFiles(r.Config.Traffic.Limits.Connections) },
		func(x *report) { x.checkConfiguration(r.Config) },
		func(x *report) { x.checkExpiry(r.Certificates.CurrentChains(), x.fail) },
		func(x *report) { x.checkCRLs(r.Certificates.CurrentCRLs()) },
		func(x *report) { x.checkListeners(addresses) },
		func(x *report) { x.checkCluster(r.Status) },
		func(x *report) { x.checkZones(r.Status, r.Members, r.State) },
		func(x *report) { x.checkFloatingIPs(r.Status) },
		func(x *report) { x.checkACME(r.Status) },
		func(x *report) { x.checkReplicas(ctx, r.Members, r.Gossip, &r.Status) },
		func(x *report) { x.checkJoin(cluster.ID != "", r.Gossip, r.Members) },
		func(x *report) { x.checkWorkers(r.Workers.Workers, r.Config.Replica.Name) },
		func(x *report) { x.checkWorkerLimit(len(r.Workers.Workers), r.State.Settings().MaxWorkers) },
		func(x *report) { x.checkSessions(r.Table.RoutelessSessions()) },
		func(x *report) { x.checkCookieConflicts(r.Table.CookieConflicts()) },
		func(x *report) { x.checkTracing(ctx, r.LatestConfig) },
		func(x *report) { x.checkAdvertising(ctx, r.Config, addresses.MCMP) },
	)
	return x.findings
}

// checkListeners connects to this replica's HTTP listeners. A connection to a TCP listener would reach a worker,
// or count as a client that was turned away.
func (x *report) checkListeners(addresses api.Addresses) {
	for _, address := range addresses.Traffic {
		if balancer := addresses.TCP[address]; balancer != "" {
			x.ok("traffic "+address, "forwards TCP to the balancer %s", balancer)
		} else if err := tryConnect(context.Background(), "tcp", address); err != nil {
			x.fail("traffic "+address, "%v", err)
		} else {
			x.ok("traffic "+address, "accepts connections")
		}
	}
}

// checkCluster reports the problems from `quorate status` with their remedies. It skips unreachable
// replicas and this replica's certificates, which checkReplicas and checkExpiry cover.
func (x *report) checkCluster(status api.Status) {
	k := status.Cluster
	found := k.ID == ""
	if found {
		what := "not formed"
		if f := k.Forming; f != nil && f.Expected > 1 {
			what += fmt.Sprintf(", %d of %d replicas found", f.Found, f.Expected)
		}
		x.fail("cluster", "%s", strings.Join(append([]string{what}, statusline.WhyNotFormed(k.Forming)...), "; "))
	}
	for _, p := range status.Problems {
		isExpiry := p.Code == problem.CertificateExpires || p.Code == problem.CRLExpires
		isOwnExpiry := isExpiry && p.Replica == status.Replica.Name
		if p.Code == problem.ReplicaUnreachable || isOwnExpiry {
			continue
		}
		found = true
		note := x.fail
		if problem.Of(p.Code).Severity == problem.Warning {
			note = x.warn
		}
		what := strings.Join(textfmt.NonEmpty(p.Replica, p.Detail), " ")
		advice := strings.ReplaceAll(status.Advice(p), "`", "")
		note(strings.ReplaceAll(p.Code, "_", " "), "%s", strings.Join(textfmt.NonEmpty(what, advice), ". "))
	}
	if !found {
		x.ok("cluster", "%s, %s, leader %s", textfmt.Plural(k.Voters, "voter", "voters"), textfmt.MayFail(k.FailureTolerance), k.Leader)
	}
	for _, f := range status.Workers.Affected {
		x.warn("application affected", "%s: %s", f.Host+f.Context, statusline.DescribeFailures(&f))
	}
}

// checkReplicas checks every other member's cluster port, and its gossip port over TCP and UDP. The
// gossip argument g is nil on a standalone replica.
func (x *report) checkReplicas(ctx context.Context, members []raftnode.Member, g *gossip.Gossip, status *api.Status) {
	if g == nil {
		return
	}
	var checks []func(*report)
	for _, m := range members {
		if m.Self {
			continue
		}
		checks = append(checks, func(x *report) {
			silent := ""
			if m.Reachable {
				x.ok("tcp "+m.Address, "%s responds", m.Name)
			} else {
				silent = m.Name
				advice := status.Advice(api.Problem{Code: problem.ReplicaUnreachable, Replica: m.Name})
				x.fail("tcp "+m.Address, "%s does not respond: %s. %s", m.Name, m.Error, strings.ReplaceAll(advice, "`", ""))
			}
			if at := m.Report.Addresses.Gossip; at != "" {
				x.checkGossip(ctx, g, at, silent)
			}
		})
	}
	x.runConcurrently(checks...)
}

// checkJoin warns about unresponsive addresses in cluster.join, which the replica needs to find its
// peers after a restart. Before the cluster is formed, checkCluster reports them instead. g is nil
// on a standalone replica.
func (x *report) checkJoin(formed bool, g *gossip.Gossip, members []raftnode.Member) {
	if g == nil || !formed {
		return
	}
	for _, seed := range unresponsiveSeeds(g.SilentSeeds(), members) {
		x.warn("cluster.join "+seed.Addr, "no replica responds at this address: %s. If that replica is permanently lost, list a running replica instead", seed.Why)
	}
}

// unresponsiveSeeds filters out the seeds that belong to a reachable member. Such a member must
// have come back after the last join attempt, so its seed entry is stale.
func unresponsiveSeeds(seeds []gossip.SilentSeed, members []raftnode.Member) []gossip.SilentSeed {
	return slices.DeleteFunc(seeds, func(seed gossip.SilentSeed) bool {
		return slices.ContainsFunc(members, func(m raftnode.Member) bool { return m.Reachable && m.Report.Addresses.Gossip == seed.Addr })
	})
}

// checkWorkers reports the workers that are slow or unreachable from the named replica.
func (x *report) checkWorkers(all []api.Worker, replica string) {
	reached := 0
	for _, w := range all {
		if w.Reachable[replica] {
			reached++
			if w.Status == route.StatusSlow {
				x.warn("worker "+w.Route, "%s: %s", w.Address(), w.Why)
			}
			continue
		}
		x.fail("worker "+w.Route, "%s: %s", w.Address(), w.Why)
	}
	if len(all) == 0 || reached > 0 {
		x.ok("workers", "%d of %d reachable", reached, len(all))
	}
}

// checkSessions warns about applications whose sessions are not sticky, given their session cookies.
func (x *report) checkSessions(cookies map[fsm.Path]string) {
	for _, path := range slices.Sorted(maps.Keys(cookies)) {
		x.warn("sessions "+string(path), "the cookie %s contains no route, so the requests of a session reach different workers. "+
			"Unless they share their sessions, set jvmRoute on each Tomcat's Engine, "+
			"or add {context: %q, affinity_cookie: ROUTEID} to shared.applications", cookies[path], path)
	}
}

// checkCookieConflicts warns about the workers that set their affinity cookie themselves.
func (x *report) checkCookieConflicts(cookies map[fsm.JVMRoute]string) {
	for _, worker := range slices.Sorted(maps.Keys(cookies)) {
		x.warn("cookie of "+string(worker), "the application sets %[1]s itself, so quorate uses another name for the affinity cookie. "+
			"If it carries the route, write route_cookie: %[1]s in shared.applications. Otherwise choose another name for affinity_cookie", cookies[worker])
	}
}

// checkWorkerLimit warns if the worker limit has been reached.
func (x *report) checkWorkerLimit(workers, limit int) {
	if limit > 0 && workers >= limit {
		x.warn("workers", "shared.limits.workers (%d) has been reached: no more workers can register", limit)
	}
}

// checkAdvertising listens like a worker until it receives this replica's advertisement. The "mcmp"
// argument holds the addresses of the MCMP listeners.
func (x *report) checkAdvertising(ctx context.Context, conf *config.Config, mcmp []string) {
	a := conf.MCMP.Advertise
	if !a.Enabled {
		return
	}
	key, err := localconfig.AdvertiseKey(conf)
	if err != nil {
		x.fail("advertising", "%v", err)
		return
	}
	wait := a.Interval + 5*time.Second
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	group := netip.AddrPortFrom(netip.MustParseAddr(a.Group), uint16(a.Port))
	own := hostport.Advertised(mcmp[0], a.Address)
	finder := advertise.NewFinder(key, a.SecurityKeyFile != "")
	device := ""
	if len(a.Interfaces) > 0 {
		device = a.Interfaces[0]
	}
	err = advertise.Listen(ctx, group, device, func(b []byte) bool {
		address, err := finder.Hear(b)
		if err != nil || !advertise.Describes(address, own) {
			return false
		}
		own = address
		return true
	})
	if err != nil {
		x.warn("advertising", "no advertisement for %s was received on %s within %s; workers on other hosts may still receive it", own, group, textfmt.Duration(wait))
		return
	}
	x.ok("advertising", "advertisement for %s received on %s", own, group)
}

// checkACME reports the certificates without problems. checkCluster reports the others.
func (x *report) checkACME(status api.Status) {
	for _, c := range status.Certificates {
		isValid := c.State == api.CertificateValid || c.State == api.CertificateRenewing
		if c.Source == api.CertificateFromACME && c.NotAfter != nil && isValid {
			x.ok("certificate "+c.Names[0], "%s; renewed automatically", textfmt.Expiry(*c.NotAfter, time.Now()))
		}
	}
}

// checkFloatingIPs reports the holder of each address, and warns if no replica could take over.
// checkCluster reports the problems.
func (x *report) checkFloatingIPs(status api.Status) {
	for _, f := range status.FloatingIPs {
		switch what, standby := "floating IP "+f.Address, f.Standby(); {
		case f.Holder == "" || f.State == api.FloatingIPConflict:
		case len(standby) == 0:
			x.warn(what, "held by %s; no other replica can take over", f.Holder)
		default:
			x.ok(what, "held by %s; %s can take over", f.Holder, textfmt.Plural(len(standby), "replica", "replicas"))
		}
	}
}

func (x *report) checkTracing(ctx context.Context, c *config.Config) {
	if c.Tracing.Endpoint == "" {
		return
	}
	settings, err := localconfig.TracingSettings(c, "")
	if err == nil {
		err = tracing.Probe(ctx, settings)
	}
	if err != nil {
		x.warn("tracing", "cannot export to %s (tracing.endpoint): %v", c.Tracing.Endpoint, err)
		return
	}
	x.ok("tracing", "%s accepts OTLP/HTTP", c.Tracing.Endpoint)
}
