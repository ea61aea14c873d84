package clusterstatus

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
)

// dnsProviderProblems reports the replicas that could not complete a DNS-01 challenge as the leader.
func dnsProviderProblems(a *analysis) (problems []api.Problem) {
	if !a.State.Settings().ACME.UsesDNS() {
		return nil
	}
	for _, m := range a.Members {
		if m.Reachable && !m.Report.ACME.HasDNSProvider {
			problems = append(problems, api.Problem{Code: problem.ACMEDNSMissing, Replica: m.Name,
				Detail: "has no acme.dns, so it cannot renew all certificates while it is the leader"})
		}
	}
	return problems
}
