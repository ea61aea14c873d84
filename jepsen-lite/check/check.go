package check

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// Result is what a check, or all of them, found.
type Result string

// The results. A run is as good as its worst check: a violation is worse than Inconclusive. What was
// LeftOut does not count.
const (
	Held         Result = "held"
	Inconclusive Result = "inconclusive" // too little happened to say anything
	Violated     Result = "violation"
	LeftOut      Result = "left out" // the faults and the workload of this run have nothing to do with it
)

// ExitCode is that of a program that ends with this result.
func (r Result) ExitCode() int {
	switch r {
	case Held:
		return 0
	case Violated:
		return 1
	}
	return 2
}

// Verdict is the result of one check.
type Verdict struct {
	Check    string   `json:"check"`
	Result   Result   `json:"result"`
	Looked   string   `json:"looked_at"`
	Findings []string `json:"findings"` // what is wrong or missing

	idle bool // there was nothing to look at

	Pictures map[string][]byte `json:"-"` // HTML pages by file name, of violations that are easier to see than to read
}

// Check is one promise, and the function that compares a run with it.
type Check struct {
	Name, Text string
	judge      func(*facts) Verdict
}

// Checks are all that there are.
var Checks = []Check{
	{"messages", "every replica's Raft log has each acknowledged message exactly once, and no message that was never sent", messages},
	{"operators", "every acknowledged drain or hold is in the Raft log", operators},
	{"order", "a message acknowledged before another was sent precedes it in the Raft log", order},
	{"states", "all replicas have the same state at the same index, and a replay reproduces it", states},
	{"kept", "every replica ends with the application status that the worker last reported", kept},
	{"cluster", "all replicas belong to one cluster, and a replica that lost its disk has a new ID", cluster},
	{"registrations", "reads of a worker's registration are linearizable across replicas", registrations},
	{"stopped", "stopped and removed applications get no requests, and disabled ones only sticky sessions", stopped},
	{"drained", "the STOP-APP response counts the in-flight requests of all replicas", drained},
	{"sessions", "sessions stay sticky while their worker is available", sessions},
	{"failover", "all replicas fail a session over to the same worker", failover},
	{"posts", "a POST is delivered at most once", posts},
	{"reach", "no replica reports a running worker as unreachable", reach},
	{"requests", "no request fails on a running replica, even during a graceful shutdown", requests},
	{"leaderless", "no request fails because there is no leader", leaderless},
	{"recovery", "a leader is elected within 5 s of each fault, and replicas converge within 10 s at the end", recovery},
	{"resources", "replicas leak no memory, goroutines, file descriptors or disk space", resources},
	{"enough", "every fault type took effect, and the run had enough operations", enough},
}

// All does every check. On a full disk there is nothing that any could trust.
func All(r *Run) (list []Verdict) {
	if r.Full {
		v := nothing("the disk that holds the results is full")
		v.Check = "run"
		return []Verdict{v}
	}
	f := study(r)
	for _, c := range Checks {
		v := c.judge(f)
		v.Check = c.Name
		list = append(list, v)
	}
	return list
}

// SavePictures writes those of all verdicts to the folder of the run.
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

// Worst is the result of a whole run.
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

// verdict is Violated if there are findings, and Inconclusive if there was nothing to look at.
func verdict(looked int, what string, findings []string) Verdict {
	v := Verdict{Result: Held, Looked: fmt.Sprintf("%d %s", looked, what), Findings: findings}
	switch {
	case len(findings) > 0:
		v.Result = Violated
	case looked == 0:
		v.Result, v.idle = Inconclusive, true
		v.Findings = []string{"there was nothing to check"}
	}
	return v
}

// unless is v. But if there was nothing to look at, because of what this run is, it is LeftOut.
func (v Verdict) unless(why string) Verdict {
	if v.idle {
		v.Result, v.Findings = LeftOut, []string{why}
	}
	return v
}

// unfinished is the verdict of checks that need the end of a run. Without it the replicas were killed
// before their archives were whole, and nobody recorded what was under way.
func unfinished() Verdict { return nothing("the run did not finish") }

// nothing is the verdict of a check that could not look at anything.
func nothing(why string) Verdict {
	return Verdict{Result: Inconclusive, Looked: "nothing", Findings: []string{why}}
}
