package route

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
	"github.com/quorate/quorate/proxy/route/internal/rules"
)

// This file selects the requests of a BypassSearch. It cannot try all, so the likeliest come first.

// Limits on the samples for one restriction.
const (
	maxBypassHosts    = 10 // the names from each source
	maxBypassContexts = 20 // the context paths for each name of the rule
)

// A bypassTrial is the search for a bypass of one restriction.
type bypassTrial struct {
	rules.Restriction
	prober
	paths []string // examples of the rule's own paths
	hosts []string // see BypassSearch.deniedHosts
}

func (s *BypassSearch) newTrial(x rules.Restriction) *bypassTrial {
	c := &bypassTrial{Restriction: x, prober: s.table.proberFor(x.Rule)}
	c.paths = x.Rule.ExamplePaths("/")
	for _, path := range c.sample.Paths {
		if !strings.HasPrefix(path, "/") {
			path = x.Rule.PathStart() + "/" + path
		}
		c.paths = append(c.paths, path)
	}
	return c
}

// dependsOnHost reports whether the rule applies only to some names. A rule for "*" is meant to leave out the others.
func (c *bypassTrial) dependsOnHost() bool {
	return (c.Rule.ListsHosts() && !c.Rule.OtherHosts) || len(c.sample.Hosts) > 0
}

// prefix returns a path_prefix that matches all paths of the rule, or "" for all paths.
func (c *bypassTrial) prefix() string {
	return strings.TrimSuffix(cmp.Or(c.Rule.Path, c.Rule.PathPrefix), "/")
}

// bypassSamples holds the names and paths of a table that a search chooses from.
type bypassSamples struct {
	contexts     []string            // sorted
	contextsOf   map[string][]string // by the key of an alias set; sorted
	setsOf       map[string][]string // the keys of the alias sets by name, and under "" those that list none
	known        []string            // the names of the sites and the listed names, sorted
	namesOfRules []string            // at most maxBypassHosts of the names that rules list
}

func (s *BypassSearch) loadSamples() *bypassSamples {
	if s.samples != nil {
		return s.samples
	}
	t := s.table
	x := &bypassSamples{contextsOf: map[string][]string{}, setsOf: map[string][]string{}, namesOfRules: t.sampleNamesOfRules()}
	t.paths.each(func(path string, g *pathGroup) {
		x.contexts = append(x.contexts, path)
		g.eachHostGroup(func(p *hostGroup) {
			s.cost++
			x.addContext(p.aliases, path)
		})
	})
	slices.Sort(x.contexts)
	for key, paths := range x.contextsOf {
		slices.Sort(paths)
		x.contextsOf[key] = slices.Compact(paths)
	}
	for _, keys := range x.setsOf {
		slices.Sort(keys)
	}
	for _, name := range t.state.Hosts() {
		x.known = append(x.known, hostname.NormalizeAlias(name))
	}
	if t.sites != nil {
		x.known = slices.AppendSeq(x.known, maps.Keys(t.sites.byHost))
	}
	x.known = slices.AppendSeq(x.known, maps.Keys(x.setsOf))
	slices.Sort(x.known)
	x.known = slices.DeleteFunc(slices.Compact(x.known), func(name string) bool { return name == "" })
	s.samples = x
	return x
}

func (x *bypassSamples) addContext(a *aliasSet, path string) {
	if x.contextsOf[a.key] == nil {
		names := a.names
		if a.listsNone {
			names = []string{""}
		}
		for _, name := range names {
			x.setsOf[name] = append(x.setsOf[name], a.key)
		}
	}
	x.contextsOf[a.key] = append(x.contextsOf[a.key], path)
}

// sampleNamesOfRules returns names that rules list. Those without an action or a site come first, because nothing says
// what they get.
func (t *Table) sampleNamesOfRules() []string {
	var names []string
	isStated := map[string]bool{}
	for i := range t.rules.List {
		r := &t.rules.List[i]
		for _, name := range r.HostNames {
			if _, isSeen := isStated[name]; !isSeen {
				names = append(names, name)
			}
			isStated[name] = isStated[name] || r.Action != "" || t.sites.find(name, "/") != nil
		}
	}
	unstated := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return isStated[name] })
	names = append(unstated, slices.DeleteFunc(names, func(name string) bool { return !isStated[name] })...)
	return names[:min(len(names), maxBypassHosts)]
}

// deniedHosts returns normalized names that the trial's rule matches. A wildcard or a pattern stands for the known
// names that it matches, if there are any.
func (s *BypassSearch) deniedHosts(c *bypassTrial) []string {
	if c.hosts != nil {
		return c.hosts
	}
	r := c.Rule
	c.hosts = slices.Clone(c.sample.Hosts)
	for _, name := range slices.Concat(r.HostNames, r.HostPatterns) {
		if len(c.hosts) >= maxBypassHosts {
			break
		}
		c.hosts = append(c.hosts, s.expandHost(name)...)
	}
	if len(c.hosts) == 0 {
		// The rule applies to all names, but the application might have only some.
		samples := s.loadSamples()
		c.hosts = slices.Concat([]string{""}, samples.namesOfRules, samples.known[:min(len(samples.known), maxBypassHosts)])
	}
	for i, name := range c.hosts {
		if strings.HasPrefix(name, ".") {
			c.hosts[i] = sampleOfSiteHost(hostname.Display(name))
		}
	}
	return c.hosts
}

func (s *BypassSearch) expandHost(name string) (names []string) {
	const namesPerUnit = 100
	isWildcard := strings.HasPrefix(name, ".")
	if !isWildcard && !ruletext.IsHostPattern(name) {
		return []string{name}
	}
	known := s.loadSamples().known
	s.cost += len(known) / namesPerUnit
	for _, other := range known {
		matches := (isWildcard && strings.HasSuffix(other, name)) || (!isWildcard && ruletext.MatchHost(name, other))
		if matches && len(names) < maxBypassHosts {
			names = append(names, other)
		}
	}
	if len(names) == 0 {
		return []string{sampleOfSiteHost(hostname.Display(name))}
	}
	return names
}

// hasKnownHost reports whether one of the rule's names is listed or has a site. That shows which application the rule
// is meant for.
func (s *BypassSearch) hasKnownHost(c *bypassTrial) bool {
	t := s.table
	return slices.ContainsFunc(s.deniedHosts(c), func(host string) bool {
		_, isListed := t.aliasForHost(host)
		_, isKnown := slices.BinarySearch(s.loadSamples().known, host)
		return isListed || isKnown || t.sites.find(host, c.Rule.PathStart()+"/") != nil
	})
}

// deniedURLs yields hosts and paths that the trial's rule probably matches.
func (s *BypassSearch) deniedURLs(c *bypassTrial) iter.Seq2[string, string] {
	return func(yield func(host, path string) bool) {
		for _, host := range s.deniedHosts(c) {
			for _, path := range s.deniedPaths(c, host) {
				if !yield(host, path) || s.isExhausted() {
					return
				}
			}
		}
	}
}

// deniedPaths returns the contexts within the rule's paths, starting with those that have the host as an alias, and
// then the rule's own paths. A bypass to an existing application is thus found before an assumed one.
func (s *BypassSearch) deniedPaths(c *bypassTrial, host string) (paths []string) {
	samples := s.loadSamples()
	add := func(contexts []string) {
		contexts = c.Rule.ContextsBelow(contexts)
		for _, path := range contexts[:min(len(contexts), maxBypassContexts)] {
			if len(paths) < maxBypassContexts && !slices.Contains(paths, path) {
				paths = append(paths, path)
			}
		}
	}
	if !c.dependsOnHost() {
		return c.paths // only a replaced prefix can be bypassed, and the contexts are behind it
	}
	name, isListed := s.table.aliasForHost(host)
	sets := samples.setsOf[name]
	if len(sets) == 0 && !isListed {
		sets = samples.setsOf[""]
	}
	for _, key := range sets[:min(len(sets), maxBypassContexts)] {
		add(samples.contextsOf[key])
	}
	if len(paths) == 0 || s.selectsBalancer(c, host) {
		add(samples.contexts) // a rule can send the host to workers with other names
	}
	for _, path := range c.paths {
		if !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// selectsBalancer reports whether a rule names a balancer for the start of the trial's paths under a host.
func (s *BypassSearch) selectsBalancer(c *bypassTrial, host string) bool {
	if s.table.rules.Balancers == nil {
		return false
	}
	p := s.probe(s.table, c, host, c.Rule.PathStart()+"/")
	return p != nil && p.matched.RequiredBalancer() != ""
}

// otherURLs yields the hosts and paths under which the resource of a denied request might also be available.
func (s *BypassSearch) otherURLs(c *bypassTrial, denied *deniedRequest) iter.Seq2[string, string] {
	return func(yield func(host, path string) bool) {
		paths := []string{denied.rulePath}
		if public, worker := denied.matched.Replaced(); public != worker {
			paths = append(paths, denied.Path.Match)
			if !yield(denied.host, denied.Path.Match) {
				return
			}
		}
		if !c.dependsOnHost() {
			return
		}
		for _, host := range s.otherHosts(c, denied) {
			for _, path := range paths {
				if !yield(host, path) {
					return
				}
			}
		}
	}
}

// otherHosts returns an unlisted name, and names from the workers' aliases, the balancer's sites and the rules.
func (s *BypassSearch) otherHosts(c *bypassTrial, denied *deniedRequest) []string {
	hosts := []string{""}
	add := func(names []string) {
		limit := len(hosts) + maxBypassHosts
		for _, name := range names {
			if strings.HasPrefix(name, ".") {
				name = sampleOfSiteHost(hostname.Display(name))
			}
			isOwn := name == denied.host || (c.Rule.ListsHost(name) && len(c.sample.Hosts) == 0)
			if name != "*" && !isOwn && !slices.Contains(hosts, name) {
				hosts = append(hosts, name)
			}
			if len(hosts) == limit {
				return
			}
		}
	}
	if denied.group == nil {
		if denied.site != nil {
			add(denied.site.vhost.names)
		}
		return hosts
	}
	var aliases, wildcards, ofSites []string
	for _, g := range denied.workers {
		for _, name := range g.aliases.names {
			if strings.HasPrefix(name, ".") {
				wildcards = append(wildcards, name)
			} else {
				aliases = append(aliases, name)
			}
		}
	}
	sites := s.table.sites.of(denied.filter.balancer)
	for _, site := range sites[:min(len(sites), maxBypassHosts)] {
		ofSites = append(ofSites, hostname.NormalizeAlias(site.Hosts[0]))
	}
	add(aliases)
	add(wildcards)
	if !s.isExhausted() {
		add(ofSites)
		add(s.loadSamples().namesOfRules)
	}
	if !s.isExhausted() && denied.matched.RequiredBalancer() != "" {
		add(s.loadSamples().known) // a route can take every name, and each can have another registered balancer
	}
	return hosts
}
