package check

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// Result is the outcome of one checker, or of a whole run.
type Result string

// The possible results. A run has the result of its worst checker: Violated is worse than
// Inconclusive, which is worse than Held. LeftOut is ignored.
const (
	Held         Result = "held"
	Inconclusive Result = "inconclusive" // the history is insufficient for a verdict
	Violated     Result = "violation"
	LeftOut      Result = "left out" // the checker does not apply to this run's faults and workload
)

// ExitCode returns the process exit code for the result.
func (r Result) ExitCode() int {
	switch r {
	case Held:
		return 0
	case Violated:
		return 1
	}
	return 2
}

// Verdict is the result of one checker, with its findings.
type Verdict struct {
	Check    string   `json:"check"`
	Result   Result   `json:"result"`
	Looked   string   `json:"looked_at"`
	Findings []string `json:"findings"` // the violations, or the reasons for having no verdict

	idle bool // there was nothing to check

	Pictures map[string][]byte `json:"-"` // HTML diagrams of violations, by file name
}

// Check is a guarantee and the checker that verifies it against a run.
type Check struct {
	Name, Text string
	checker    func(*analysis) Verdict
}

// Checks lists all checkers in the order in which they run.
var Checks = []Check{
	{"messages", "every replica's Raft log has each acknowledged message exactly once, and no message that was never sent", checkMessages},
	{"operators", "every acknowledged drain or hold is in the Raft log", checkOperators},
	{"order", "a message acknowledged before another was sent precedes it in the Raft log", checkRealTimeOrder},
	{"states", "all replicas have the same state at the same index, and a replay reproduces it", checkConvergence},
	{"kept", "every replica ends with the application status that the worker last reported", checkDurability},
	{"cluster", "all replicas belong to one cluster, and a replica that lost its disk has a new ID", checkCluster},
	{"registrations", "reads of a worker's registration are linearizable across replicas", checkLinearizability},
	{"stopped", "stopped and removed applications get no requests, and disabled ones only sticky sessions", checkStopped},
	{"drained", "the STOP-APP response counts the in-flight requests of all replicas", checkDrained},
	{"sessions", "sessions stay sticky while their worker is available", checkSessions},
	{"local-sessions", "a session whose client, replica and worker stay connected and running never fails or moves, during a partition or after it", checkLocalSessions},
	{"shared-faults", "no session moves during or after a fault that all workers or all replicas share", checkSharedFaults},
	{"beliefs", "soon after a partition and after the last fault, the stored registrations equal what each running worker believes", checkBeliefs},
	{"failover", "all replicas fail a session over to the same worker", checkFailover},
	{"balancers", "a request reaches only the balancer that the rules select for it", checkBalancers},
	{"sites", "a request for a stopped or moving site never reaches another site, a rollout affects only its own site and balancer, a site keeps its cookie name, and a version that is not live gets no new sessions", checkSites},
	{"declared-sites", "the requests of a declared site reach only its balancer, and no others do, whatever the aliases, sessions and faults", checkDeclaredSites},
	{"tcp", "a connection gets its data back intact from a TCP worker of its balancer that is neither drained nor held, and no request reaches a TCP worker", checkTCP},
	{"scripts", "a script that the session's worker lacks comes intact from another worker of its balancer, and never from a held or stopped one", checkScripts},
	{"cache", "no client gets another user's response, or a response that was made before a successful purge began", checkCache},
	{"health", "a worker whose application is known to fail gets no new sessions while another is available", checkHealth},
	{"rollouts", "a rollout skips no step and shortens none, and no rollback is lost or undone", checkRollouts},
	{"bad-versions", "a command that deploys a bad version never exits with 0, and updates no further worker", checkBadVersions},
	{"effects", "a request is delivered at most once, except for a GET whose connection can have broken", checkAtMostOnce},
	{"reach", "no replica reports a running worker as unreachable", checkReachability},
	{"requests", "no request fails on a running replica, even during a graceful shutdown", checkRequests},
	{"leaderless", "no request fails because there is no leader", checkLeaderless},
	{"recovery", "a leader is elected within 5 s of each fault, and replicas converge within 10 s at the end", checkRecovery},
	{"terms", "the Raft term grows by at most 30 in 10 s, and by 2 more for each second of the longest fault", checkTerms},
	{"convergence", "soon after a fault, every replica sends new sessions to every healthy worker that is neither full nor in another zone, and to no unhealthy one", checkSurveys},
	{"reports", "in a steady state, status reports an application as unavailable exactly when its clients are not served, and why agrees with real requests", checkReports},
	{"alarms", "status names an application whose clients get errors for 20 s or no response for 60 s, and reports none as failing without failed requests", checkAlarms},
	{"zones", "with equal demand, new sessions stay in their zone; the voters end up spread; and status predicts whether the quorum survives a zone", checkZones},
	{"outages", "after the run, replay shows each steady outage that a replica's clients saw, and no other, within 15 s", checkOutages},
	{"panics", "no log contains a panic", checkPanics},
	{"floating-ips", "a floating IP address never has no reachable holder for more than 5 s, or several holders for more than 2 s, and a gap at a standby never moves it", checkFloatingIPs},
	{"resources", "replicas leak no memory, goroutines, file descriptors, disk space or slots", checkResources},
	{"enough", "every fault type took effect, and the run had enough operations", checkCoverage},
}

// All runs every checker and returns the verdicts. If the results disk was full, the recorded data
// is unreliable, and All returns a single inconclusive verdict.
func All(r *Run) (list []Verdict) {
	if r.Full {
		v := inconclusiveVerdict("the disk that holds the results is full")
		v.Check = "run"
		return []Verdict{v}
	}
	f := analyze(r)
	for _, c := range Checks {
		v := c.checker(f)
		v.Check = c.Name
		list = append(list, v)
	}
	return list
}

// SavePictures writes the diagrams of all verdicts to the results directory dir.
func SavePictures(dir string, list []Verdict) error {
	for _, v := range list {
		for name, page := range v.Pictures {
			if err := os.WriteFile(filepath.Join(dir, name), page, 0o644); err != nil {
				return err
			}
		}
	}
	return nil
}

// Worst returns the overall result of a run. Without a violation, the result is Inconclusive if any
// verdict is Inconclusive or none is Held.
func Worst(list []Verdict) Result {
	has := func(r Result) bool { return slices.ContainsFunc(list, func(v Verdict) bool { return v.Result == r }) }
	switch {
	case has(Violated):
		return Violated
	case has(Inconclusive) || !has(Held):
		return Inconclusive
	}
	return Held
}

// newVerdict returns a verdict that is Violated if there are findings, Inconclusive if no items
// were checked, and Held otherwise.
func newVerdict(checked int, what string, findings []string) Verdict {
	v := Verdict{Result: Held, Looked: fmt.Sprintf("%d %s", checked, what), Findings: findings}
	switch {
	case len(findings) > 0:
		v.Result = Violated
	case checked == 0:
		v.Result, v.idle = Inconclusive, true
		v.Findings = []string{"there was nothing to check"}
	}
	return v
}

// orLeftOut returns v, or a LeftOut verdict with the given reason if there was nothing to check. It
// is for checkers that apply only to some runs.
func (v Verdict) orLeftOut(why string) Verdict {
	if v.idle {
		v.Result, v.Findings = LeftOut, []string{why}
	}
	return v
}

// unfinishedVerdict is the verdict of a checker that needs a complete run. In an incomplete run,
// the replicas were killed before they had written their archives, and operations in flight were
// not recorded.
func unfinishedVerdict() Verdict { return inconclusiveVerdict("the run did not finish") }

// inconclusiveVerdict is the verdict of a checker that could not run at all.
func inconclusiveVerdict(why string) Verdict {
	return Verdict{Result: Inconclusive, Looked: "nothing", Findings: []string{why}}
}
