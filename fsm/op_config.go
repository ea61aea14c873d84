package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// OpConfig is a worker's CONFIG message. It uses Route, Config, Aliases, Contexts and Gone.
const OpConfig Op = 1

// EventConfig is the name of OpConfig and of its events.
const EventConfig = "CONFIG"

var configOp = operation{
	name:        EventConfig,
	description: "registered",
	since:       1,
	validate:    (*State).validateConfig,
	apply:       applier.applyConfig,
}

// UnlistedSchema is the schema version from which NodeConfig.Unlisted is stored.
const UnlistedSchema = 11

func (s *State) validateConfig(c *Command) string {
	if why := s.validateRoute(c); why != "" {
		return why
	}
	if c.Config == nil {
		return "CONFIG without a configuration"
	}
	if why := c.Config.check(s.lengthLimits()); why != "" {
		return why
	}
	if why := c.unsupportedField(s.Schema()); why != "" {
		return why
	}
	return cmp.Or(s.validateApps(c, false), s.checkTCPApps(c.Config, c))
}

// applyConfig applies OpConfig.
func (t applier) applyConfig() {
	t.configureNode()
	t.endServedOutages(t.liveNode())
}

// configureNode registers a node or updates its configuration, and updates the settings of its
// balancer.
func (t applier) configureNode() {
	cfg := *t.c.Config
	if cfg.Balancer == "" {
		cfg.Balancer = t.Settings().DefaultBalancer
	}
	cfg.Balancer = Lower(cfg.Balancer)

	old := t.Node(t.c.Route).AsRegistered()
	known := old != nil && old.Removed == 0
	if mess := cmp.Or(t.checkNamedZone(old, cfg.Zone), t.staticConflict(old, &cfg)); mess != "" {
		t.reject(mess)
		return
	}
	moved := known && (old.Config.address() != cfg.address() || old.Config.Type != cfg.Type)
	if moved && !slices.Contains(t.c.Gone, t.c.Route) {
		t.reject(`Node with "` + string(t.c.Route) + `" JVMRoute already exists`)
		return
	}
	owner, taken := t.byAddress.Get(cfg.address())
	taken = taken && owner != t.c.Route
	if taken && !slices.Contains(t.c.Gone, owner) {
		t.reject("Another for the same worker already exist")
		return
	}
	addsWorker := !known && !taken
	if addsWorker && exceedsLimit(t.byAddress.Size+1, t.Settings().MaxWorkers) {
		mess := "Can't update or insert node"
		if t.Schema() >= 2 {
			mess += ": shared.limits.workers is reached"
		}
		t.reject(mess)
		return
	}

	if taken {
		t.evictNode(owner)
	}
	rewritten := t.updateBalancer(cfg)
	// The eviction can have deleted the record of a removed worker, which has then left its domain.
	if stored := t.Node(t.c.Route); stored != nil && stored.Config.Domain != cfg.Domain {
		t.leaveDomain(stored, t.r)
	}
	var n *Node
	what := cfg.URL()
	switch {
	case !known:
		n = t.registerNode(old, cfg)
	case moved:
		n = old.clone()
		n.Config = cfg
		n.Load = -1
		n.New = true
		t.stampRegistration(n)
	case old.Config != cfg:
		n = old.clone()
		n.Config = cfg
		what += ": " + strings.Join(old.Config.Differences(&cfg), ", ")
	default:
		n = old.clone()
	}
	if old != nil && old.Config.tcpPath() != cfg.tcpPath() { // it can no longer serve what it had
		n.VHosts = nil
		n.Linger = nil
		n.Missing = nil
	}
	keepsAddress := known && !moved
	keepsHostName := keepsAddress && cfg.Named()
	if keepsHostName && !cfg.Fixed && t.Schema() >= 2 {
		// The host name may now resolve to a different address, so every replica must resolve it
		// again. Replicas do that when Since changes, so Since must increase even if the leader
		// time has not advanced.
		t.stampRegistration(n)
		n.Since = max(n.Since, old.Since+1)
	}
	changed := !known || n.Config != old.Config || n.Since != old.Since
	if known && changed && t.Schema() >= derivedSchema {
		t.imposeHolds(n) // they depend on the domain and the balancer
	}
	var failed failures
	if len(t.c.Contexts) > 0 {
		failed = t.deploy(n, Stopped, false)
		changed = changed || !sameApps(n, old)
	}
	if changed {
		t.saveNode(n)
		if old != nil {
			t.dropBalancerIfEmpty(old.Config.Balancer, t.r)
		}
	} else if rewritten {
		what += ": balancer " + cfg.Balancer
	}
	if changed || rewritten {
		t.addEvent(Event{Route: n.Route, Detail: what})
	}
	t.followMajority(cfg.Balancer)
	if known && old.Config.Balancer != cfg.Balancer {
		t.followMajority(old.Config.Balancer)
	}
	if t.Schema() < versionsSchema { // later versions wait for ENABLE-APP; see updateRolloutHolds
		for _, r := range t.rollouts {
			t.releaseRolloutHolds(r, n.Route)
		}
	}
	if mess := failed.String(); mess != "" {
		t.reject(mess)
	}
}

// staticConflict returns the reason for rejecting a CONFIG that makes a static worker and a
// self-registered worker collide, or "" if there is no collision. Neither kind can take over the
// route or the address of the other, even if the other is unresponsive.
func (t applier) staticConflict(old *Node, cfg *NodeConfig) string {
	if old != nil && old.Removed == 0 && old.Config.Fixed != cfg.Fixed {
		mess := `Node with "` + string(old.Route) + `" JVMRoute already exists`
		if old.Config.Fixed {
			mess += " as a fixed worker"
		}
		return mess
	}
	const mess = "Another for the same worker already exist"
	if _, taken := t.byAddress.Get(cfg.address()); taken && cfg.Fixed {
		return mess
	}
	if _, taken := t.byAddress.FirstWithPrefix(cfg.address() + keySeparator); taken && !cfg.Fixed {
		return mess + " as a fixed worker"
	}
	return ""
}

// registerNode returns a new node, with any holds on its route applied. The removed argument is the
// earlier, removed node with the same route, or nil. The new node inherits its lingering contexts.
func (t applier) registerNode(removed *Node, cfg NodeConfig) *Node {
	c := *t.cluster.value
	n := &Node{Number: c.NextNode, Route: t.c.Route, Config: cfg, Load: -1, New: true}
	t.stampRegistration(n)
	c.NextNode++
	t.putCluster(c)
	if m, ok := t.tombstones.Get(string(n.Route)); ok && !cfg.Fixed {
		n.former = m.value.former
	}
	t.dropTombstone(n.Route)
	if removed != nil && !cfg.Fixed {
		n.Resync = removed.Resync
		for _, l := range removed.Linger {
			if l.Until > t.Time() {
				n.Linger = append(n.Linger, l)
			}
		}
	}
	if old := t.Intent(n.Route); old != nil && old.Left != 0 {
		i := *old
		i.Left = 0
		i.Placement = Placement{}
		i.balancer = ""
		t.putIntent(&i)
	}
	t.imposeHolds(n)
	return n
}

// stampRegistration records when, from where and through which replica a worker registered.
func (t applier) stampRegistration(n *Node) {
	n.Source = t.c.Source
	n.Replica = t.c.Replica
	n.Since = t.Time()
}

// Named reports whether the worker is registered by host name rather than by IP address.
func (c *NodeConfig) Named() bool {
	return !strings.Contains(c.Host, ":") && strings.Trim(c.Host, "0123456789.") != ""
}

// evictNode removes a node because another worker has taken over its address.
func (t applier) evictNode(r JVMRoute) {
	n := t.Node(r)
	t.addEvent(Event{Op: EventEvict, Route: r, Detail: n.Config.URL() + " is " + string(t.c.Route) + " now"})
	t.removeFailed(n, OutageReplaced)
}

// updateBalancer creates the balancer of cfg if it is missing, and reports whether anything changed.
// Before majoritySchema it also overwrites the settings, except for a static worker or one with
// KeepsBalancer. A restore can do so through the latter.
func (t applier) updateBalancer(cfg NodeConfig) bool {
	b := cfg.requestedBalancer()
	if old := t.Balancer(b.Name); old != nil {
		keepsSettings := cfg.Fixed || (cfg.KeepsBalancer && t.c.Origin == FromWorker)
		if t.Schema() >= majoritySchema || keepsSettings {
			return false
		}
		b.Number = old.Number
		if b == *old {
			return false
		}
	} else if number, ok := t.formerBalancerNumber(b.Name); ok {
		b.Number = number
	} else {
		c := *t.cluster.value
		b.Number = c.NextBalancer
		c.NextBalancer++
		t.putCluster(c)
	}
	t.putBalancer(&b)
	t.r.balancerChanged(b.Name)
	return true
}

// formerBalancerNumber returns the number of a deleted balancer that a tombstone remembers. It
// finds none for a restore, whose workers may be gone and must not take over from running ones.
func (t applier) formerBalancerNumber(name string) (number int64, ok bool) {
	if t.c.Origin == FromOperator {
		return 0, false
	}
	if m, ok := t.tombstones.Get(string(t.c.Route)); ok && m.value.Balancer == name { // avoids the scan
		return m.value.BalancerNumber, true
	}
	for m := range t.tombstones.All() {
		if m.value.Balancer == name {
			return m.value.BalancerNumber, true
		}
	}
	return 0, false
}

// Differences lists the CONFIG parameters that differ between a and b, for the history.
func (a *NodeConfig) Differences(b *NodeConfig) (names []string) {
	note := func(differ bool, name string) {
		if differ {
			names = append(names, name)
		}
	}
	note(a.Balancer != b.Balancer, "Balancer")
	note(a.Domain != b.Domain, "Domain")
	note(a.Host != b.Host, "Host")
	note(a.Ping != b.Ping, "ping")
	note(a.Timeout != b.Timeout, "Timeout")
	note(a.TTL != b.TTL, "ttl")
	note(a.Smax != b.Smax, "smax")
	note(a.FlushPackets != b.FlushPackets, "flushpackets")
	note(a.FlushWait != b.FlushWait, "flushwait")
	note(a.Sticky != b.Sticky, "StickySession")
	note(a.StickyForce != b.StickyForce, "StickySessionForce")
	note(a.StickyDrop != b.StickyDrop, "StickySessionRemove")
	note(a.Cookie != b.Cookie, "StickySessionCookie")
	note(a.PathParam != b.PathParam, "StickySessionPath")
	note(a.WaitWorker != b.WaitWorker, "WaitWorker")
	note(a.MaxAttempts != b.MaxAttempts, "Maxattempts")
	note(a.Fixed != b.Fixed, "Fixed")
	note(a.KeepsBalancer != b.KeepsBalancer, "KeepBalancer")
	note(a.Zone != b.Zone, "Zone")
	note(a.Unlisted != b.Unlisted, "listed in shared.workers")
	return names
}

func (c *NodeConfig) check(limit lengthLimits) string {
	switch {
	case len(c.Balancer) > limit.balancer:
		return "Balancer field too big"
	case len(c.Domain) > limit.domain:
		return "LBGroup field too big"
	case len(c.Host) > limit.host:
		return "Host field too big"
	case len(c.Cookie) > limit.cookie || len(c.PathParam) > limit.cookie:
		return "A field is too big"
	case !isInfoSafe(c.Balancer):
		return "Balancer field has bad value"
	case !isInfoSafe(c.Domain):
		return "LBGroup field has bad value"
	case !isZoneName(c.Zone):
		return "Zone field has bad value"
	case c.Host == "" || !isInfoSafe(c.Host):
		return "Host field has bad value"
	case !isInfoSafe(c.Cookie) || !isInfoSafe(c.PathParam):
		return "A field has bad value"
	case c.Port < 1 || c.Port > 65535:
		return "Port field has bad value"
	case c.Type != "ajp" && c.Type != "http" && c.Type != "https" && !c.IsTCP():
		return "Type field has bad value"
	case c.IsTCP() && c.Balancer == "":
		return "A TCP worker needs the Balancer field: send the balancer that its listener names"
	case c.Ping < 0 || c.Timeout < 0 || c.TTL < 0 || c.FlushWait < 0:
		return "A time has bad value"
	}
	return ""
}
