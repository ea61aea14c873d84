package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// kept looks at the state that each replica has at the end. It knows the messages by what
// docs/protocol.md says of them, and not by the code that applies them.
func kept(f *facts) Verdict {
	if !f.finished {
		return unfinished()
	}
	last := map[told]*history.Operation{} // by worker and application
	for i := range f.Operations {
		o := &f.Operations[i]
		_, paths, _ := strings.Cut(o.What, " ")
		if o.Kind != history.Message || !o.Once || paths == "" {
			continue
		}
		for path := range strings.SplitSeq(paths, ",") {
			key := told{o.Who, path}
			if old := last[key]; old == nil || !o.Began.Before(old.Began) {
				last[key] = o
			}
		}
	}
	looked := 0
	var findings []string
	for _, c := range f.Copies {
		if !f.member(c.Replica) {
			continue
		}
		for key, o := range last {
			if o.Outcome != history.OK {
				continue
			}
			looked++
			op, _, _ := strings.Cut(o.What, " ")
			if want, is := statusAfter[op], statusIn(c.Workers[key.Who], key.What); is != want {
				findings = append(findings, fmt.Sprintf("at the end, %s shows %s on %s %s, but the last message was: %s", c.Replica, key.What, key.Who, orNothing(is), o))
			}
		}
	}
	slices.Sort(findings)
	return verdict(looked, "applications in the replicas' final states", findings)
}

// statusAfter is the status of an application after a message.
var statusAfter = map[string]string{"ENABLE": "ENABLED", "DISABLE": "DISABLED", "STOP": "STOPPED", "REMOVE": ""}

// statusIn is the status of an application in a worker's registration.
func statusIn(shown, path string) string {
	for text := range strings.SplitSeq(shown, ", ") {
		if is, ok := strings.CutPrefix(text, path+" "); ok {
			return is
		}
	}
	return ""
}

func orNothing(status string) string {
	if status == "" {
		return "as unregistered"
	}
	return "as " + status
}
