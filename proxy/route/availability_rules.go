package route

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/route/internal/rules"
)

// This file selects the samples that only some rule matches; see availability.go.

const (
	// ruleSampleBudget bounds the samples for rules, whose number is otherwise the product of the rules
	// and the unavailable applications. Each rule adds samplesPerRule to it.
	ruleSampleBudget  = 5_000
	samplesPerRule    = 5
	contextsPerSample = 20 // the number of contexts that take as long to examine as one sample
)

// An origin stands for the clients that a rule matches. The zero value stands for ordinary clients.
type origin struct {
	rule         *rules.Rule
	needsContext bool // it is a failure if the rule's balancer lacks the application
}

// checkRules routes samples for the rules that can take clients somewhere else than the samples of
// ordinary clients go.
func (s *survey) checkRules() {
	s.budget = ruleSampleBudget
	for i := range s.table.rules.List {
		r := &s.table.rules.List[i]
		s.budget = max(s.budget, 0) + samplesPerRule
		affectsRouting := r.Action != "" || r.ReplacesPath() || r.ListsHosts()
		if !r.Forwards() || !affectsRouting {
			continue
		}
		var hosts []string // nil if the rule matches the aliases of the workers
		if !r.OtherHosts {
			hosts = slices.Clone(r.HostNames)
			for _, pattern := range r.HostPatterns {
				hosts = append(hosts, ruletext.SampleHost(pattern))
			}
		}
		if len(hosts) > 0 {
			hosts = s.representatives(hosts)
		}
		if r.BalancerName != "" && !r.TestsRegistry() {
			s.checkBalancer(r, hosts)
		}
		s.checkDoubtfulPaths(r, hosts)
	}
}

// checkDoubtfulPaths routes samples for the doubtful paths that r covers, and for r's own path, which
// can be inside an application.
func (s *survey) checkDoubtfulPaths(r *rules.Rule, hosts []string) {
	if len(s.doubtful[""]) == 0 {
		return
	}
	paths := s.doubtful[r.BalancerName]
	prefix := r.WorkerPrefix()
	o := origin{rule: r}
	s.checkRulePath(o, hosts, prefix)
	at, _ := slices.BinarySearch(paths, prefix)
	for ; at < len(paths) && strings.HasPrefix(paths[at], prefix) && s.budget > 0; at++ {
		if reaches(r, paths[at]) {
			s.checkRulePath(o, hosts, paths[at])
		}
	}
}

// checkRulePath routes samples for a path under the given hosts or, if there are none, under the
// aliases of the application that the path belongs to.
func (s *survey) checkRulePath(o origin, hosts []string, path string) {
	if len(hosts) > 0 {
		s.checkSite(o, hosts, path)
		return
	}
	if _, deployed := s.table.paths.get(path); deployed || s.expected[path] != nil {
		s.checkPath(o, path)
	} else if g := s.table.longestMatch(path, &contextFilter{}); g != nil {
		s.checkGroup(o, g, path)
	}
}

// checkBalancer reports the application that r keeps its clients from, if r's balancer lacks the
// application that r names, or has none that r covers.
func (s *survey) checkBalancer(r *rules.Rule, hosts []string) {
	o, prefix := origin{rule: r, needsContext: true}, r.WorkerPrefix()
	if _, named := s.table.paths.get(prefix); named && prefix != "/" {
		s.checkRulePath(o, hosts, prefix)
		return
	}
	if len(hosts) == 0 {
		if s.findCoveredPath(r, "", r.BalancerName) == "" {
			if path := s.findCoveredPath(r, "", ""); path != "" {
				s.checkRulePath(o, nil, path)
			}
		}
	}
	for _, host := range hosts {
		if s.findCoveredPath(r, host, r.BalancerName) == "" {
			if path := s.findCoveredPath(r, host, ""); path != "" {
				s.checkRulePath(o, []string{host}, path)
			}
		}
	}
}

// findCoveredPath returns the first path that r covers and that has a context for the host in the
// balancer, or "". An empty host or balancer stands for all.
func (s *survey) findCoveredPath(r *rules.Rule, host, balancer string) string {
	hasContext := func(path string) bool {
		if host == "" && s.table.sites.of(balancer) == nil {
			return s.table.longestMatch(path, &contextFilter{balancer: balancer}) != nil
		}
		return s.table.findGroup(&contextFilter{}, host, path, balancer) != nil
	}
	prefix := r.WorkerPrefix()
	if hasContext(prefix) {
		return prefix
	}
	paths := s.deployedPaths(balancer)
	at, _ := slices.BinarySearch(paths, prefix)
	for ; at < len(paths) && strings.HasPrefix(paths[at], prefix); at++ {
		// Without a budget, assume a context: a sample for a path that has none is not reported.
		s.budget--
		if (reaches(r, paths[at]) && hasContext(paths[at])) || s.budget <= 0 {
			return paths[at]
		}
	}
	return ""
}

// deployedPaths returns the sorted context paths of a balancer, or of all balancers for "".
func (s *survey) deployedPaths(balancer string) []string {
	if s.deployed == nil {
		s.deployed = map[string][]string{}
		s.table.paths.each(func(path string, g *pathGroup) {
			s.deployed[""] = append(s.deployed[""], path)
			groups := g.flattened().hostGroups
			for i := range groups {
				if b := groups[i].balancer; i == 0 || b != groups[i-1].balancer {
					s.deployed[b.Name] = append(s.deployed[b.Name], path)
				}
			}
		})
		for _, paths := range s.deployed {
			slices.Sort(paths)
		}
	}
	return s.deployed[balancer]
}

// reaches reports whether r can forward requests to a context path that starts with its workerPrefix.
func reaches(r *rules.Rule, path string) bool {
	switch {
	case r.Path != "":
		return false
	case r.RewritePath != "":
		return true
	case r.ReplacesPath():
		return isWithinContext(path, r.WorkerPrefix())
	}
	return ruletext.Within(path, r.PathPrefix)
}
