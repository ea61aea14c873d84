package clusterstatus

import "github.com/quorate/quorate/admin/api"

// An analysis is what the detectors read: the input, and what has been derived from it once.
type analysis struct {
	*Input
	status     *api.Status // complete, apart from the problems and the fields that depend on them
	workers    []workerStatus
	served     availability
	unserved   []unservedApp
	badMinutes badMinutes
}

// A detector finds the problems of one kind. It must not modify the analysis.
type detector func(*analysis) []api.Problem

// detectors lists all detectors, in the order in which the status shows their problems.
var detectors = []detector{
	unservedProblems,
	sinceFirstSeen(waitingProblems),
	shortageProblems,
	membershipProblems,
	sinceFirstSeen(spreadProblems),
	sinceFirstSeen(undefinedZoneProblems),
	driftProblems,
	expiryProblems,
	crlProblems,
	overLimitProblems,
	refusalProblems,
	sinceFirstSeen(provisionalProblems),
	localDriftProblems,
	saturationProblems,
	localFailureProblems,
	healthProblems,
	rolloutProblems,
	sinceFirstSeen(exposureProblems),
	doubtProblems,
	overloadProblems,
	failingProblems, // after the problems that can name its cause
	sinceFirstSeen(unregisteredHostProblems),
	sinceFirstSeen(unpublishedProblems),
	sinceFirstSeen(leftOutProblems),
	sinceFirstSeen(missingTCPWorkerProblems),
	sinceFirstSeen(missingTCPListenerProblems),
	sinceFirstSeen(mismatchProblems),
	sinceFirstSeen(openRuleProblems),
	sinceFirstSeen(disagreementProblems),
	hostLimitProblems,
	sinceFirstSeen(floatingIPProblems),
	orderProblems,
	sinceFirstSeen(dnsProviderProblems),
	accountProblems,
	sinceFirstSeen(servingProblems),
	sinceFirstSeen(emptyListenerProblems),
}

// pastDetectors are the detectors that need only the replicated state and the routing table, and
// therefore also work for an earlier point in time.
var pastDetectors = []detector{unservedProblems, shortageProblems, unregisteredHostProblems, leftOutProblems, mismatchProblems, disagreementProblems, hostLimitProblems, rolloutProblems}

// detect runs the detectors and returns their problems, which is never nil.
func (a *analysis) detect(list []detector) []api.Problem {
	problems := []api.Problem{}
	for _, find := range list {
		for _, p := range find(a) {
			p.Since = p.Since.UTC()
			problems = append(problems, p)
		}
	}
	addSelectors(a.Table, problems)
	return problems
}

// sinceFirstSeen adds start times to the problems of a detector that cannot know them. A problem keeps
// its time from the previous status, and a new problem starts now. See api.Problem.IsSame.
func sinceFirstSeen(find detector) detector {
	return func(a *analysis) []api.Problem {
		problems := find(a)
		for i := range problems {
			p := &problems[i]
			p.Since = a.Now
			for _, earlier := range a.Previous.problems {
				if p.IsSame(earlier) {
					p.Since = earlier.Since
				}
			}
		}
		return problems
	}
}
