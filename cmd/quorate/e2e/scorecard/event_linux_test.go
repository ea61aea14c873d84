//go:build check

package scorecard

import (
	"time"

	"github.com/quorate/quorate/test/scoring"
)

// The default timing in docs/health-checks.md.
const (
	checkInterval = 5 * time.Second
	checkFall     = 3
	sessionGrace  = 10 * time.Second

	// detectionTime is how long the health checks can need to notice a fault, with one to spare.
	detectionTime = (checkFall + 1) * checkInterval
	// returnTime outlasts the two health checks after which a worker is back in service.
	returnTime = 2*checkInterval + 3*time.Second
)

// An event is one row of the scorecard.
type event struct {
	name  string
	title string

	// prepare, if set, changes the shop before anything starts.
	prepare func(*shop)
	// whileIdle, if set, causes the event before the traffic starts. The shop must have only visitors.
	whileIdle func(*shop)
	// happen causes the event while the traffic flows, and returns when its effects are over. It must
	// not wait for a load balancer to recover, because one of them may never do so.
	happen func(*shop)

	since          string // the first release that has the feature, if a recent one lacks it
	isOnlyQuorate  bool   // HAProxy has no equivalent
	usesWildFly    bool
	isUpgrade      bool // each cluster starts with the release before its own
	isLasting      bool // the application never returns
	expectedStatus expectedStatus

	goals scoring.Goals
	trade scoring.Trade
}

// expectedStatus is what `quorate status` should report during an event.
type expectedStatus int

const (
	anyStatus     expectedStatus = iota
	alwaysHealthy                // it always exits with 0
	someProblem                  // it exits with 3 at least once
)

// The usual goals.
var (
	unnoticed     = scoring.Goals{NoFailures: true, NoLostSessions: true}
	keepsSessions = scoring.Goals{NoLostSessions: true}
	onlyDelays    = scoring.Goals{NoAvoidableFailures: true}
)

// A group is one table of the scorecard.
type group struct {
	title  string
	events []event
}

var groups = []group{
	{"Workers", workerEvents},
	{"Deployments", deploymentEvents},
	{"Shared faults", sharedFaultEvents},
	{"Replicas", replicaEvents},
	{"Settings and quiet times", settingsEvents},
}
