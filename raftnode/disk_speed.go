package raftnode

import (
	"slices"
	"sync"
	"time"
)

const (
	// slowWriteTime is the median write time at which a disk is slow. A command can wait for two entries,
	// which the leader and a follower write in turn. Four such writes use up most of defaultTimeout.
	slowWriteTime = time.Second
	// recentWriteCount is the number of writes that determine the median.
	recentWriteCount = 5
	// maxWriteAge is how long a write counts. An idle cluster writes nothing that could show a recovery.
	maxWriteAge = time.Minute
)

// recentWrites holds the durations of the last appends to the Raft log.
type recentWrites struct {
	mu     sync.Mutex
	writes [recentWriteCount]completedWrite
	oldest int // the index of the element that is replaced next
}

type completedWrite struct {
	took  time.Duration
	ended time.Time
}

func (w *recentWrites) record(took time.Duration, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writes[w.oldest] = completedWrite{took: took, ended: now}
	w.oldest = (w.oldest + 1) % recentWriteCount
}

// median returns the median duration. Missing and outdated writes count as instantaneous, so one or two
// slow writes never make a disk slow.
func (w *recentWrites) median(now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	var durations [recentWriteCount]time.Duration
	for i, write := range w.writes {
		if now.Sub(write.ended) < maxWriteAge {
			durations[i] = write.took
		}
	}
	slices.Sort(durations[:])
	return durations[recentWriteCount/2]
}

// recordWrite is called after each append to the Raft log.
func (r *Replica) recordWrite(took time.Duration) {
	r.metrics.fsync.Observe(took.Seconds())
	r.recentWrites.record(took, time.Now())
}
