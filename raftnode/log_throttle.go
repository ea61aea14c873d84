package raftnode

import (
	"sync"
	"time"
)

// repeats holds back warnings that say the same again. Raft, for one, tries four times a second to write to
// a full disk.
type repeats struct {
	mu   sync.Mutex
	said map[string]repeated // by message: raft has some dozens
}

type repeated struct {
	last time.Time // when it was written
	held int       // times since
}

// next says whether to write a message now: the first time, and then once a minute. held is how often it
// was held back before.
func (r *repeats) next(message string, now time.Time) (held int, write bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.said == nil {
		r.said = make(map[string]repeated)
	}
	was, known := r.said[message]
	if known && now.Sub(was.last) < time.Minute {
		was.held++
		r.said[message] = was
		return 0, false
	}
	r.said[message] = repeated{last: now}
	return was.held, true
}
