package route

// AddStreams changes the number of the node's in-flight requests that have become long-lived streams,
// such as WebSockets. Streams do not count towards the worker's connection limit.
func (n *Node) AddStreams(delta int64) { n.streams.Add(delta) }

// Full reports whether the node's in-flight requests on this replica, excluding streams, have reached
// limit. A limit of 0 means no limit.
func (n *Node) Full(limit int) bool {
	return limit > 0 && n.inFlight.Load()-n.streams.Load() >= int64(limit)
}

// capacity holds what a Request knows about full workers.
type capacity struct {
	maxConnections int
	isFull         func(*Node, *Context) bool
}

func (k capacity) isReached(c *candidate) bool {
	if k.isFull != nil {
		return k.isFull(c.node, c.context)
	}
	return c.node.Full(k.maxConnections)
}

// lacksCapacity also counts an ejected worker, which has free slots precisely because it fails.
func (e *selection) lacksCapacity(c *candidate) bool {
	if e.capacity.isReached(c) {
		return true
	}
	return e.table.hasApplications && c.context.Health().BlocksNewSessions() && !c.failsCheck()
}

// skipFull replaces the selected worker if it is full and an equally eligible worker is not. If there is
// no such worker, the request is queued, so a busy primary never activates a standby. Deterministic
// failover is never overridden, because all replicas must agree on its result.
func (e *selection) skipFull(selected *candidate, f *Request) *candidate {
	e.capacity = capacity{f.MaxConnections, f.IsFull}
	if !e.capacity.isReached(selected) || e.method() == methodRendezvous {
		return selected
	}
	e.skipsFull = true
	if other, _ := e.scanCandidates(e.passOf(selected) + 1); other != nil {
		return e.refine(other)
	}
	return selected
}

// HasSession reports whether the request belongs to a session of its application, or continues a
// connection-based login. d.Node must be set.
func (d *Decision) HasSession() bool { return d.hasSession }

// Pass advances the round-robin cursor for a request that waits for d.Node instead of calling Begin, so that
// waiting requests are spread over the workers.
func (d *Decision) Pass() { d.cursorUpdate.commit(d.table) }
