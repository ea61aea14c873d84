package view

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// DetailOf returns the human-readable detail of an event. It identifies replicas by name where
// possible.
func DetailOf(e *api.Event) string {
	detail := e.Detail
	if e.Op == fsm.EventBar { // the detail is the ID of the removed replica
		detail = textfmt.ShortID(detail)
	}
	if e.Op == observation.Problem || e.Op == observation.Solved {
		detail = strings.Join(textfmt.NonEmpty(e.Code, detail), ": ")
	}
	aliasLimitsScope := e.Op == fsm.EventDrain || e.Op == fsm.EventHold || e.Op == fsm.EventRelease || e.Op == fsm.EventRollout || e.Op == fsm.EventRoll || e.Op == fsm.EventLiveVersion
	switch {
	case e.Alias != "" && (e.Op == observation.Unavailable || e.Op == observation.Available):
		return "on " + e.Alias + ": " + detail
	case e.Op == fsm.EventBar && e.Peer == "":
		return "replica " + detail + " removed"
	case e.Op == fsm.EventBar:
		return fmt.Sprintf("replica %s (%s) removed", e.Peer, detail)
	case e.Peer != "":
		return strings.Join(textfmt.NonEmpty("replica "+e.Peer, detail), ": ")
	case e.Alias != "" && aliasLimitsScope:
		return strings.Join(textfmt.NonEmpty("only "+e.Alias, detail), ": ")
	}
	return detail
}
