package fsm

// firstLocalNumber is the lowest number of a worker or balancer that only a local copy has. The
// cluster's numbers stay below it, and round-robin cursors have room for it.
const firstLocalNumber = 1 << 30

// LocalCopy returns a copy of s to which one replica can apply the messages that no quorum has confirmed.
// The copy has no valid hash, and must not be stored.
//
// The nodes come from an earlier copy or state, and replace those with their routes or addresses. They keep
// their numbers and slow starts, but get the holds of s. A node is omitted if a static worker or the limit on
// workers excludes it. The result lists what differs from s.
func (s *State) LocalCopy(nodes []*Node) (*State, Result) {
	next := *s
	next.unhashed = true
	c := *s.cluster.value
	c.NextNode, c.NextBalancer = firstLocalNumber, firstLocalNumber
	for _, n := range nodes {
		c.NextNode = max(c.NextNode, n.Number+1)
	}
	next.putCluster(c)
	var r Result
	for _, n := range nodes {
		t := applier{&next, &Command{Op: OpConfig, Origin: FromWorker, Route: n.Route}, &r}
		if n.Removed == 0 {
			t.adoptNode(n)
		} else if stored := t.liveNode(); stored != nil {
			t.markRemoved(stored, true)
		}
	}
	for _, n := range nodes {
		applier{&next, new(Command), &r}.followMajority(n.Config.Balancer)
	}
	return next.freeze(), r
}

// adoptNode stores a copy of a node of another state.
func (t applier) adoptNode(original *Node) {
	n := original.AsRegistered().clone()
	owner, isTaken := t.byAddress.Get(n.Config.address())
	isAdditional := t.liveNode() == nil && !isTaken
	if t.staticConflict(t.Node(n.Route), &n.Config) != "" || (isAdditional && t.exceedsMaxWorkers(t.byAddress.Size+1)) {
		return
	}
	if isTaken && owner != n.Route {
		t.evictNode(owner)
	}
	if stored := t.liveNode(); stored == nil || stored.Config != n.Config {
		t.updateBalancer(n.Config)
	}
	t.resolveSites(n, original)
	t.imposeHolds(n)
	t.recordDepartures(n)
	t.putNode(n)
	t.r.nodeChanged(n.Route)
	if t.RoutesExplicitly() {
		for i := range n.VHosts {
			t.rememberPublishedNames(n, &n.VHosts[i])
		}
	} else {
		t.claimAllHosts(n)
	}
	t.endServedOutages(n)
}
