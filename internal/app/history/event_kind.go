package history

import "github.com/quorate/quorate/admin"

// eventKind returns the value of admin.Happening.Kind for an event.
func eventKind(e *admin.Event) string {
	if e.Refused {
		return ""
	}
	switch e.Op {
	case "LOST", "EXPIRE", Gap, "MISSING", "OUTAGE", "FAILING", "OUTLIER", "EJECTED":
		return admin.KindFailure
	case "STOP", "DISABLE", "DRAIN", "HOLD", "REMOVE", "DROP", "EVICT", "BAR":
		return admin.KindWithdrawal
	case "BACK", "ENABLE", "RELEASE", "CONFIG", "CLEARED":
		return admin.KindAvailability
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
