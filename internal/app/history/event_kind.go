package history

import (
	"strings"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
)

// eventKind returns the value of admin.Happening.Kind for an event.
func eventKind(e *admin.Event) string {
	if e.Refused {
		return ""
	}
	switch e.Op {
	case "LOST", "EXPIRE", Gap, "MISSING", "OUTAGE", "FAILING", "OUTLIER", "EJECTED", "OVERLOAD":
		return admin.KindFailure
	case "STOP", "DISABLE", "DRAIN", "HOLD", "REMOVE", "DROP", "EVICT", "BAR":
		return admin.KindWithdrawal
	case "BACK", "ENABLE", "RELEASE", "CONFIG", "CLEARED", "RELIEVED":
		return admin.KindAvailability
	case "ROLLOUT":
		if strings.HasPrefix(e.Detail, fsm.RolledBack) {
			return admin.KindFailure
		}
	case "LEADER":
		if e.Peer == "" {
			return admin.KindFailure
		}
	case "STATUS":
		switch d := decodeStatus(e.Detail); {
		case d.changed && d.to < 0:
			return admin.KindFailure
		case d.changed && d.to == 0:
			return admin.KindWithdrawal
		case d.changed && d.from <= 0:
			return admin.KindAvailability
		}
	}
	return ""
}
