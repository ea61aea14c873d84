package fsm

// Only this file writes records. Each function also updates the hash and the indexes.

func (s *State) putCluster(c cluster) {
	s.sum = s.sum.sub(s.cluster.sum)
	s.cluster = record[cluster]{&c, s.digest(kindCluster, "", c.write)}
	s.sum = s.sum.add(s.cluster.sum)
}

func (s *State) putTime(ms int64) {
	s.sum = s.sum.sub(s.time.sum)
	s.time = record[int64]{&ms, s.digest(kindTime, "", func(w *writer) { w.int(ms) })}
	s.sum = s.sum.add(s.time.sum)
}

func (s *State) putSettings(v Settings) {
	s.sum = s.sum.sub(s.settings.sum)
	s.settings = record[Settings]{&v, s.digest(kindSettings, "", v.write)}
	s.sum = s.sum.add(s.settings.sum)
	s.clean = nil
	if clean := v.Redacted(); clean != &v {
		s.clean = &record[Settings]{clean, s.digest(kindSettings, "", clean.write)}
	}
}

// put and drop are used by all records that have a key.
func put[T any](s *State, t *tree[record[T]], key string, r record[T]) {
	old, _ := t.get(key)
	t.put(key, r)
	s.sum = s.sum.sub(old.sum).add(r.sum)
}

func drop[T any](s *State, t *tree[record[T]], key string) {
	old, had := t.get(key)
	if had {
		t.del(key)
		s.sum = s.sum.sub(old.sum)
	}
}

func (s *State) putNode(n *Node) {
	key := string(n.Route)
	s.indexNode(n.Route, s.Node(n.Route), n)
	put(s, &s.nodes, key, record[Node]{n, s.digest(kindNode, key, s.writeNode(n))})
}

// writeNode returns the function that writes n in the state's schema version.
func (s *State) writeNode(n *Node) func(*writer) {
	version := s.Schema()
	return func(w *writer) { n.write(w, version) }
}

func (s *State) dropNode(n *Node) {
	s.indexNode(n.Route, n, nil)
	drop(s, &s.nodes, string(n.Route))
}

// indexNode updates the indexes when a node changes. was or is may be nil: there is no node.
func (s *State) indexNode(r JVMRoute, was, is *Node) {
	if was == nil || is == nil || was.Number != is.Number {
		if was != nil {
			s.byNumber.del(numberKey(was.Number))
		}
		if is != nil {
			s.byNumber.put(numberKey(is.Number), r)
		}
	}
	if was != nil && is != nil && was.Config == is.Config && was.Removed == is.Removed {
		// If only load or contexts changed, this is the one index that may differ.
		s.lingering.move(string(r), was.lingersUntil(), is.lingersUntil())
		return
	}
	if a, b := was.liveAddress(), is.liveAddress(); a != b {
		if owner, _ := s.byAddress.get(a); owner == r {
			s.byAddress.del(a)
		}
		if b != "" {
			s.byAddress.put(b, r)
		}
	}
	if was == nil || is == nil || was.Config.Balancer != is.Config.Balancer {
		s.countMember(was, -1)
		s.countMember(is, +1)
	}
	s.removed.move(string(r), was.removedAt(), is.removedAt())
	s.lingering.move(string(r), was.lingersUntil(), is.lingersUntil())
}

func (s *State) countMember(n *Node, d int) {
	if n == nil {
		return
	}
	count, _ := s.members.get(n.Config.Balancer)
	if count += d; count == 0 {
		s.members.del(n.Config.Balancer)
		return
	}
	s.members.put(n.Config.Balancer, count)
}

// The keys of a node in the indexes. They take nil for "no node".

func numberKey(n int64) string { return timeKey(n, "") }

func (n *Node) liveAddress() string {
	switch {
	case n == nil || n.Removed != 0:
		return ""
	case n.Config.Fixed:
		return n.Config.address() + fixedAt + string(n.Route)
	}
	return n.Config.address()
}

// fixedAt stands between address and route in the key of a fixed node: several may have one address. No address
// contains it.
const fixedAt = "\n"

func (n *Node) removedAt() int64 {
	if n == nil {
		return 0
	}
	return n.Removed
}

// lingersUntil is when the first lingering context ends, 0 if there is none. Those of a removed
// node do not end by time: they wait for the next CONFIG.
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
	put(s, &s.balancers, b.Name, record[Balancer]{b, s.digest(kindBalancer, b.Name, b.write)})
}

func (s *State) dropBalancer(name string) { drop(s, &s.balancers, name) }

func (s *State) putIntent(i *Intent) {
	key := string(i.Route)
	if old := s.Intent(i.Route); old != nil {
		s.left.move(key, old.Left, i.Left)
	} else {
		s.left.move(key, 0, i.Left)
	}
	put(s, &s.intents, key, record[Intent]{i, s.digest(kindIntent, key, i.write)})
}

func (s *State) dropIntent(i *Intent) {
	s.left.move(string(i.Route), i.Left, 0)
	drop(s, &s.intents, string(i.Route))
}

// putApps leaves no record if the list is empty. So the state is the same as if there had never been one.
func (s *State) putApps(list []AppHold) {
	s.sum = s.sum.sub(s.apps.sum)
	s.apps = record[[]AppHold]{}
	if len(list) > 0 {
		s.apps = record[[]AppHold]{&list, s.digest(kindApps, "", writeApps(list))}
	}
	s.sum = s.sum.add(s.apps.sum)
}

func (s *State) putMemory(m *memory) {
	key := string(m.Route)
	s.dropMemory(m.Route)
	s.remembers.put(timeKey(m.Since, key), key)
	put(s, &s.memories, key, record[memory]{m, s.digest(kindMemory, key, m.write)})
}

func (s *State) dropMemory(r JVMRoute) {
	if old, had := s.memories.get(string(r)); had {
		s.remembers.del(timeKey(old.value.Since, string(r)))
		drop(s, &s.memories, string(r))
	}
}

func (s *State) putBarred(id string) {
	put(s, &s.barred, id, record[string]{&id, s.digest(kindBarred, id, func(w *writer) { w.str(id) })})
}

// putSeen adds an outcome to the dedupe window. If the window is full, the oldest one is dropped.
// A known id keeps its outcome.
func (s *State) putSeen(o *outcome) {
	if s.seen.get(o.ID) != nil {
		return
	}
	if s.seen.len() == seenMost {
		s.dropOldestSeen()
	}
	s.seen.push(*o)
	s.sum = s.sum.add(s.digestSeen(o))
}

func (s *State) dropOldestSeen() {
	s.sum = s.sum.sub(s.digestSeen(s.seen.oldest()))
	s.seen.pop()
}

func (s *State) digestSeen(o *outcome) sum { return s.digest(kindSeen, string(o.ID[:]), o.write) }
