package rafttransport

import "github.com/hashicorp/raft"

// maxAppendBytes limits the entries in one AppendEntries request, so that it arrives within the
// transport's timeout at 1 Mbit/s. A larger entry is sent alone.
const maxAppendBytes = 512 << 10

// splitAppend divides q into consecutive requests within maxAppendBytes. Each is a request that Raft
// itself could have sent with a lower MaxAppendEntries.
func splitAppend(q *raft.AppendEntriesRequest) []*raft.AppendEntriesRequest {
	var parts []*raft.AppendEntriesRequest
	for {
		n := countFitting(q.Entries)
		if n == len(q.Entries) {
			return append(parts, q)
		}
		head, rest := *q, *q
		head.Entries, rest.Entries = q.Entries[:n], q.Entries[n:]
		rest.PrevLogEntry = q.Entries[n-1].Index
		rest.PrevLogTerm = q.Entries[n-1].Term
		parts = append(parts, &head)
		q = &rest
	}
}

// countFitting returns how many of the first entries go into one request.
func countFitting(entries []*raft.Log) int {
	size := 0
	for i, l := range entries {
		size += len(l.Data)
		if size > maxAppendBytes {
			return max(i, 1)
		}
	}
	return len(entries)
}
