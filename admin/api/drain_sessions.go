package api

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
)

// DrainSessions describes the sessions of the drained applications that have a session_timeout.
type DrainSessions struct {
	Count     int     `json:"count"`     // distinct sessions seen within their timeout, on all replicas
	Estimated bool    `json:"estimated"` // the count is derived from a sample
	Partial   bool    `json:"partial"`   // a replica has not reported the whole period, so the count may be too low
	Timeout   float64 `json:"timeout"`   // the longest `session_timeout`, in seconds
	// Untracked lists the contexts without a `session_timeout`, whose sessions are not counted.
	Untracked []string `json:"untracked,omitempty"`
}

// String returns a phrase such as "12 sessions seen within the session timeout (30m)".
func (s *DrainSessions) String() string {
	count := textfmt.Plural(s.Count, "session", "sessions")
	if s.Estimated {
		count = "about " + count
	}
	partial := ""
	if s.Partial {
		partial = "; partial count"
	}
	return fmt.Sprintf("%s seen within the session timeout (%s%s)", count, textfmt.Duration(Seconds(s.Timeout)), partial)
}

// assumedSessionTimeout applies to an application that has sessions, but no session_timeout. It is the default of
// Tomcat, WildFly and Spring Boot.
const assumedSessionTimeout = 30 * time.Minute

// NoIdle is the value of IntentRequest.Idle for a drain that waits only for the requests in flight, because 0 there
// selects no idle time.
const NoIdle = 0.001

// StoredIdle returns the idle time that an operator has stored with the drain, if there is one. h can be nil.
func (h *Hold) StoredIdle() (idle time.Duration, isStored bool) {
	if h == nil || h.Idle == 0 {
		return 0, false
	}
	if h.Idle <= NoIdle {
		return 0, true
	}
	return Seconds(h.Idle), true
}

// RequiredIdle returns the time without requests after which the drain is complete.
func (d Drain) RequiredIdle() time.Duration {
	if idle, isStored := d.Hold.StoredIdle(); isStored {
		return idle
	}
	return d.DefaultIdle()
}

// DefaultIdle returns the RequiredIdle of a drain for which no operator has chosen one. It is the longest session
// timeout, and at least DrainedAfter if an application has none.
func (d Drain) DefaultIdle() time.Duration {
	if d.TCP && len(d.Silent) == 0 { // a silent replica can have connections, and a partition takes time to detect
		return tcpDrainedAfter
	}
	timeout, _ := d.sessionTimeout()
	if d.Sessions == nil || len(d.Sessions.Untracked) > 0 {
		return max(timeout, DrainedAfter)
	}
	return timeout
}

// sessionTimeout returns the longest session timeout of the applications, or 0 if none has sessions.
func (d Drain) sessionTimeout() (longest time.Duration, isAssumed bool) {
	if d.Sessions != nil {
		longest = Seconds(d.Sessions.Timeout)
	}
	if len(d.UntimedSessions) > 0 && longest < assumedSessionTimeout {
		return assumedSessionTimeout, true
	}
	return longest, false
}

// IdleReason returns the cause of RequiredIdle as a clause, or "" if it is the default for applications without sessions.
func (d Drain) IdleReason() string {
	if _, isStored := d.Hold.StoredIdle(); isStored {
		return "that idle time is stored with the drain"
	}
	switch timeout, isAssumed := d.sessionTimeout(); {
	case isAssumed && len(d.UntimedSessions) == 1:
		return d.UntimedSessions[0] + " has sessions and no session_timeout"
	case isAssumed:
		return textfmt.Some(d.UntimedSessions, 3) + " have sessions and no session_timeout"
	case timeout == d.DefaultIdle():
		return "that is the session_timeout"
	}
	return ""
}

// SessionWarning explains why sessions can outlast a drain that waits for the given idle time. It
// returns "" if none can.
func (d Drain) SessionWarning(idle time.Duration) string {
	timeout, isAssumed := d.sessionTimeout()
	if max(idle, Seconds(d.Idle)) >= timeout {
		return ""
	}
	name := "session_timeout"
	if isAssumed {
		name = "the assumed session timeout"
	}
	return fmt.Sprintf("idle sessions may still exist, because the idle time (%s) is shorter than %s (%s)",
		textfmt.Duration(idle), name, textfmt.Duration(timeout))
}
