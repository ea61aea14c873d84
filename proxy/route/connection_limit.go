package route

// AddStreams changes the number of the node's in-flight requests that have become long-lived streams,
// such as WebSockets. Streams do not count towards the worker's connection limit.
func (n *Node) AddStreams(delta int64) { n.streams.Add(delta) }

// Full reports whether the node's in-flight requests on this replica, excluding streams, have reached
// limit. A limit of 0 means no limit.
func (n *Node) Full(limit int) bool {
	return limit > 0 && n.inFlight.Load()-n.streams.Load() >= int64(limit)
}

// skipFull replaces the selected worker if it has reached its connection limit and an equally
// eligible worker has not. If there is no such worker, the request queues at the selected worker,
// so a busy primary never activates a standby. Deterministic failover is never overridden, because
// all replicas must agree on its result.
func (e *selection) skipFull(selected *candidate, limit int) *candidate {
	if selected == nil || !selected.node.Full(limit) || selected == e.lastResort || e.method() == methodRendezvous {
		return selected
	}
	e.connectionLimit = limit
	if other, _ := e.scanCandidates(e.passOf(selected) + 1); other != nil {
		return e.refine(other)
	}
	return selected
}
