package server

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/floatingip"
	"github.com/quorate/quorate/internal/app/stateview"
	"github.com/quorate/quorate/internal/base/problem"
)

// addTo adds the floating IP addresses and their problems to a status that already lists the
// replicas.
func (f *floatingIPs) addTo(out *admin.Status, state *fsm.State) {
	out.FloatingIPs = describeFloatingIPs(state, f.Statuses())
	out.Problems = append(out.Problems, f.problemStarts.stamp(floatingIPProblems(out, state), time.Now())...)
}

// describeFloatingIPs combines the recorded holders with what the replicas report.
func describeFloatingIPs(state *fsm.State, statuses []floatingip.Status) []admin.FloatingIP {
	list := stateview.FloatingIPsOf(state)
	for i := range list {
		f := &list[i]
		f.Holder = ""
		holders, moving, conflict := 0, false, false
		for _, replica := range statuses {
			s := replica.Address(f.Address)
			f.Replicas = append(f.Replicas, admin.FloatingIPReplica{Name: replica.Name, Interface: s.Interface, Holds: s.Holds,
				Eligible: s.Eligible, Problem: s.Problem, Conflict: s.Conflict})
			if s.Holds {
				f.Holder = replica.Name
				holders++
			}
			moving, conflict = moving || s.Draining || s.HandedTo != "", conflict || s.Conflict != "" || floatingip.IsConfiguredOnHost(s.Problem)
		}
		switch {
		case holders > 1 || conflict:
			f.State = admin.FloatingIPConflict
		case moving:
			f.State = admin.FloatingIPMoving
		case holders == 0:
			f.State = admin.FloatingIPUnassigned
		default:
			f.State = admin.FloatingIPActive
		}
	}
	return list
}

func floatingIPProblems(s *admin.Status, state *fsm.State) (problems []admin.Problem) {
	report := func(code, replica, detail string) {
		p := admin.Problem{Code: code, Replica: replica, Detail: detail}
		if !slices.ContainsFunc(problems, func(q admin.Problem) bool { return q.Replica == replica && q.Detail == detail }) {
			problems = append(problems, p)
		}
	}
	servesTraffic := func(name string) bool {
		return slices.ContainsFunc(s.Replicas, func(r admin.Replica) bool { return r.Name == name && len(r.Addresses.Traffic) > 0 })
	}
	floating := map[string]bool{}
	for _, f := range s.FloatingIPs {
		floating[f.Address] = true
		if f.Holder == "" && f.State != admin.FloatingIPMoving {
			report(problem.FloatingIPUnassigned, "", "no reachable replica holds the floating IP "+f.Address)
		}
		for _, r := range f.Replicas {
			if r.Problem != "" && servesTraffic(r.Name) {
				report(problem.FloatingIPUnusable, r.Name, "cannot hold the floating IP "+f.Address+": "+r.Problem)
			}
			if floatingip.IsConfiguredOnHost(r.Problem) {
				report(problem.FloatingIPConflict, r.Name, "has the floating IP "+f.Address+" in its host's own network configuration")
			} else if r.Conflict != "" {
				report(problem.FloatingIPConflict, "", "the floating IP "+f.Address+" is used by another host (MAC address "+r.Conflict+")")
			} else if r.Holds && r.Name != f.Holder {
				report(problem.FloatingIPConflict, r.Name, "holds the floating IP "+f.Address+", and so does "+f.Holder)
			}
		}
	}
	if len(floating) == 0 {
		return problems
	}
	for _, n := range state.Nodes() {
		if ip, err := netip.ParseAddr(strings.Trim(n.Config.Host, "[]")); err == nil && n.Removed == 0 && floating[ip.Unmap().String()] {
			report(problem.FloatingIPWorker, "", "worker "+string(n.Route)+" is registered with the floating IP "+ip.String())
		}
	}
	return problems
}

// problemStarts remembers when each current problem was first reported.
type problemStarts struct {
	mu    sync.Mutex
	since map[[2]string]time.Time // by replica and detail
}

func (p *problemStarts) stamp(problems []admin.Problem, now time.Time) []admin.Problem {
	p.mu.Lock()
	defer p.mu.Unlock()
	current := map[[2]string]time.Time{}
	for i, x := range problems {
		key := [2]string{x.Replica, x.Detail}
		current[key] = cmp.Or(p.since[key], now.UTC())
		problems[i].Since = current[key]
	}
	p.since = current
	return problems
}

var (
	floatingHeldDesc = prometheus.NewDesc("quorate_floating_ip_held",
		"1 if this replica holds the floating IP address.", []string{"address"}, nil)
	floatingEligibleDesc = prometheus.NewDesc("quorate_floating_ip_eligible",
		"1 if this replica is ready and the floating IP address is usable on its host.", []string{"address"}, nil)
	floatingAcquiredDesc = prometheus.NewDesc("quorate_floating_ip_acquisitions_total",
		"Times that this replica has acquired the floating IP address.", []string{"address"}, nil)
)

// Describe implements prometheus.Collector.
func (*floatingIPs) Describe(ch chan<- *prometheus.Desc) {
	ch <- floatingHeldDesc
	ch <- floatingEligibleDesc
	ch <- floatingAcquiredDesc
}

// Collect implements prometheus.Collector.
func (f *floatingIPs) Collect(ch chan<- prometheus.Metric) {
	for _, s := range f.Status().Addresses {
		ch <- prometheus.MustNewConstMetric(floatingHeldDesc, prometheus.GaugeValue, oneIf(s.Holds), s.Address)
		ch <- prometheus.MustNewConstMetric(floatingEligibleDesc, prometheus.GaugeValue, oneIf(s.Eligible), s.Address)
		ch <- prometheus.MustNewConstMetric(floatingAcquiredDesc, prometheus.CounterValue, float64(s.Takes), s.Address)
	}
}
