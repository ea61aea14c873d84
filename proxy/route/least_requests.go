package route

// With least_requests, round-robin or slow start first draws a worker as usual. An idle worker keeps
// the request, so light traffic is distributed by weight. A busy worker passes the request on to
// the worker with the fewest in-flight requests relative to its capacity.

// leastBusy returns the least busy of the drawn candidate and its substitutes in the pass. Any other worker, such
// as a canary, would attract traffic precisely because it has few requests.
func (e *selection) leastBusy(drawn *candidate, pass int, now int64) *candidate {
	best := drawn
	requests := drawn.node.activeRequests()
	capacity := drawn.node.capacity()
	if requests == 0 {
		return drawn
	}
	compared := 0
	for c := range e.peers(pass, e.drawFor(drawn)) {
		peerRequests := c.node.activeRequests()
		peerCapacity := c.node.capacity()
		// Compare the requests per capacity, including this request, without dividing.
		isLessBusy := (peerRequests+1)*capacity < (requests+1)*peerCapacity
		if isLessBusy && c.maySubstituteFor(drawn, now) {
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

// activeRequests returns the number of the node's in-flight requests, excluding streams. For a TCP worker,
// it returns the number of connections.
func (n *Node) activeRequests() uint64 {
	active := n.inFlight.Load()
	if !n.isTCP {
		active -= n.streams.Load()
	}
	return uint64(max(active, 0))
}
