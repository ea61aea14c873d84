package admin

import (
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

// Hosts is the response to GET /api/v1/hosts.
type Hosts struct {
	Hosts      []Host `json:"hosts"`      // the declared and the remembered host names
	Replicated bool   `json:"replicated"` // always true

	Sites map[string][]HostSite `json:"sites,omitempty"` // by host name, the items of `shared.sites` that have it
}

// Host is a declared or remembered host name, whose requests never reach another site.
type Host struct {
	Name       string `json:"name"`       // the host name
	Registered bool   `json:"registered"` // a worker has the name as an alias, or belongs to the balancer of one of its sites
}

// HostSite is a declared site of a host name.
type HostSite struct {
	Path     string `json:"path"`     // the path of the site
	Balancer string `json:"balancer"` // its balancer
	Workers  int    `json:"workers"`  // the number of workers in that balancer
}

// ForgottenHosts is the response to POST /api/v1/hosts/forget.
type ForgottenHosts struct {
	Index       uint64   `json:"index"`       // the log index of the change
	Hosts       []string `json:"hosts"`       // the host names that were forgotten
	Unconfirmed []string `json:"unconfirmed"` // the replicas that are [not known to have applied](#unconfirmed-changes) the change
}

func (s *Server) listHosts(*call, *endpoint.None) (Hosts, error) { return s.cfg.Hosts(), nil }

// ForgetHostsRequest is the request to forget host names.
type ForgetHostsRequest struct {
	Hosts  []string `json:"hosts" required:"true"` // the host names; either all of them are forgotten, or none
	Reason string   `json:"reason,omitempty"`
}

func (q *ForgetHostsRequest) validate() error {
	if len(q.Hosts) == 0 {
		return invalidField("hosts", "hosts is empty: list the host names to forget")
	}
	return checkReason(q.Reason)
}

func (s *Server) forgetHosts(c *call, q *ForgetHostsRequest) (ForgottenHosts, error) {
	var names []string
	for _, host := range q.Hosts {
		names = append(names, fsm.CanonicalHost(host))
	}
	sorted := slices.Compact(slices.Sorted(slices.Values(names)))
	command := fsm.ForgetHosts(sorted...)
	for i, name := range names {
		if !c.state.HasHost(name) {
			known := ThereAre("the list is empty", c.state.Hosts())
			return ForgottenHosts{}, endpoint.Errorf(endpoint.NotFound, "the host name %q is not remembered; %s", q.Hosts[i], known).In("hosts")
		}
	}
	index, err := c.propose(q.Reason, command)
	return ForgottenHosts{Index: index, Hosts: sorted, Unconfirmed: c.unconfirmed(index)}, err
}
