package clusterstatus

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
)

// floatingIPProblems reports the addresses that have no holder or several users, and the replicas that
// cannot take over.
func floatingIPProblems(a *analysis) (problems []api.Problem) {
	report := func(code, replica, key, detail string) {
		p := api.Problem{Code: code, Replica: replica, Key: key, Detail: detail}
		if !slices.ContainsFunc(problems, p.IsSame) {
			problems = append(problems, p)
		}
	}
	servesTraffic := func(name string) bool {
		return slices.ContainsFunc(a.status.Replicas, func(r api.Replica) bool { return r.Name == name && len(r.Addresses.Traffic) > 0 })
	}
	floating := map[string]bool{}
	for _, f := range a.status.FloatingIPs {
		floating[f.Address] = true
		if f.Holder == "" && f.State != api.FloatingIPMoving {
			report(problem.FloatingIPUnassigned, "", f.Address, "no reachable replica holds the floating IP "+f.Address)
		}
		for _, r := range f.Replicas {
			if r.Problem != "" && servesTraffic(r.Name) {
				report(problem.FloatingIPUnusable, r.Name, f.Address, "cannot hold the floating IP "+f.Address+": "+r.Problem)
			}
			if r.IsConfiguredOnHost {
				report(problem.FloatingIPConflict, r.Name, f.Address, "has the floating IP "+f.Address+" in its host's own network configuration")
			} else if r.Conflict != "" {
				report(problem.FloatingIPConflict, "", f.Address+" "+r.Conflict, "the floating IP "+f.Address+" is used by another host (MAC address "+r.Conflict+")")
			} else if r.Holds && r.Name != f.Holder {
				report(problem.FloatingIPConflict, r.Name, f.Address, "holds the floating IP "+f.Address+", and so does "+f.Holder)
			}
		}
	}
	if len(floating) == 0 {
		return problems
	}
	for _, n := range a.State.Nodes() {
		if ip, err := netip.ParseAddr(strings.Trim(n.Config.Host, "[]")); err == nil && n.Removed == 0 && floating[ip.Unmap().String()] {
			report(problem.FloatingIPWorker, "", string(n.Route), "worker "+string(n.Route)+" is registered with the floating IP "+ip.String())
		}
	}
	return problems
}
