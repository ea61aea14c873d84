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
	case "LOST", fsm.EventExpire, Gap, fsm.EventMissing, fsm.EventOutage, "FAILING", "OUTLIER", "EJECTED", "OVERLOAD", "UNAVAILABLE", "PROBLEM", "SLOW":
		return admin.KindFailure
	case fsm.EventStop, fsm.EventDisable, fsm.EventDrain, fsm.EventHold, fsm.EventRemove, fsm.EventDrop, fsm.EventEvict, fsm.EventBar:
		return admin.KindWithdrawal
	case "BACK", fsm.EventEnable, fsm.EventRelease, fsm.EventConfig, "CLEARED", "RELIEVED", "AVAILABLE", "SOLVED", "RESPONSIVE":
		return admin.KindAvailability
	case fsm.EventRollout:
		if strings.HasPrefix(e.Detail, fsm.RolledBack) {
			return admin.KindFailure
		}
	case "LEADER":
		if e.Peer == "" {
			return admin.KindFailure
		}
	case fsm.EventStatus:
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
