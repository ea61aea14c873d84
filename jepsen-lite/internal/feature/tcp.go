package feature

import (
	"fmt"

	"github.com/quorate/quorate/fsm"
)

// TCPBalancers lists the balancers of the TCP listeners. The first has the workers of Shop, and the second
// has a site with the feature DeclaredSites.
var TCPBalancers = []string{DefaultBalancer, "mall"}

// TCPWorkersOf returns the names of a balancer's TCP workers, which are static.
func TCPWorkersOf(balancer string) []string {
	return []string{"tcp-" + balancer + "1", "tcp-" + balancer + "2"}
}

func addTCPWorkers(s *Settings) {
	for _, balancer := range TCPBalancers {
		for _, name := range TCPWorkersOf(balancer) {
			s.workers = append(s.workers, fmt.Sprintf(`name: %s, url: "tcp://%s", balancer: %s`, name, s.addressOf(name), balancer))
		}
		s.application(string(fsm.TCPPath(balancer)), "balancing: %s", s.oneOf("auto", "least_requests"))
	}
}
