package feature

import (
	"fmt"
	"net"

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

// DatabaseBalancer is the balancer of the feature Databases.
const DatabaseBalancer = "db"

// RoleCheck is the name under which Set.Settings expects the address of the databases' health check.
const RoleCheck = "role-check"

func addDatabases(s *Settings) {
	for _, name := range TCPWorkersOf(DatabaseBalancer) {
		s.workers = append(s.workers, fmt.Sprintf(`name: %s, url: "tcp://%s", balancer: %s`, name, s.addressOf(name), DatabaseBalancer))
	}
	_, port, _ := net.SplitHostPort(s.addressOf(RoleCheck))
	s.application(string(fsm.TCPPath(DatabaseBalancer)),
		"min_workers: 1, balancing: %s, connect_check: %s, health_check: {path: /primary, port: %s, interval: 500ms, timeout: 4s, rise: 1, fall: 1}",
		s.oneOf("client_hash", "client_hash", "auto"), s.oneOf("true", "false"), port)
}
