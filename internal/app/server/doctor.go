package server

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/internal/app/statusline"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/mcmp/advertise"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// DoctorTime is the longest time that `quorate doctor` takes. The slowest check waits for one
// announcement to workers, which are 10 s apart by default.
const DoctorTime = 30 * time.Second

// doctor examines this replica from within: as its user, with its limits, from its place in
// the network.
func (s *Server) doctor(ctx context.Context) []admin.Finding {
	ctx, cancel := context.WithTimeout(ctx, DoctorTime-2*time.Second)
	defer cancel()
	x := &examination{}
	x.together(
		func(x *examination) { x.directory(s.conf.Replica.DataDir) },
		func(x *examination) { x.openFiles(s.conf.Traffic.Limits.Connections) },
		func(x *examination) { x.configuration(s.conf) },
		func(x *examination) { x.expiry(s.certificates.ends(), x.fail) },
		func(x *examination) { x.traffic(s.addresses.Traffic) },
		func(x *examination) { x.cluster(s.status()) },
		func(x *examination) { x.replicas(ctx, s.replica.Members(), s.gossip, s.status().Cluster.Leader != "") },
		func(x *examination) { x.join(s.replica.ClusterID() != "", s.gossip, s.replica.Members()) },
		func(x *examination) { x.workers(s.workers.list().Workers, s.conf.Replica.Name) },
		func(x *examination) {
			x.room(len(s.workers.list().Workers), s.replica.State().State.Settings().MaxWorkers)
		},
		func(x *examination) { x.advertising(ctx, s.conf, s.addresses.MCMP) },
	)
	return x.findings
}

// examination collects findings. Its checks may run at the same time.
type examination struct {
	mu       sync.Mutex
	findings []admin.Finding
}

func (x *examination) ok(what, format string, args ...any)   { x.add("ok", what, format, args) }
func (x *examination) warn(what, format string, args ...any) { x.add("warn", what, format, args) }
func (x *examination) fail(what, format string, args ...any) { x.add("fail", what, format, args) }

func (x *examination) add(result, what, format string, args []any) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.findings = append(x.findings, admin.Finding{Result: result, What: what, Detail: fmt.Sprintf(format, args...)})
}

// together runs checks at the same time, and keeps their findings in the order of the checks.
func (x *examination) together(checks ...func(*examination)) {
	each := make([]examination, len(checks))
	var wg sync.WaitGroup
	for i, check := range checks {
		wg.Go(func() { check(&each[i]) })
	}
	wg.Wait()
	for i := range each {
		x.findings = append(x.findings, each[i].findings...)
	}
}

// traffic connects to this replica's own listeners, as users do.
func (x *examination) traffic(addresses []string) {
	for _, address := range addresses {
		if err := reach(context.Background(), "tcp", address); err != nil {
			x.fail("traffic "+address, "%v", err)
		} else {
			x.ok("traffic "+address, "accepts connections")
		}
	}
}

// cluster repeats the problems that `quorate status` shows, with what to do about them.
// replicas looks for itself which replicas cannot be reached, and expiry at this replica's certificates.
func (x *examination) cluster(status admin.Status) {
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
		if p.Code == problem.ReplicaUnreachable || p.Code == problem.CertificateExpires && p.Replica == status.Replica.Name {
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

// replicas tries every other member on the cluster port, and on the gossip port by TCP and by
// UDP. g is nil without a cluster. led says whether a replica leads.
func (x *examination) replicas(ctx context.Context, members []raftnode.Member, g *gossip.Gossip, led bool) {
	if g == nil {
		return
	}
	var checks []func(*examination)
	for _, m := range members {
		if m.Self {
			continue
		}
		checks = append(checks, func(x *examination) {
			silent := ""
			if m.Reachable {
				x.ok("tcp "+m.Address, "%s responds", m.Name)
			} else {
				silent = m.Name
				x.fail("tcp "+m.Address, "%s does not respond: %s. %s", m.Name, m.Error, problem.Of(problem.ReplicaUnreachable).Advice(led))
			}
			if at := m.Report.Addresses.Gossip; at != "" {
				x.gossip(ctx, g, at, silent)
			}
		})
	}
	x.together(checks...)
}

// join names the entries of cluster.join that lead nowhere: after a start they must show the way to the
// others. While the cluster is not formed, the check of the cluster names them. g is nil without a cluster.
func (x *examination) join(formed bool, g *gossip.Gossip, members []raftnode.Member) {
	if g == nil || !formed {
		return
	}
	for _, seed := range stillSilent(g.SilentSeeds(), members) {
		x.warn("cluster.join "+seed.Addr, "no replica responds at this address: %s. If that replica is permanently lost, list a running replica instead", seed.Why)
	}
}

// stillSilent leaves out the seeds at which a member has answered since they were tried: it has only just come back.
func stillSilent(seeds []gossip.SilentSeed, members []raftnode.Member) []gossip.SilentSeed {
	return slices.DeleteFunc(seeds, func(seed gossip.SilentSeed) bool {
		return slices.ContainsFunc(members, func(m raftnode.Member) bool { return m.Reachable && m.Report.Addresses.Gossip == seed.Addr })
	})
}

// workers says which workers the replica with a name cannot reach, and which are slow.
func (x *examination) workers(all []admin.Worker, replica string) {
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

// room warns if no further worker can register.
func (x *examination) room(workers, limit int) {
	if limit > 0 && workers >= limit {
		x.warn("workers", "shared.limits.workers (%d) has been reached: no more workers can register", limit)
	}
}

// advertising waits until this replica is announced to workers once, and hears that as a
// worker does. mcmp are the addresses of the listeners for workers.
func (x *examination) advertising(ctx context.Context, conf *config.Config, mcmp []string) {
	a := conf.MCMP.Advertise
	if !a.Enabled {
		return
	}
	key, err := advertiseKey(conf)
	if err != nil {
		x.fail("advertising", "%v", err)
		return
	}
	wait := a.Interval + 5*time.Second
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	group := netip.AddrPortFrom(netip.MustParseAddr(a.Group), uint16(a.Port))
	own := announced(a.Address, mcmp[0])
	finder := advertise.NewFinder(key, a.SecurityKeyFile != "")
	device := ""
	if len(a.Interfaces) > 0 {
		device = a.Interfaces[0]
	}
	err = advertise.Listen(ctx, group, device, func(b []byte) bool {
		address, err := finder.Hear(b)
		return err == nil && strings.HasSuffix(address, own)
	})
	if err != nil {
		x.warn("advertising", "no advertisement for %s was received on %s within %s; workers on other hosts may still receive it", own, group, textfmt.Duration(wait))
		return
	}
	x.ok("advertising", "advertisement for %s received on %s", own, group)
}
