package whatif

import (
	"cmp"
	"strings"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/internal/endpoint"
)

// A finding is the result of a check. Detail says what would happen, Hint names a way out, and Field is the key of
// the configuration that causes it, if any.
type finding = *endpoint.Error

// A verdict is what a finding means for a change.
type verdict int

const (
	refuses    verdict = iota + 1
	needsForce         // refuses, unless the operator has added --force
	warns
)

// A check looks for one kind of harm.
type check struct {
	what string // the finding, for the table in docs/checking-changes.md
	find func(*Change) []finding
	on   verdicts
}

// verdicts holds the kinds of change for which a check runs.
type verdicts map[Kind]verdict

// checks lists all checks. If several refuse a change, the operator sees the first.
var checks = []check{
	{"A drain or hold leaves fewer workers than `--keep` requires", tooFewWorkers, verdicts{Withdrawal: refuses}},
	{"All workers of the new version are drained or held", idleDrains, verdicts{RolloutStart: refuses}},
	{"A named domain or worker lacks the application", absentTarget, verdicts{SetLive: needsForce}},
	{"An application is left without a worker for new sessions", unavailable, verdicts{RolloutStart: refuses, RolloutStep: needsForce, SetLive: needsForce}},
	{"A rollout reaches 100%, but its new version lacks a host name", skippedHosts, verdicts{RolloutStep: needsForce}},
	{"A move to another balancer affects clients", harmfulMove, verdicts{RollStart: refuses}},
	{"An access rule does not cover a new host of its site", unprotectedHosts, verdicts{Settings: needsForce}},
	{"The requests of a site newly reach another application", newMismatches, verdicts{Settings: needsForce}},
	{"Workers without a site are no longer served", leftOutWorkers, verdicts{Settings: needsForce}},
	{"Clients can newly avoid an access rule", openedRules, verdicts{Settings: needsForce}},
	{"An access rule is meant for a TCP listener", tcpRules, verdicts{Settings: needsForce}},
	{"A static worker without hosts shares the requests of a named site", sharedRequests, verdicts{Settings: needsForce, AddWorker: refuses}},
	{"`shared.workers` omits a worker that `workers add` has added", removedUnlistedWorkers, verdicts{Settings: needsForce}},
	{"A change of `shared.sites` takes an application from its clients", lostSites, verdicts{Settings: needsForce}},
	{"The change exceeds a limit, or the state machine rejects it", rejected, verdicts{Settings: refuses, AddWorker: refuses, RollStart: refuses, Finalize: refuses}},
	{"A change of `shared.sites` diverts requests", texts(diversionWarnings), verdicts{Settings: warns}},
	{"The requests of a site already reach another application", texts(mismatchWarnings), verdicts{Settings: warns}},
	{"Clients can already avoid an access rule", texts(accessWarnings), verdicts{Settings: warns}},
	{"The balancer of a rule has no worker", texts(balancerWarnings), verdicts{Settings: warns}},
	{"An application is no longer published for some requests", texts(unpublishedWarnings), verdicts{Settings: warns}},
	{"Browsers cannot reach a sign-in page", texts(signInWarnings), verdicts{Settings: warns}},
	{"An item of `shared.applications` matches no worker", texts(applicationWarnings), verdicts{Settings: warns}},
	{"An item of `shared.applications` takes a host name from other applications", texts(listedHostWarnings), verdicts{Settings: warns}},
	{"A worker has no zone, or an unknown zone", texts(zoneWarnings), verdicts{Settings: warns}},
	{"A static worker for all hosts can receive the requests of a named site", texts(catchAllWarnings), verdicts{Settings: warns, AddWorker: warns}},
	{"The hosts of a static worker have no effect", texts(ignoredHostsWarnings), verdicts{Settings: warns, AddWorker: warns}},
}

// hazard returns a finding whose text continues "after this change,". The field can be empty.
func hazard(field, effect, remedy string) finding {
	return &endpoint.Error{Code: endpoint.Refused, Summary: "refused", Field: field, Detail: "after this change, " + effect, Hint: remedy}
}

// objection returns the findings of a check that has one complete sentence to say.
func objection(format string, args ...any) []finding {
	return []finding{endpoint.Errorf(endpoint.Refused, format, args...)}
}

// texts adapts a check that returns complete messages.
func texts(find func(*Change) []string) func(*Change) []finding {
	return func(c *Change) (list []finding) {
		for _, text := range find(c) {
			list = append(list, objection("%s", text)...)
		}
		return list
	}
}

// rejected reports what the Raft log or the state machine would not accept.
func rejected(c *Change) []finding {
	err := cmp.Or(sharedsettings.CheckEntrySize(c.Commands), c.Rejection())
	if err == nil {
		return nil
	}
	list := objection("%v", err)
	if strings.HasPrefix(err.Error(), "shared.sites") {
		list[0].Field = "shared.sites" // so that the CLI can add the line
	}
	return list
}
