package fsm

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm/internal/canonical"
	"github.com/quorate/quorate/fsm/internal/cow"
)

// Records are written only by the functions in this file, which keep the hash and the indexes
// consistent with them.

func (s *State) putCluster(c cluster) {
	s.sum = s.sum.sub(s.cluster.sum)
	s.cluster = record[cluster]{&c, s.digest(kindCluster, "", c.write)}
	s.sum = s.sum.add(s.cluster.sum)
}

func (s *State) putTime(ms int64) {
	s.sum = s.sum.sub(s.time.sum)
	s.time = record[int64]{&ms, s.digest(kindTime, "", func(w *canonical.Writer) { w.Int(ms) })}
	s.sum = s.sum.add(s.time.sum)
}

func (s *State) putSettings(v Settings) {
	s.sum = s.sum.sub(s.settings.sum)
	s.settings = record[Settings]{&v, s.digest(kindSettings, "", v.write)}
	s.sum = s.sum.add(s.settings.sum)
	s.applications = indexApplications(v.Applications)
	s.sites = indexSites(&v)
	s.listed = listedHosts(v.Applications)
	s.redactedSettings = nil
	if clean := v.Redacted(); clean != &v {
		s.redactedSettings = &record[Settings]{clean, s.digest(kindSettings, "", clean.write)}
	}
}

// putRecord stores r under key and replaces the previous record's digest in the state hash.
func putRecord[T any](s *State, t *cow.Tree[record[T]], key string, r record[T]) {
	old, _ := t.Get(key)
	t.Put(key, r)
	s.sum = s.sum.sub(old.sum).add(r.sum)
}

func dropRecord[T any](s *State, t *cow.Tree[record[T]], key string) {
	old, had := t.Get(key)
	if had {
		t.Del(key)
		s.sum = s.sum.sub(old.sum)
	}
}

func (s *State) putNode(n *Node) {
	key := string(n.Route)
	if len(n.VHosts) > 0 {
		s.masks = nil
	}
	s.indexNode(n.Route, s.Node(n.Route), n)
	putRecord(s, &s.nodes, key, record[Node]{n, s.digest(kindNode, key, s.nodeEncoder(n))})
}

// nodeEncoder returns a function that encodes n in the state's schema version.
func (s *State) nodeEncoder(n *Node) func(*canonical.Writer) {
	version := s.Schema()
	return func(w *canonical.Writer) { n.write(w, version) }
}

func (s *State) dropNode(n *Node) {
	s.indexNode(n.Route, n, nil)
	dropRecord(s, &s.nodes, string(n.Route))
}

// indexNode updates the indexes when the node with route r changes. The last two arguments are the
// old record, which is nil for a new node, and the new record, which is nil for a deleted node.
func (s *State) indexNode(r JVMRoute, was, is *Node) {
	isAddedOrDeleted := was == nil || is == nil
	if isAddedOrDeleted || was.Number != is.Number {
		if was != nil {
			s.byNumber.Del(numberKey(was.Number))
		}
		if is != nil {
			s.byNumber.Put(numberKey(is.Number), r)
		}
	}
	if isAddedOrDeleted || was.Source != is.Source || was.Config.Host != is.Config.Host {
		s.indexOrigins(r, was, is)
	}
	if !isAddedOrDeleted && was.Config == is.Config && was.Removed == is.Removed {
		// Only the load factor or the contexts changed, so only the index of lingering contexts can
		// be affected.
		s.lingering.Move(string(r), was.lingersUntil(), is.lingersUntil())
		return
	}
	if a, b := was.liveAddress(), is.liveAddress(); a != b {
		if owner, _ := s.byAddress.Get(a); owner == r {
			s.byAddress.Del(a)
		}
		if b != "" {
			s.byAddress.Put(b, r)
		}
	}
	if isAddedOrDeleted || was.Config.Balancer != is.Config.Balancer {
		s.countMember(was, -1)
		s.countMember(is, +1)
	}
	s.countSettings(was, -1)
	s.countSettings(is, +1)
	s.removed.Move(string(r), was.removedAt(), is.removedAt())
	s.lingering.Move(string(r), was.lingersUntil(), is.lingersUntil())
}

func (s *State) countMember(n *Node, d int) {
	if n == nil {
		return
	}
	count, _ := s.members.Get(n.Config.Balancer)
	if count += d; count == 0 {
		s.members.Del(n.Config.Balancer)
		return
	}
	s.members.Put(n.Config.Balancer, count)
}

// The functions below compute a node's index keys. The methods accept a nil node.

func numberKey(n int64) string { return cow.TimeKey(n, "") }

func (n *Node) liveAddress() string {
	switch {
	case n == nil || n.Removed != 0:
		return ""
	case n.Config.Fixed:
		return n.Config.address() + keySeparator + string(n.Route)
	}
	return n.Config.address()
}

// keySeparator separates an address from a route in an index key, for example in the byAddress key
// of a static worker, because several static workers can share an address. It cannot occur in an
// address.
const keySeparator = "\n"

func (n *Node) removedAt() int64 {
	if n == nil {
		return 0
	}
	return n.Removed
}

// lingersUntil returns the earliest expiry of a lingering context, or 0 if there is none. The
// lingering contexts of a removed node do not expire on their own; the next CONFIG filters them.
func (n *Node) lingersUntil() int64 {
	if n == nil || n.Removed != 0 || len(n.Linger) == 0 {
		return 0
	}
	first := n.Linger[0].Until
	for _, l := range n.Linger[1:] {
		first = min(first, l.Until)
	}
	return first
}

func (s *State) putBalancer(b *Balancer) {
	putRecord(s, &s.balancers, b.Name, record[Balancer]{b, s.digest(kindBalancer, b.Name, b.write)})
}

func (s *State) dropBalancer(name string) { dropRecord(s, &s.balancers, name) }

func (s *State) putIntent(i *Intent) {
	key := string(i.Route)
	if old := s.Intent(i.Route); old != nil {
		s.orphanedIntents.Move(key, old.Left, i.Left)
	} else {
		s.orphanedIntents.Move(key, 0, i.Left)
	}
	putRecord(s, &s.intents, key, record[Intent]{i, s.digest(kindIntent, key, i.write)})
}

func (s *State) dropIntent(i *Intent) {
	s.orphanedIntents.Move(string(i.Route), i.Left, 0)
	dropRecord(s, &s.intents, string(i.Route))
}

// putApps stores the application holds. An empty list deletes the record, so that the state hashes
// as if there had never been a hold.
func (s *State) putApps(list []AppHold) {
	s.sum = s.sum.sub(s.apps.sum)
	s.apps = record[[]AppHold]{}
	if len(list) > 0 {
		s.apps = record[[]AppHold]{&list, s.digest(kindApps, "", writeApps(list))}
	}
	s.sum = s.sum.add(s.apps.sum)
}

// putRollout stores r in place of the rollout with the same key.
func (s *State) putRollout(r *Rollout) { s.replaceRollout(r, true) }

func (s *State) dropRollout(r *Rollout) { s.replaceRollout(r, false) }

func (s *State) replaceRollout(r *Rollout, keep bool) {
	at, had := s.findRollout(r.scope())
	s.rollouts = replaceRecord(s, s.rollouts, at, had, kindRollout, string(r.Path), (*Rollout).write, r, keep)
}

func (s *State) putLiveVersion(v *LiveVersion)  { s.replaceLiveVersion(v, true) }
func (s *State) dropLiveVersion(v *LiveVersion) { s.replaceLiveVersion(v, false) }

func (s *State) replaceLiveVersion(v *LiveVersion, keep bool) {
	at, had := s.findLiveVersion(v.scope())
	s.liveVersions = replaceRecord(s, s.liveVersions, at, had, kindLiveVersion, string(v.Path), (*LiveVersion).write, v, keep)
}

func (s *State) putRoll(r *Roll)  { s.replaceRoll(r, true) }
func (s *State) dropRoll(r *Roll) { s.replaceRoll(r, false) }

func (s *State) replaceRoll(r *Roll, keep bool) {
	at, had := s.findRoll(r.scope())
	s.rolls = replaceRecord(s, s.rolls, at, had, kindRoll, string(r.Path), (*Roll).write, r, keep)
}

// replaceRecord returns a copy of a sorted list, and updates the hash of s. If had is set, the copy lacks the
// record at the given position. If has is set, it has r there.
func replaceRecord[R any](s *State, list []*R, at int, had bool, kind byte, key string, write func(*R, *canonical.Writer), r *R, has bool) []*R {
	digest := func(r *R) hashSum { return s.digest(kind, key, func(w *canonical.Writer) { write(r, w) }) }
	if list = slices.Clone(list); had {
		s.sum = s.sum.sub(digest(list[at]))
		list = slices.Delete(list, at, at+1)
	}
	if has {
		s.sum, list = s.sum.add(digest(r)), slices.Insert(list, at, r)
	}
	return list
}

// putOutages adds outages, each after the others with the same path.
func (s *State) putOutages(list ...*Outage) {
	for _, o := range list {
		s.outages = s.outages.with(o)
		s.sum = s.sum.add(s.digest(kindOutage, "", o.write))
	}
}

func (s *State) dropOutages(list []*Outage) {
	for _, o := range list {
		s.outages = s.outages.without(o)
		s.sum = s.sum.sub(s.digest(kindOutage, "", o.write))
	}
}

// putDepartures replaces the departures of a worker. An empty list deletes the record.
func (s *State) putDepartures(r JVMRoute, list departureList) {
	all := &s.departures
	key := string(r)
	old := departureList(s.DeparturesOf(r))
	oldSize, oldLatest := old.size(), old.latest()
	size, latest := list.size(), list.latest()
	all.bytes += size - oldSize
	all.byTime.Move(key, oldLatest, latest)
	if len(old) > 0 {
		all.bySize.Del(sizeKey(r, oldSize, oldLatest))
	}
	if len(list) == 0 {
		dropRecord(s, &all.byWorker, key)
		return
	}
	all.bySize.Put(sizeKey(r, size, latest), r)
	next := record[departureList]{value: &list}
	if s.Schema() >= departuresSchema {
		next.sum = s.digest(kindDepartures, key, list.write)
	}
	putRecord(s, &all.byWorker, key, next)
}

func (s *State) putTombstone(m *domainTombstone) {
	key := string(m.Route)
	s.dropTombstone(m.Route)
	s.tombstonesByTime.Put(cow.TimeKey(m.Since, key), key)
	putRecord(s, &s.tombstones, key, record[domainTombstone]{m, s.digest(kindTombstone, key, m.write)})
}

func (s *State) dropTombstone(r JVMRoute) {
	if old, had := s.tombstones.Get(string(r)); had {
		s.tombstonesByTime.Del(cow.TimeKey(old.value.Since, string(r)))
		dropRecord(s, &s.tombstones, string(r))
	}
}

func (s *State) putBarred(id string) {
	putRecord(s, &s.barred, id, record[string]{&id, s.digest(kindBarred, id, func(w *canonical.Writer) { w.Str(id) })})
}

// putHost adds a host name, unless it is already remembered.
func (s *State) putHost(name string) {
	if s.HasHost(name) {
		return
	}
	name = strings.Clone(name) // the name must not keep its whole message in memory
	putRecord(s, &s.hosts, name, record[string]{&name, s.digest(kindHost, name, func(w *canonical.Writer) { w.Str(name) })})
	s.hostBytes += len(name)
	s.lastHost = &hostAddition{name, s.lastHost}
}

func (s *State) dropHost(name string) {
	dropRecord(s, &s.hosts, name)
	s.hostBytes -= len(name)
	s.lastHost = new(hostAddition)
}

// putOutcome adds an outcome to the dedupe window, evicting the oldest if the window is full. It
// does nothing if the ID is already present.
func (s *State) putOutcome(o *outcome) {
	if s.dedupe.get(o.ID) != nil {
		return
	}
	if s.dedupe.len() == maxDedupeEntries {
		s.dropOldestOutcome()
	}
	s.dedupe.push(*o)
	s.sum = s.sum.add(s.digestOutcome(o))
}

func (s *State) dropOldestOutcome() {
	s.sum = s.sum.sub(s.digestOutcome(s.dedupe.oldest()))
	s.dedupe.pop()
}

func (s *State) digestOutcome(o *outcome) hashSum {
	return s.digest(kindOutcome, string(o.ID[:]), o.write)
}
