package company

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// The names are few, so that declarations, registrations and requests collide often.
var (
	siteHosts     = []string{"shop.example", "www.shop.example", "*.shop.example", "*.example", "portal.example", "shop2"}
	sitePaths     = []string{"/", "/", "/billing", "/billing/api"}
	siteBalancers = []string{"shop", "home", "billing"}

	anyAlias    = slices.Concat(siteHosts, []string{"localhost", "default-host", "*", "SHOP.example", "shop.example:80", "vip.shop.example"})
	anyContext  = slices.Concat(sitePaths, []string{"/api", "/billings", loginPath})
	anyBalancer = slices.Concat(siteBalancers, []string{"mycluster", "other"})
	anyCookie   = []string{defaultCookie, defaultCookie, "SESSION"}
	anyWorker   = []string{"w1", "w2", "w3", "w4", "w5", "w6", "w7"}
)

// loginPath is the prefix of the only rule that selects a balancer.
const loginPath = "/login"

// The situations that every run of TestNoRequestCrossesBetweenSites must include.
const (
	checkedSite        = "a request that reaches its site"
	checkedWithoutSite = "a request without a site that reaches a worker"
	checkedRule        = "a request that a rule sends to another balancer"
	checkedProvisional = "a request that reaches a provisional worker"
)

// A neighborhood is a cluster with declared sites, in which workers register anything.
type neighborhood struct {
	*cluster
	random     *rand.Rand
	counts     map[string]int
	settings   fsm.Settings
	transcript []string
}

// TestNoRequestCrossesBetweenSites checks rules 1 to 4 of sites.md. It has no exceptions.
func TestNoRequestCrossesBetweenSites(t *testing.T) {
	counts := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		n := neighborhood{cluster: &cluster{t: t}, random: rand.New(rand.NewPCG(seed, 1)), counts: counts}
		if err := n.play(); err != nil {
			t.Fatalf("-first-seed %d:\n  %s\n%v", seed, strings.Join(n.transcript, "\n  "), err)
		}
	}
	for _, name := range []string{checkedSite, checkedWithoutSite, checkedRule, checkedProvisional} {
		t.Logf("%8d %s", counts[name], name)
		if *sequences >= defaultSequences && uint64(counts[name]) < *sequences/2 {
			t.Errorf("%q is too rare", name)
		}
	}
}

func (n *neighborhood) play() error {
	n.reset(layout{})
	n.now = time.Now() // the local copy uses the real clock
	n.declare()
	steps := []func(){n.register, n.register, n.register, n.register, n.deploy, n.withdraw, n.declare, n.reload}
	for range 16 {
		pick(n.random, steps)()
		for range 12 {
			if err := n.check(randomVisit(n.random)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (n *neighborhood) note(format string, args ...any) {
	n.transcript = append(n.transcript, fmt.Sprintf(format, args...))
}

// some returns one or two distinct elements.
func some(r *rand.Rand, list []string) []string {
	return slices.Compact([]string{pick(r, list), pick(r, list)}[:1+r.IntN(2)])
}

// declare replaces all sites and rules.
func (n *neighborhood) declare() {
	r, s := n.random, fsm.DefaultSettings()
	s.UseAlias = pick(r, []string{s.UseAlias, "true", "false"})
	for range 1 + r.IntN(4) {
		next := fsm.Site{Hosts: some(r, siteHosts), Path: pick(r, sitePaths), Balancer: pick(r, siteBalancers)}
		isDuplicate := func(other fsm.Site) bool {
			return other.Path == next.Path && slices.ContainsFunc(other.Hosts, func(h string) bool { return slices.Contains(next.Hosts, h) })
		}
		if !slices.ContainsFunc(s.Sites, isDuplicate) {
			s.Sites = append(s.Sites, next)
		}
	}
	n.note("sites: %v, use_alias: %s", s.Sites, s.UseAlias)
	if oneIn(r, 2) {
		s.Rules = []fsm.Rule{{PathPrefix: loginPath, Action: "route", Balancer: pick(r, anyBalancer)}}
		n.note("a rule sends %s to %s", loginPath, s.Rules[0].Balancer)
	}
	n.must(n.applySettings(&s))
	n.settings = s
}

func (n *neighborhood) register() {
	r, worker := n.random, pick(n.random, anyWorker)
	config := fsm.NodeConfig{Type: "http", Host: worker, Port: 8080, Balancer: pick(r, anyBalancer), Domain: pick(r, []string{"", "blue"}),
		Sticky: true, StickyForce: oneIn(r, 4), Cookie: pick(r, anyCookie), PathParam: "jsessionid", MaxAttempts: 1}
	if oneIn(r, 8) {
		config.Host = pick(r, anyWorker)
	}
	n.note("%s starts in %s, at the address %s, with the cookie %s", worker, config.Balancer, config.Host, config.Cookie)
	n.deliver(worker, fsm.Command{Op: fsm.OpConfig, Config: &config}, n.contextMessage(fsm.OpEnable), fsm.Command{Op: fsm.OpStatus, Load: 100})
}

func (n *neighborhood) deploy() { n.deliver(pick(n.random, anyWorker), n.contextMessage(fsm.OpEnable)) }

func (n *neighborhood) withdraw() {
	message := n.contextMessage(pick(n.random, []fsm.Op{fsm.OpDisable, fsm.OpStop, fsm.OpRemove}))
	if oneIn(n.random, 2) {
		message = fsm.Command{Op: message.Op, Whole: true}
	}
	n.deliver(pick(n.random, anyWorker), message)
}

func (n *neighborhood) reload() {
	n.note("the replica installs a snapshot")
	n.table, _ = n.updater.Reset(n.table, n.snapshot())
}

func (n *neighborhood) contextMessage(op fsm.Op) fsm.Command {
	c := fsm.Command{Op: op, Aliases: some(n.random, anyAlias)}
	for _, path := range some(n.random, anyContext) {
		c.Contexts = append(c.Contexts, fsm.Path(path))
	}
	return c
}

// deliver commits the messages of a worker, or applies them only to the local copy. They can be rejected.
func (n *neighborhood) deliver(worker string, messages ...fsm.Command) {
	hasQuorum := !oneIn(n.random, 3)
	for _, c := range messages {
		c.Origin, c.Route = fsm.FromWorker, fsm.JVMRoute(worker)
		n.note("%s sends %s %v %v, quorum: %t", worker, c.Op, c.Aliases, c.Contexts, hasQuorum)
		if hasQuorum {
			_, err := n.apply(c)
			n.must(err)
		} else {
			n.applyLocally(c)
		}
	}
}

func isBelow(path, prefix string) bool {
	return prefix == "/" || strings.HasPrefix(path+"/", prefix+"/")
}

// ownerOf returns the balancer of the site of a visit, or "".
func (n *neighborhood) ownerOf(v visit) (balancer string) {
	var best []int
	for _, s := range n.settings.Sites {
		for _, host := range s.Hosts {
			rank := []int{0, len(host), len(s.Path)}
			domain, isWildcard := strings.CutPrefix(host, "*")
			if !isWildcard {
				rank[0] = 1
			}
			hasHost := host == v.host || (isWildcard && strings.HasSuffix(v.host, domain))
			if hasHost && isBelow(v.path, s.Path) && slices.Compare(rank, best) > 0 {
				best, balancer = rank, s.Balancer
			}
		}
	}
	return balancer
}

// check returns an error if a visit reaches a balancer that it must not reach.
func (n *neighborhood) check(v visit) error {
	path, refusal := route.ParsePath(v.target, v.options)
	if refusal != route.None {
		return nil
	}
	request := route.NewFacts(v.hostHeader, path, v.cookies)
	d := route.Decide(n.table, &request)
	if d.Node == nil {
		return nil
	}
	if n.table.IsProvisional(d.Node) {
		n.counts[checkedProvisional]++
	}
	got, owner := d.Node.Record().Config.Balancer, n.ownerOf(v)
	hasSites := slices.ContainsFunc(n.settings.Sites, func(s fsm.Site) bool { return s.Balancer == got })
	switch rules := n.settings.Rules; {
	case got == owner:
		n.counts[checkedSite]++
	case owner == "" && !hasSites:
		n.counts[checkedWithoutSite]++
	case rules != nil && isBelow(v.path, loginPath) && got == rules[0].Balancer:
		n.counts[checkedRule]++
	default:
		return fmt.Errorf("%+v belongs to the balancer %q, but went to %s in %s", v, owner, d.Node.Route, got)
	}
	return nil
}
