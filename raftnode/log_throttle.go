package raftnode

import (
	"sync"
	"time"
)

// A logThrottle suppresses repeated warnings. On a full disk, for example, Raft logs a failed write
// four times per second.
type logThrottle struct {
	mu       sync.Mutex
	messages map[string]throttledMessage // keyed by message text; stays small, because Raft has only a few dozen messages
}

type throttledMessage struct {
	last       time.Time // when the message was last logged
	suppressed int       // occurrences since then
}

// shouldLog limits each message to once per minute. It returns the number of occurrences suppressed
// since the message was last logged, and whether to log it now.
func (r *logThrottle) shouldLog(message string, now time.Time) (held int, write bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.messages == nil {
		r.messages = make(map[string]throttledMessage)
	}
	was, known := r.messages[message]
	if known && now.Sub(was.last) < time.Minute {
		was.suppressed++
		r.messages[message] = was
		return 0, false
	}
	r.messages[message] = throttledMessage{last: now}
	return was.suppressed, true
}
