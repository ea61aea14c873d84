package check

import (
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/sharedfault"
)

// checkSharedFaults verifies that no session moves during or after a fault that all workers or all
// replicas share. Unlike checkSessions, it does not accept a sick or unreachable worker as an excuse.
// Whether a request may fail is left to checkRequests.
func checkSharedFaults(f *analysis) Verdict {
	sent, checked := 0, 0
	findings := f.newFindings()
	for o := range f.operationsOf(history.Request) {
		owner := history.SessionWorker(o.Session)
		if o.Session != sharedfault.Session(owner) {
			continue
		}
		sent++
		if o.Worker == "" {
			continue
		}
		checked++
		if o.Worker != owner {
			findings.add(o, 0, "a session of %s moved to %s: %s", owner, o.Worker, o)
		}
	}
	v := findings.verdict(checked, "sticky requests during and after shared faults")
	if sent == 0 {
		return v.orLeftOut("no shared fault was injected")
	}
	return v
}
