package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// checkDurability verifies that each replica's final state reflects the last message about each
// application. It models the messages as docs/protocol.md specifies them, independently of the
// state machine.
func checkDurability(f *analysis) Verdict {
	if !f.finished {
		return unfinishedVerdict()
	}
	last := map[messageKey]*history.Operation{} // the last message, by worker and application
	for o := range f.operationsOf(history.Message) {
		_, paths, _ := strings.Cut(o.What, " ")
		if !o.Once || paths == "" {
			continue
		}
		for path := range strings.SplitSeq(paths, ",") {
			key := messageKey{o.Who, path}
			if old := last[key]; old == nil || !o.Began.Before(old.Began) {
				last[key] = o
			}
		}
	}
	checked := 0
	var findings []string
	for _, c := range f.Copies {
		if !f.isFinalMember(c.Replica) {
			continue
		}
		for key, o := range last {
			if o.Outcome != history.OK {
				continue
			}
			checked++
			op, _, _ := strings.Cut(o.What, " ")
			if want, is := statusAfter[op], statusIn(c.Workers[key.Who], key.What); is != want {
				findings = append(findings, fmt.Sprintf("at the end, %s shows %s on %s %s, but the last message was: %s", c.Replica, key.What, key.Who, describeStatus(is), o))
			}
		}
	}
	slices.Sort(findings)
	return newVerdict(checked, "applications in the replicas' final states", findings)
}

// statusAfter maps a message type to the application status that it sets.
var statusAfter = map[string]string{fsm.EventEnable: "ENABLED", fsm.EventDisable: "DISABLED", fsm.EventStop: "STOPPED", fsm.EventRemove: ""}

// statusIn returns the status of an application in a formatted registration, or "" if the
// application is not listed.
func statusIn(shown, path string) string {
	for text := range strings.SplitSeq(shown, ", ") {
		if is, ok := strings.CutPrefix(text, path+" "); ok {
			return is
		}
	}
	return ""
}

func describeStatus(status string) string {
	if status == "" {
		return "as unregistered"
	}
	return "as " + status
}
