package admin

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/textfmt"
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
	return fmt.Sprintf("%s seen within the session timeout (%s%s)", count, textfmt.Duration(secondsToDuration(s.Timeout)), partial)
}

// DefaultIdle returns the time without requests after which the drain is complete, unless the
// operator specifies one. It is the longest session timeout, and at least DrainedAfter if an
// application has none.
func (d Drain) DefaultIdle() time.Duration {
	switch s := d.Sessions; {
	case s == nil:
		return DrainedAfter
	case len(s.Untracked) > 0:
		return max(secondsToDuration(s.Timeout), DrainedAfter)
	default:
		return secondsToDuration(s.Timeout)
	}
}

// SessionWarning explains why sessions can outlast a drain that waits for the given idle time. It
// returns "" if none can.
func (d Drain) SessionWarning(idle time.Duration) string {
	const unset = "idle sessions may still exist, because the session timeout%s is unknown. Set session_timeout in shared.applications to wait for them"
	switch s := d.Sessions; {
	case s == nil:
		return fmt.Sprintf(unset, "")
	case len(s.Untracked) > 3:
		return fmt.Sprintf(unset, fmt.Sprintf(" of %d applications", len(s.Untracked)))
	case len(s.Untracked) > 0:
		return fmt.Sprintf(unset, " of "+strings.Join(s.Untracked, ", "))
	case max(idle, secondsToDuration(d.Idle)) < secondsToDuration(s.Timeout):
		return fmt.Sprintf("idle sessions may still exist, because the idle time (%s) is shorter than session_timeout (%s)",
			textfmt.Duration(idle), textfmt.Duration(secondsToDuration(s.Timeout)))
	}
	return ""
}
