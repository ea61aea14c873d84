//go:build check

package scorecard

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/test/scoring"
	"github.com/quorate/quorate/test/sitetest"
	"github.com/quorate/quorate/test/standin"
)

const (
	// missingPath is how long a path is missing if its removal was taken for that of a script.
	missingPath = 2*sitetest.JavaStatusInterval + time.Second
	// rollbackTime is ample time for a rollout to notice that a version fails all its users.
	rollbackTime = 30 * time.Second
	// reloadTime is how long the application needs to start again. Tomcat holds its requests until then, so
	// a load balancer that keeps sending them has slow ones.
	reloadTime = 2 * slowResponse
	// reloadPhase is the time from the start of the traffic to a reload. Tomcat pauses the application before it
	// sends STOP-APP, and no load balancer can save a session's request in between. The reload therefore begins
	// early in the half second in which the first of two workers receives none.
	reloadPhase = 2600 * time.Millisecond
)

var deploymentEvents = []event{
	{name: "redeploy", title: "One of two Tomcats reloads the application", prepare: withSlowReload, happen: (*shop).redeploy, goals: unnoticed},
	{name: "only-redeploys", title: "The only Tomcat undeploys it, and deploys it again",
		prepare: withOnlyWorker, happen: (*shop).redeployOnOnlyWorker, goals: onlyDelays},
	{name: "undeploy", title: "One of two Tomcats undeploys the application", prepare: withTwoWorkers, happen: (*shop).undeploy, goals: unnoticed},
	{name: "parallel-version", title: "The only Tomcat deploys a parallel version, and undeploys the old one",
		prepare: withOnlyWorker, happen: (*shop).replaceVersion, goals: unnoticed},
	{name: "parallel-version-reconnects", title: "The same, right after its connections to the replicas were reset",
		prepare: withOnlyWorker, happen: (*shop).replaceVersionAfterReset, goals: unnoticed},
	{name: "script-registers", title: "A script registers 20 workers, through the replicas in turn",
		isOnlyQuorate: true, prepare: withOnlyWorker, happen: (*shop).registerByScript, goals: unnoticed},
	{name: "script-removes", title: "A script removes applications, through the replicas in turn",
		isOnlyQuorate: true, prepare: withOnlyWorker, happen: (*shop).removeByScript, goals: unnoticed},
	{name: "script-like-tomcat", title: "A script with Tomcat's whole dialog removes an application without stopping it",
		isOnlyQuorate: true, prepare: withOnlyWorker, happen: (*shop).removeLikeTomcat,
		trade: scoring.Trade{Improves: "parallel-version", Price: scoring.Figures{Failed: replicaCount}}},
	{name: "canary", title: "A canary that fails is rolled back",
		isOnlyQuorate: true, prepare: withTwoWorkers, happen: (*shop).rollBackCanary, goals: keepsSessions},
	{name: "roll", title: "`quorate workers roll` restarts two Tomcats",
		isOnlyQuorate: true, prepare: withShortSessions, happen: (*shop).roll, goals: unnoticed},
	{name: "renamed-script", title: "Three Tomcats restart in turn with a version that renames the page's script",
		prepare: withScripts, happen: (*shop).restartWithRenamedScript, goals: unnoticed},
	{name: "renamed-script-six", title: "The same with six Tomcats",
		prepare: withScriptsOnSixWorkers, happen: (*shop).restartWithRenamedScript, goals: unnoticed},
}

func withSlowReload(s *shop) {
	withTwoWorkers(s)
	s.workers[0].options = []string{fmt.Sprint("-DreloadTime=", reloadTime.Milliseconds())}
}

func (s *shop) redeploy() {
	time.Sleep(reloadPhase - leadIn)
	s.markRepaired()
	w := s.workers[0]
	w.endSessions(func() { w.tomcat.Do("reload /shop") })
	s.awaitReturn(w)
}

// redeployOnOnlyWorker is what Tomcat does if a WAR file is replaced. It responds with 404 until the new
// application has started.
func (s *shop) redeployOnOnlyWorker() {
	w := s.workers[0]
	w.endSessions(func() { w.tomcat.Do("undeploy /shop") })
	time.Sleep(reloadTime)
	w.tomcat.Do("deploy /shop")
	s.markRepaired()
	time.Sleep(returnTime)
}

func (s *shop) undeploy() {
	w := s.workers[0]
	w.endSessions(func() { w.tomcat.Do("undeploy /shop") })
	time.Sleep(registrationTime)
}

func (s *shop) replaceVersion() {
	s.deploySecondVersion()
	s.undeployFirstVersion()
}

func (s *shop) replaceVersionAfterReset() {
	s.deploySecondVersion()
	s.resetMCMPConnections(s.workers[0])
	s.undeployFirstVersion()
}

func (s *shop) deploySecondVersion() {
	w := s.workers[0]
	w.tomcat.Do("start-version /shop##2")
	w.tomcat.Do("await-status")
}

func (s *shop) undeployFirstVersion() {
	w := s.workers[0]
	s.markRepaired()
	w.endSessions(func() { w.tomcat.Do("undeploy /shop") })
	time.Sleep(missingPath + sitetest.JavaStatusInterval)
}

// rollBackCanary starts a version that passes its health check, and fails all its users.
func (s *shop) rollBackCanary() {
	s.runCommand("rollout", "start", "/shop", "--to", "green", "--steps", "50,100", "--no-wait")
	canary := &worker{route: "canary", site: shopSite, options: []string{"-Ddomain=green", "-DbrokenPage=/session"}}
	s.workers = append(s.workers, canary)
	s.startWorkers(canary)
	time.Sleep(rollbackTime)
	s.markRepaired() // until then, chance decides which visitor is the last to fail
	time.Sleep(checkInterval)
}

func withShortSessions(s *shop) {
	withTwoWorkers(s)
	s.hasOnlyVisitors = true
}

// A rollStep is the request of one cluster's roll to restart a worker.
type rollStep struct {
	route string
	done  chan struct{}
}

// roll runs a roll in each cluster. They share the workers, so one restarts only when every roll that
// is still running waits for its script.
func (s *shop) roll() {
	args := []string{"workers", "roll", "--context", "/shop", "--idle", "3s", "--settle", "3s", "--deadline", "3m", "--"}
	steps := make(chan rollStep)
	ended := make(chan error)
	for _, c := range s.clusters {
		run := func(script []string) { c.runCommand(slices.Concat(args, script)...) }
		awaitRestart := func(route string) error {
			step := rollStep{route, make(chan struct{})}
			steps <- step
			<-step.done
			return nil
		}
		go func() { ended <- standin.Deploy(run, awaitRestart) }()
	}
	var waiting []rollStep
	for running := len(s.clusters); running > 0; {
		select {
		case step := <-steps:
			waiting = append(waiting, step)
		case err := <-ended:
			s.must(err)
			running--
		}
		if len(waiting) == running {
			s.completeSteps(waiting)
			waiting = nil
		}
	}
	time.Sleep(checkInterval)
	for _, w := range s.workers {
		if len(w.sessionEnds) != 1 {
			s.t.Errorf("%s has restarted %d times, want once", w.route, len(w.sessionEnds))
		}
		s.probeWorker(w)
	}
}

func (s *shop) completeSteps(steps []rollStep) {
	for _, w := range s.workers {
		if slices.ContainsFunc(steps, func(step rollStep) bool { return step.route == w.route }) {
			s.stopTomcat(w)
			s.restartTomcats(w)
		}
	}
	for _, step := range steps {
		close(step.done)
	}
}
