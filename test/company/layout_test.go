package company

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

const (
	production    = "production"
	staging       = "staging"
	defaultCookie = "JSESSIONID"
	mainHost      = "www.example"
)

var (
	domains = []string{"blue", "green"}
	zones   = []string{"dc1", "dc2"}
)

// A site is the address of an application in production.
type site struct{ host, path string }

// A team runs its sites on the same workers, in each of the domains.
type team struct {
	name     string
	sites    []site
	balancer string
	cookie   string
	size     int // workers per domain
}

func (t team) workerName(domain string, number int) string {
	return fmt.Sprintf("%s-%s%d", t.name, domain, number)
}

// A layout is a company before the first step.
type layout struct {
	teams       []team
	hasNames    bool // the workers register the host names of their sites, and not localhost
	isForced    bool // the workers register StickySessionForce
	isUpgrading bool // the cluster still has the previous schema version
	isDeclared  bool // the sites are in shared.sites
	renamings   int  // how often their names have changed
}

func pick[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }
func oneIn(r *rand.Rand, n int) bool       { return r.IntN(n) == 0 }

func randomLayout(r *rand.Rand) layout {
	l := layout{hasNames: oneIn(r, 2), isForced: oneIn(r, 4), isUpgrading: oneIn(r, 4)}
	sites := []site{{mainHost, "/"}, {mainHost, "/shop"}, {mainHost, "/billing"}}
	if l.hasNames {
		sites = append(sites, site{"outlet.example", "/"}, site{"outlet.example", "/shop"})
	}
	r.Shuffle(len(sites), func(i, j int) { sites[i], sites[j] = sites[j], sites[i] })
	for i, s := range sites[:2+r.IntN(2)] {
		if i > 0 && oneIn(r, 4) {
			l.teams[0].sites = append(l.teams[0].sites, s)
			continue
		}
		t := team{name: string(rune('a' + i)), sites: []site{s}, balancer: production, cookie: defaultCookie, size: pick(r, []int{1, 1, 2})}
		if oneIn(r, 6) {
			t.cookie = strings.ToUpper(t.name) + "_SESSION"
		}
		l.teams = append(l.teams, t)
	}
	if oneIn(r, 2) {
		twin := l.teams[0]
		twin.name, twin.balancer, twin.size = staging, staging, 1
		l.teams = append(l.teams, twin)
	}
	return l
}

func (l layout) hasStaging() bool {
	return slices.ContainsFunc(l.teams, func(t team) bool { return t.balancer == staging })
}

// hostIn returns the name under which visitors reach the site in a balancer.
func (s site) hostIn(balancer string) string {
	if balancer == staging {
		return "staging." + s.host
	}
	return s.host
}

// aliasesOf returns what the workers of a site register, which is the same in both balancers.
func (l layout) aliasesOf(s site) []string {
	switch {
	case !l.hasNames:
		return []string{"localhost"}
	case l.hasStaging():
		return []string{s.host, s.hostIn(staging)}
	}
	return []string{s.host}
}

// settings returns the shared settings, with the rules of "Several balancers" in aliases.md.
func (l layout) settings() *fsm.Settings {
	s := fsm.DefaultSettings()
	for _, name := range zones {
		s.Zones = append(s.Zones, fsm.Zone{Name: name})
	}
	if l.isDeclared {
		s.Sites = l.declarations()
	} else if l.hasStaging() {
		s.Rules = []fsm.Rule{
			{Hosts: []string{"staging.www.example", "staging.outlet.example"}, Action: "route", Balancer: staging},
			{PathPrefix: "/", Action: "route", Balancer: production},
		}
	}
	return &s
}

// simplifications returns variants of l with at most one feature less.
func (l layout) simplifications() (list []layout) {
	add := func(change func(*layout)) {
		simpler := l
		simpler.teams = slices.Clone(l.teams)
		change(&simpler)
		if simpler.String() != l.String() {
			list = append(list, simpler)
		}
	}
	add(func(l *layout) { l.isForced = false })
	add(func(l *layout) { l.isUpgrading = false })
	for i, t := range l.teams {
		add(func(l *layout) { l.teams = slices.Delete(l.teams, i, i+1) })
		add(func(l *layout) { l.teams[i].size = 1 })
		add(func(l *layout) { l.teams[i].cookie = defaultCookie })
		for _, s := range t.sites {
			add(func(l *layout) { l.teams[i].sites = []site{s} })
		}
	}
	return list
}

func (l layout) String() string {
	text := fmt.Sprintf("declared: %t, host names: %t, forced stickiness: %t, previous schema: %t", l.isDeclared, l.hasNames, l.isForced, l.isUpgrading)
	for _, t := range l.teams {
		text += fmt.Sprintf("\nteam %s: %v in %s, %s, %d per domain", t.name, t.sites, t.balancer, t.cookie, t.size)
	}
	return text
}
