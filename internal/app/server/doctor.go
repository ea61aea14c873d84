package server

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/internal/app/localconfig"
	"github.com/quorate/quorate/internal/app/statusline"
	"github.com/quorate/quorate/internal/base/hostport"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/mcmp/advertise"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// DoctorTime is the maximum duration of `quorate doctor`. The slowest check waits for an
// advertisement, which is sent every 10 seconds by default.
const DoctorTime = 30 * time.Second

// runDoctor runs the checks inside the replica, so that they use its user account, resource limits
// and network position.
func (s *Server) runDoctor(ctx context.Context) []admin.Finding {
	ctx, cancel := context.WithTimeout(ctx, DoctorTime-2*time.Second)
	defer cancel()
	x := &doctorReport{}
	x.runConcurrently(
		func(x *doctorReport) { x.checkDataDir(s.cfg.Replica.DataDir) },
		func(x *doctorReport) { x.checkOpenFiles(s.cfg.Traffic.Limits.Connections) },
		func(x *doctorReport) { x.checkConfiguration(s.cfg) },
		func(x *doctorReport) { x.checkExpiry(s.certificates.ExpiryTimes(), x.fail) },
		func(x *doctorReport) { x.checkCRLs(s.certificates.CurrentCRLs()) },
		func(x *doctorReport) { x.checkListeners(s.addresses.Traffic) },
		func(x *doctorReport) { x.checkCluster(s.handleStatus()) },
		func(x *doctorReport) { x.checkFloatingIPs(s.currentStatus()) },
		func(x *doctorReport) { x.checkACME(s.currentStatus()) },
		func(x *doctorReport) {
			x.checkReplicas(ctx, s.replica.Members(), s.gossip, s.handleStatus().Cluster.Leader != "")
		},
		func(x *doctorReport) { x.checkJoin(s.replica.ClusterID() != "", s.gossip, s.replica.Members()) },
		func(x *doctorReport) { x.checkWorkers(s.workers.list().Workers, s.cfg.Replica.Name) },
		func(x *doctorReport) {
			x.checkWorkerLimit(len(s.workers.list().Workers), s.replica.State().State.Settings().MaxWorkers)
		},
		func(x *doctorReport) { x.checkSessions(s.proxy.Table().RoutelessSessions()) },
		func(x *doctorReport) { x.checkTracing(ctx, s.latestCfg.Load()) },
		func(x *doctorReport) { x.checkAdvertising(ctx, s.cfg, s.addresses.MCMP) },
	)
	return x.findings
}

// doctorReport collects findings. Its checks can run concurrently.
type doctorReport struct {
	mu       sync.Mutex
	findings []admin.Finding
}

func (x *doctorReport) ok(what, format string, args ...any)   { x.add("ok", what, format, args) }
func (x *doctorReport) warn(what, format string, args ...any) { x.add("warn", what, format, args) }
func (x *doctorReport) fail(what, format string, args ...any) { x.add("fail", what, format, args) }

func (x *doctorReport) add(result, what, format string, args []any) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.findings = append(x.findings, admin.Finding{Result: result, What: what, Detail: fmt.Sprintf(format, args...)})
}

// runConcurrently runs the checks concurrently and appends their findings in argument order.
func (x *doctorReport) runConcurrently(checks ...func(*doctorReport)) {
	each := make([]doctorReport, len(checks))
	var wg sync.WaitGroup
	for i, check := range checks {
		wg.Go(func() { check(&each[i]) })
	}
	wg.Wait()
	for i := range each {
		x.findings = append(x.findings, each[i].findings...)
	}
}

// checkListeners connects to this replica's traffic listeners.
func (x *doctorReport) checkListeners(addresses []string) {
	for _, address := range addresses {
		if err := tryConnect(context.Background(), "tcp", address); err != nil {
			x.fail("traffic "+address, "%v", err)
		} else {
			x.ok("traffic "+address, "accepts connections")
		}
	}
}

// checkCluster reports the problems from `quorate status` with their remedies. It skips unreachable
// replicas and this replica's certificates, which checkReplicas and checkExpiry cover.
func (x *doctorReport) checkCluster(status admin.Status) {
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
		if p.Code == problem.ReplicaUnreachable || (p.Code == problem.CertificateExpires || p.Code == problem.CRLExpires) && p.Replica == status.Replica.Name {
			continue
		}
		found = true
		kind, note := problem.Of(p.Code), x.fail
		if kind.Severity == problem.Warning {
			note = x.warn
		}
		what := strings.Join(textfmt.NonEmpty(p.Replica, p.Detail), " ")
		note(strings.ReplaceAll(p.Code, "_", " "), "%s", strings.Join(textfmt.NonEmpty(what, kind.Advice(k.Leader != "")), ". "))
	}
	if !found {
		x.ok("cluster", "%s, %s, leader %s", textfmt.Plural(k.Voters, "voter", "voters"), textfmt.MayFail(k.FailureTolerance), k.Leader)
	}
}

// checkReplicas checks every other member's cluster port, and its gossip port over TCP and UDP. The
// gossip argument g is nil on a standalone replica, and "led" reports whether the cluster has a
// leader.
func (x *doctorReport) checkReplicas(ctx context.Context, members []raftnode.Member, g *gossip.Gossip, led bool) {
	if g == nil {
		return
	}
	var checks []func(*doctorReport)
	for _, m := range members {
		if m.Self {
			continue
		}
		checks = append(checks, func(x *doctorReport) {
			silent := ""
			if m.Reachable {
				x.ok("tcp "+m.Address, "%s responds", m.Name)
			} else {
				silent = m.Name
				x.fail("tcp "+m.Address, "%s does not respond: %s. %s", m.Name, m.Error, problem.Of(problem.ReplicaUnreachable).Advice(led))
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
func (x *doctorReport) checkJoin(formed bool, g *gossip.Gossip, members []raftnode.Member) {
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
func (x *doctorReport) checkWorkers(all []admin.Worker, replica string) {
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
func (x *doctorReport) checkSessions(cookies map[fsm.Path]string) {
	for _, path := range slices.Sorted(maps.Keys(cookies)) {
		x.warn("sessions "+string(path), "the cookie %s contains no route, so the requests of a session reach different workers. "+
			"Unless they share their sessions, add {context: %q, session_cookie: ROUTEID} to shared.applications", cookies[path], path)
	}
}

// checkWorkerLimit warns if the worker limit has been reached.
func (x *doctorReport) checkWorkerLimit(workers, limit int) {
	if limit > 0 && workers >= limit {
		x.warn("workers", "shared.limits.workers (%d) has been reached: no more workers can register", limit)
	}
}

// checkAdvertising listens like a worker until it receives this replica's advertisement. The "mcmp"
// argument holds the addresses of the MCMP listeners.
func (x *doctorReport) checkAdvertising(ctx context.Context, conf *config.Config, mcmp []string) {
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
