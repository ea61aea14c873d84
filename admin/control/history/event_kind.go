package history

import (
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// eventKind returns the value of api.Happening.Kind for an event.
func eventKind(e *api.Event) string {
	if e.Refused {
		return ""
	}
	switch e.Op {
	case "LOST", fsm.EventExpire, Gap, fsm.EventMissing, fsm.EventOutage, "FAILING", "OUTLIER", "EJECTED", "OVERLOAD", "UNAVAILABLE", "PROBLEM", "SLOW":
		return api.KindFailure
	case fsm.EventStop, fsm.EventDisable, fsm.EventDrain, fsm.EventHold, fsm.EventRemove, fsm.EventDrop, fsm.EventEvict, fsm.EventBar:
		return api.KindWithdrawal
	case "BACK", fsm.EventEnable, fsm.EventRelease, fsm.EventConfig, "CLEARED", "RELIEVED", "AVAILABLE", "SOLVED", "RESPONSIVE":
		return api.KindAvailability
	case fsm.EventRollout:
		if strings.HasPrefix(e.Detail, fsm.RolledBack) {
			return api.KindFailure
		}
	case "LEADER":
		if e.Peer == "" {
			return api.KindFailure
		}
	case fsm.EventStatus:
		switch d := decodeStatus(e.Detail); {
		case d.changed && d.to < 0:
			return api.KindFailure
		case d.changed && d.to == 0:
			return api.KindWithdrawal
		case d.changed && d.from <= 0:
			return api.KindAvailability
		}
	}
	return ""
}
