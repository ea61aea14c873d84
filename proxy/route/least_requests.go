package route

// With least_requests, round-robin or slow start first draws a worker as usual. An idle worker keeps
// the request, so light traffic is distributed by weight. A busy worker passes the request on to
// the worker with the fewest in-flight requests relative to its capacity.

// maxCompared limits the number of workers that a selection compares, so that its cost does not grow
// with the number of workers.
const maxCompared = 16

// leastBusy returns the least busy of the drawn candidate and its peers in the pass. A worker with a
// lower share limit than the drawn worker is never chosen. Otherwise a canary or a cold worker
// would attract traffic precisely because it has few requests. The same goes for a worker that
// may be failing fast.
func (e *selection) leastBusy(drawn *candidate, pass int, now int64) *candidate {
	best := drawn
	requests := drawn.node.activeRequests()
	capacity := drawn.node.capacity()
	if requests == 0 {
		return drawn
	}
	limit := drawn.shareLimit(now)
	compared := 0
	for c := range e.peers(pass, mix(uint64(e.cursorUpdate.next), drawn.node.routeHash)) {
		peerRequests := c.node.activeRequests()
		peerCapacity := c.node.capacity()
		// Compare the requests per capacity, including this request, without dividing.
		isLessBusy := (peerRequests+1)*capacity < (requests+1)*peerCapacity
		if isLessBusy && c.shareLimit(now) >= limit && !c.mayFailFast() {
			best = c
			requests = peerRequests
			capacity = peerCapacity
		}
		compared++
		if compared == maxCompared {
			break
		}
	}
	return best
}

// mayFailFast reports whether errors could be the reason why c has few in-flight requests.
func (c *candidate) mayFailFast() bool {
	isOutlier := c.context.Health() != nil && !c.failsCheck() // an eligible worker's failing check is being ignored
	return isOutlier || c.context.failsOften.Load()
}

// activeRequests returns the number of the node's in-flight requests, excluding streams. For a TCP worker,
// it returns the number of connections.
func (n *Node) activeRequests() uint64 {
	active := n.inFlight.Load()
	if !n.isTCP {
		active -= n.streams.Load()
	}
	return uint64(max(active, 0))
}
