package fsm

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/fsm/internal/cow"
)

// SchemaVersion is the newest version of entries and snapshots that this binary can read and write.
// A state's own version, State.Schema, stays lower until all replicas support this one. Any change
// in the behaviour of Apply must be conditional on State.Schema; see the package documentation.
const SchemaVersion uint16 = 11

// MinSchema is the lowest schema version with which a cluster serves, that of the previous release. Only Apply,
// the codecs and the readers of backups and archives support earlier ones. The version of an existing cluster
// rises only by an operator's command, because that step rules out a return to the release that it ran before.
const MinSchema uint16 = 10

// A State is the result of applying a prefix of the log. It is immutable: Apply returns a new State
// that shares the unchanged records with the old one, so readers can retain it and need no lock.
type State struct {
	// The records, which the hash covers.
	cluster          record[cluster]
	time             record[int64]
	settings         record[Settings]
	redactedSettings *record[Settings]                 // settings with secrets masked, or nil if they have no secrets; not hashed
	nodes            cow.Tree[record[Node]]            // by route
	balancers        cow.Tree[record[Balancer]]        // by name
	intents          cow.Tree[record[Intent]]          // by route
	tombstones       cow.Tree[record[domainTombstone]] // by route
	barred           cow.Tree[record[string]]          // banned replicas, by replica ID
	hosts            cow.Tree[record[string]]          // remembered host names
	apps             record[[]AppHold]                 // holds on applications across all workers; the zero record if there are none
	floating         record[[]FloatingIP]              // holders of floating IP addresses; the zero record if there are none
	purges           record[PurgeLog]                  // the zero record before the first purge
	outages          outageList                        // sorted by path
	departures       departureRecords                  // hashed from departuresSchema on
	rollouts         []*Rollout                        // sorted by path
	liveVersions     []*LiveVersion                    // sorted by path, alias and balancer
	lostDomains      []*lostDomain                     // sorted by path, domain, alias and balancer
	rolls            []*Roll                           // sorted by path and alias
	tokens           []*Token                          // sorted by name
	acme             acmeRecords                       // the ACME account and certificates
	redactedACME     acmeRecords                       // the same with their keys masked; not hashed
	dedupe           dedupeWindow
	sum              hashSum

	unhashed bool // set during a Replay, which does not maintain the hash

	// Indexes. They are derived from the records, so they are neither hashed nor included in
	// snapshots.
	byNumber         cow.Tree[JVMRoute] // number → route
	byAddress        cow.Tree[JVMRoute] // host:port → route, excluding removed nodes
	byOrigin         cow.Tree[JVMRoute] // source address or host, followed by the route → route
	members          cow.Tree[int]      // balancer → number of nodes, including removed ones
	tallies          cow.Tree[tally]    // by balancer, field, rank and value
	removed          cow.TimeIndex      // routes by time of removal
	lingering        cow.TimeIndex      // routes by the earliest expiry of a lingering context
	tombstonesByTime cow.TimeIndex      // routes by the creation time of their tombstone
	orphanedIntents  cow.TimeIndex      // routes that have an Intent but no node, by Intent.Left

	applications applicationIndex // shared.applications by context path and host
	sites        *siteIndex       // shared.sites
	listed       hostSet          // the hosts of shared.applications

	hostBytes int           // total length of the remembered host names
	lastHost  *hostAddition // see HostsAddedSince

	masks *maskIndex // see nodeMasks; shared with other states, and never modified
}

// cluster is the record that holds the cluster-wide identifiers and counters.
type cluster struct {
	ID           string
	Schema       uint16
	NextNode     int64
	NextBalancer int64
}

// An Intent holds the drains, holds and weight that operators have set for one worker. It outlives
// the node, so a held worker is still held after it restarts.
type Intent struct {
	Route    JVMRoute
	Hold     Hold          // the drain or hold of the whole worker
	Contexts []ContextHold // holds on single contexts, sorted by path and then by alias
	Left     int64         // leader time at which the node was deleted, or 0 if it exists
	Weight   Weight        // the weight override, or the zero value

	Placement Placement // that of the deleted node, if the cluster had zones; lets an operator release a whole zone
	balancer  string    // that of a worker without a node that has lost a rollout or is held by alias, or ""; requires schema version 8
}

// A ContextHold is an operator's drain or hold of one context of a worker.
type ContextHold struct {
	Alias string // "" means every virtual host
	Path  Path
	Hold  Hold
}

// A domainTombstone records the domain of a removed node, so that its sessions can fail over within
// that domain. From schema version 5 on it also records the node's balancer, which keeps its place
// in the order of creation if all of its workers restart.
type domainTombstone struct {
	Route  JVMRoute
	Domain string
	Since  int64

	Balancer       string
	BalancerNumber int64

	Placement Placement // set if the cluster has zones, so that sessions can fail over within the node's zone

	former *formerSite
}

// New returns the state before the first entry.
func New() *State {
	s := emptyState()
	s.putCluster(cluster{Schema: 1})
	s.putTime(0)
	s.putSettings(initialSettings())
	return s
}

// emptyState returns a state without any records.
func emptyState() *State {
	return &State{
		nodes:            cow.NewTree[record[Node]](),
		balancers:        cow.NewTree[record[Balancer]](),
		intents:          cow.NewTree[record[Intent]](),
		tombstones:       cow.NewTree[record[domainTombstone]](),
		barred:           cow.NewTree[record[string]](),
		hosts:            cow.NewTree[record[string]](),
		departures:       newDepartureRecords(),
		sites:            indexSites(new(Settings)),
		lastHost:         new(hostAddition),
		byNumber:         cow.NewTree[JVMRoute](),
		byAddress:        cow.NewTree[JVMRoute](),
		byOrigin:         cow.NewTree[JVMRoute](),
		members:          cow.NewTree[int](),
		tallies:          cow.NewTree[tally](),
		removed:          cow.TimeIndex{Tree: cow.NewTree[string]()},
		lingering:        cow.TimeIndex{Tree: cow.NewTree[string]()},
		tombstonesByTime: cow.TimeIndex{Tree: cow.NewTree[string]()},
		orphanedIntents:  cow.TimeIndex{Tree: cow.NewTree[string]()},
	}
}

// freeze ends the modification of s and returns s, which can then be shared with readers.
func (s *State) freeze() *State {
	s.nodes.Freeze()
	s.balancers.Freeze()
	s.intents.Freeze()
	s.tombstones.Freeze()
	s.departures.freeze()
	s.barred.Freeze()
	s.hosts.Freeze()
	s.byNumber.Freeze()
	s.byAddress.Freeze()
	s.byOrigin.Freeze()
	s.members.Freeze()
	s.tallies.Freeze()
	s.removed.Freeze()
	s.lingering.Freeze()
	s.tombstonesByTime.Freeze()
	s.orphanedIntents.Freeze()
	s.dedupe.freeze()
	return s
}

// Node returns the node with the given route, or nil. A removed node is still returned, with a
// non-zero Removed field, until Settings.RemoveDelay has elapsed.
func (s *State) Node(r JVMRoute) *Node {
	n, _ := s.nodes.Get(string(r))
	return n.value
}

// Nodes returns all nodes, including removed ones, in order of registration.
func (s *State) Nodes() []*Node {
	out := make([]*Node, 0, s.nodes.Size)
	for r := range s.byNumber.All() {
		out = append(out, s.Node(r))
	}
	return out
}

// LiveNodes is like Nodes, without the removed ones.
func (s *State) LiveNodes() []*Node {
	return slices.DeleteFunc(s.Nodes(), func(n *Node) bool { return n.Removed != 0 })
}

// Balancer returns a balancer by name, or nil.
func (s *State) Balancer(name string) *Balancer {
	b, _ := s.balancers.Get(name)
	return b.value
}

// Balancers returns all balancers in order of creation.
func (s *State) Balancers() []*Balancer {
	out := make([]*Balancer, 0, s.balancers.Size)
	for b := range s.balancers.All() {
		out = append(out, b.value)
	}
	slices.SortFunc(out, func(a, b *Balancer) int { return cmp.Compare(a.Number, b.Number) })
	return out
}

// Settings returns the shared settings. The caller must not modify them.
func (s *State) Settings() *Settings { return s.settings.value }

// Time returns the leader time of the state in Unix milliseconds.
func (s *State) Time() int64 { return *s.time.value }

// Schema returns the schema version in which new entries are written.
func (s *State) Schema() uint16 { return s.cluster.value.Schema }

// ClusterID returns the ID of the cluster, or "" if the cluster has not been formed.
func (s *State) ClusterID() string { return s.cluster.value.ID }

// Barred reports whether a replica has been removed permanently.
func (s *State) Barred(replicaID string) bool {
	_, ok := s.barred.Get(replicaID)
	return ok
}

// BarredReplicas returns the IDs of the replicas that have been removed permanently.
func (s *State) BarredReplicas() (ids []string) {
	for r := range s.barred.All() {
		ids = append(ids, *r.value)
	}
	return ids
}

// Remembered returns the domain of a worker that was removed within the last five minutes of leader
// time.
func (s *State) Remembered(r JVMRoute) (domain string, ok bool) {
	m, ok := s.tombstones.Get(string(r))
	if !ok {
		return "", false
	}
	return m.value.Domain, true
}

// Intents returns the intents of all workers, registered or not, sorted by route.
func (s *State) Intents() (list []*Intent) {
	for i := range s.intents.All() {
		list = append(list, i.value)
	}
	return list
}

// Intent returns the Intent of a worker, registered or not, or nil if it has none.
func (s *State) Intent(r JVMRoute) *Intent {
	i, _ := s.intents.Get(string(r))
	return i.value
}

// Effective returns the effective status of context c of n: the strictest of the status that the
// worker reported, the hold on the node and the hold on the context.
func (n *Node) Effective(c *Context) Effective {
	reported := Effective(c.Status)
	if c.Unconfirmed != 0 {
		reported = EffDisabled // another version may have sessions
	}
	return max(reported, n.Hold.Mode.effectiveStatus(), c.Hold.Mode.effectiveStatus(), c.NotLive.effectiveStatus())
}

// EffectiveLinger returns the effective status of the lingering contexts of n, which is never
// EffEnabled.
func (n *Node) EffectiveLinger() Effective {
	return max(EffDisabled, n.Hold.Mode.effectiveStatus())
}

func (m HoldMode) effectiveStatus() Effective { return EffEnabled + Effective(m) }

// Context returns the context at p on the virtual host with the given alias, or nil. If alias is
// empty, it returns the first context at p on any virtual host.
func (n *Node) Context(alias string, p Path) *Context {
	for i := range n.VHosts {
		v := &n.VHosts[i]
		if alias != "" && v.aliasIndex(alias) < 0 {
			continue
		}
		if at, ok := v.find(p); ok {
			return &v.Contexts[at]
		}
	}
	return nil
}

// aliasIndex returns the index of an alias, or -1 if v does not have it.
func (v *VHost) aliasIndex(name string) int {
	return slices.IndexFunc(v.Aliases, func(a string) bool { return sameAlias(a, name) })
}

// find returns the index of the context at p, or its insertion point, and whether it exists.
func (v *VHost) find(p Path) (int, bool) {
	return slices.BinarySearchFunc(v.Contexts, p, func(c Context, p Path) int { return cmp.Compare(c.Path, p) })
}

func (n *Node) aliasCount() (total int) {
	for i := range n.VHosts {
		total += len(n.VHosts[i].Aliases)
	}
	return total
}

// clone returns a copy of n that can be modified. Each context list gets capacity for one more
// element, because workers send one message per application.
func (n *Node) clone() *Node {
	c := *n
	c.Linger = slices.Clone(n.Linger)
	c.Missing = slices.Clone(n.Missing)
	c.VHosts = slices.Clone(n.VHosts)
	for i := range c.VHosts {
		v := &c.VHosts[i]
		v.Aliases = slices.Clone(v.Aliases)
		v.Contexts = append(make([]Context, 0, len(v.Contexts)+1), v.Contexts...)
	}
	return &c
}

// Knows reports whether r is the route of a worker, or of a removed worker whose domain is remembered. Any
// other suffix of a session ID may be part of the secret.
func (s *State) Knows(r JVMRoute) bool {
	_, remembered := s.Remembered(r)
	return remembered || s.Node(r) != nil
}
