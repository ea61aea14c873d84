package fsm

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// A Rollout moves the new sessions of an application from its old version to a new one, in steps. It
// is immutable, and requires schema version 5.
type Rollout struct {
	// The application. Before schema version 6, there is at most one rollout per path.
	Path     Path
	Alias    string // only virtual hosts with this alias take part; "" means all
	Balancer string
	Unnamed  bool // only virtual hosts without site names take part; requires schema version 6

	// ByListedNames makes every listed name a site name for Unnamed, as it is in routing. Without it, a name that
	// looks like a machine's is none. It requires schema version 10.
	ByListedNames bool

	// The new version runs on the workers of Domain or, if that is "", on NewWorkers. The old version is
	// the LiveVersion without these workers. Before schema version 10, NewWorkers and OldWorkers also record
	// who had the application at any transition. Both lists are sorted.
	Domain                 string
	NewWorkers, OldWorkers []JVMRoute

	Plan   RolloutPlan
	Manual bool // only an operator advances a step

	// These fields require schema version 6.
	Deadline      int64 // leader time at which it is rolled back unless it is complete, or 0
	ReusesWorkers bool  // it can start although its workers are in LiveVersion.Outdated

	// These fields require schema version 7.
	SkipsJudgement bool     // neither harm nor doubt stops the rollout
	oldDomains     []string // with a Domain, before schema version 10: the sorted domains of OldWorkers

	ID       int64 // distinguishes the rollouts of a path
	State    RolloutState
	Step     int   // the number of steps started; the share is 0% before the first
	Since    int64 // leader time at which the step started, or the rollout was rolled back
	By       string
	Reason   string   // the operator's reason for the start, or the cause of the rollback
	Figures  Figures  // the figures behind the last transition
	Baseline Outcomes // the old version's requests in the last step below 100% that had any
}

// RolloutState is the state of a Rollout.
type RolloutState uint8

// The states. A rollout in any state affects routing until it is finished.
const (
	RolloutRunning    RolloutState = iota
	RolloutPaused                  // it does not advance, but can still be rolled back
	RolloutComplete                // the last step has passed, and the analysis has ended
	RolloutRolledBack              // the new version receives no new sessions
)

// String returns the name used in the admin API.
func (s RolloutState) String() string {
	return [...]string{"running", "paused", "complete", "rolled_back"}[s]
}

// Outcomes counts requests, and those of them that failed.
type Outcomes struct{ Requests, Failures int64 }

// Figures holds the outcomes of both versions in one step.
type Figures struct{ New, Old Outcomes }

// String returns a phrase such as "new version: 21 of 204 requests failed; old version: 2 of 3811".
func (f Figures) String() string {
	ratio := func(o Outcomes) string {
		return strconv.FormatInt(o.Failures, 10) + " of " + strconv.FormatInt(o.Requests, 10)
	}
	return "new version: " + ratio(f.New) + " requests failed; old version: " + ratio(f.Old)
}

// Version is the side of a Rollout that a worker is on.
type Version uint8

// The versions.
const (
	NoVersion Version = iota // the worker takes no part
	OldVersion
	NewVersion
)

// sitesSchema is the schema version from which the sites at one path have separate rollouts, and do not
// count as each other's workers.
const sitesSchema = 6

// versionsSchema is the schema version from which the state remembers the versions that have lost, and
// the progress of rolling deployments.
const versionsSchema = 6

// derivedSchema is the schema version from which holds record their owner, and the drain of a losing version
// follows from its domain.
const derivedSchema = 7

// RolledBack starts the event detail of a rollback.
const RolledBack = "rolled back"

// maxRollouts is the maximum number of unfinished rollouts.
const maxRollouts = 100

// Rollouts returns the unfinished rollouts, sorted by path, alias and balancer. The caller must not modify them.
// Successive states return the same slice as long as the rollouts do not change.
func (s *State) Rollouts() []*Rollout { return s.rollouts }

// Rollout returns the first unfinished rollout at p, or nil. Several sites can have one at the same
// path; see RolloutsAt.
func (s *State) Rollout(p Path) *Rollout {
	if list := s.RolloutsAt(p); len(list) > 0 {
		return list[0]
	}
	return nil
}

// RolloutsAt returns the part of Rollouts that has the path p.
func (s *State) RolloutsAt(p Path) []*Rollout {
	first, _ := s.findRollout(scope{path: p})
	end := first
	for end < len(s.rollouts) && s.rollouts[end].Path == p {
		end++
	}
	return s.rollouts[first:end:end]
}

// RolloutByID returns the unfinished rollout with the path and ID, or nil.
func (s *State) RolloutByID(p Path, id int64) *Rollout {
	for _, r := range s.RolloutsAt(p) {
		if r.ID == id {
			return r
		}
	}
	return nil
}

// RolloutOn returns the rollout in which the context at p of n takes part, on the virtual host with
// the given aliases, or nil.
func (s *State) RolloutOn(n *Node, aliases []string, p Path) *Rollout {
	for _, r := range s.RolloutsAt(p) {
		if r.Covers(n.Config.Balancer, aliases) {
			return r
		}
	}
	return nil
}

// isRolloutTarget reports whether that context has the new version of a rollout that has not been rolled back.
func (s *State) isRolloutTarget(n *Node, aliases []string, p Path) bool {
	r := s.RolloutOn(n, aliases, p)
	return r != nil && r.State != RolloutRolledBack && r.VersionOf(n) == NewVersion
}

func (s *State) findRollout(app scope) (int, bool) {
	return slices.BinarySearchFunc(s.rollouts, app, func(r *Rollout, app scope) int { return s.compareKeys(r.scope(), app) })
}

// describeRollout names a rollout of s, with its alias if the path is ambiguous.
func (s *State) describeRollout(r *Rollout) string {
	if len(s.RolloutsAt(r.Path)) > 1 {
		return "rollout of " + r.Alias + string(r.Path) + s.balancerNote(r.scope())
	}
	return "rollout of " + string(r.Path) + s.balancerNote(r.scope())
}

// rolloutsOf returns the rollouts that concern the same application as a scope. A new one cannot coexist with them.
func (s *State) rolloutsOf(app scope) (list []*Rollout) {
	for _, r := range s.RolloutsAt(app.path) {
		if s.isSameApplication(app, r.scope()) {
			list = append(list, r)
		}
	}
	return list
}

// Withholds reports whether a rollout keeps new sessions away from the context at p of n, on the
// virtual host with the given aliases, even if no other worker is available.
func (s *State) Withholds(n *Node, aliases []string, p Path) bool {
	r := s.RolloutOn(n, aliases, p)
	return r != nil && r.Percent() == 0 && r.VersionOf(n) == NewVersion
}

// Percent returns the share of new sessions that the new version receives.
func (r *Rollout) Percent() int {
	if r.State == RolloutRolledBack {
		return 0
	}
	return r.stepPercent()
}

// stepPercent is like Percent, but for a rollout that was rolled back, it returns the share before that.
func (r *Rollout) stepPercent() int {
	if r.Step == 0 {
		return 0
	}
	return r.Plan.Steps[r.Step-1]
}

// IsAnalyzed reports whether the rollout is running or paused.
func (r *Rollout) IsAnalyzed() bool { return r.State <= RolloutPaused }

// Covers reports whether a virtual host with the given aliases in the given balancer takes part.
func (r *Rollout) Covers(balancer string, aliases []string) bool {
	return r.scope().covers(balancer, aliases)
}

// VersionOf returns the side of a worker that r covers. On the old side, only the contexts that are live take part.
func (r *Rollout) VersionOf(n *Node) Version { return r.VersionIn(n.Route, n.Config.Domain) }

// VersionIn is like VersionOf, for the worker with a route and a domain.
func (r *Rollout) VersionIn(route JVMRoute, domain string) Version {
	isNew := domain == r.Domain
	if r.Domain == "" {
		_, isNew = slices.BinarySearch(r.NewWorkers, route)
	}
	if isNew {
		return NewVersion
	}
	return OldVersion
}

// ContextOn returns the context of n that r covers, or nil.
func (r *Rollout) ContextOn(n *Node) *Context { return r.scope().contextOn(n) }

// Target describes the workers of the new version, as in "green" or "app-3, app-4".
func (r *Rollout) Target() string { return r.target().String() }

func (r *Rollout) target() WorkerSet {
	if r.Domain != "" {
		return WorkerSet{Domains: []string{r.Domain}}
	}
	return WorkerSet{Names: r.NewWorkers}
}

// String describes the progress, as in "paused at 25% to green".
func (r *Rollout) String() string {
	return strings.ReplaceAll(r.State.String(), "_", " ") + " at " + strconv.Itoa(r.stepPercent()) + "% to " + r.Target()
}

// rolloutFields lists the fields of a rollout in encoding order.
var rolloutFields = slices.Concat(fieldTable[Rollout]{
	newField("context", func(r *Rollout) *Path { return &r.Path }, contextCodec, "", checkRolloutPath),
	newField("alias", func(r *Rollout) *string { return &r.Alias }, hostCodec, "", validator("Alias field has bad value", isRolloutName)),
	newField("balancer", func(r *Rollout) *string { return &r.Balancer }, balancerCodec, "", validator("Balancer field has bad value", isRolloutName)),
	newField("domain", func(r *Rollout) *string { return &r.Domain }, domainCodec, "", validator("LBGroup field has bad value", isRolloutName)),
	newField("new_workers", func(r *Rollout) *[]JVMRoute { return &r.NewWorkers }, routesCodec, nil, validator("JVMRoute field has bad value", isRouteSet)),
	newField("old_workers", func(r *Rollout) *[]JVMRoute { return &r.OldWorkers }, routesCodec, nil, validator("JVMRoute field has bad value", isRouteSet)),
	newField("manual", func(r *Rollout) *bool { return &r.Manual }, boolCodec, false, nil),
	newField("id", func(r *Rollout) *int64 { return &r.ID }, numberCodec[int64](), 0, nil),
	newField("state", func(r *Rollout) *RolloutState { return &r.State }, numberCodec[RolloutState](), 0,
		validator("The state of the rollout is unknown", func(s RolloutState) bool { return s <= RolloutRolledBack })),
	newField("step", func(r *Rollout) *int { return &r.Step }, intCodec, 0, nil),
	newField("since", func(r *Rollout) *int64 { return &r.Since }, millisCodec, 0, nil),
	newField("by", func(r *Rollout) *string { return &r.By }, userCodec, "", nil),
	newField("reason", func(r *Rollout) *string { return &r.Reason }, reasonCodec, "", nil),
	newField("figures.new", func(r *Rollout) *Outcomes { return &r.Figures.New }, outcomesCodec, Outcomes{}, nil),
	newField("figures.old", func(r *Rollout) *Outcomes { return &r.Figures.Old }, outcomesCodec, Outcomes{}, nil),
	newField("baseline", func(r *Rollout) *Outcomes { return &r.Baseline }, outcomesCodec, Outcomes{}, nil),
}, planFields(func(r *Rollout) *RolloutPlan { return &r.Plan }), fieldTable[Rollout]{
	sinceSchema(sitesSchema, fieldTable[Rollout]{
		newField("unnamed", func(r *Rollout) *bool { return &r.Unnamed }, boolCodec, false, nil),
		newField("deadline", func(r *Rollout) *int64 { return &r.Deadline }, millisCodec, 0, nil),
		newField("reuses_workers", func(r *Rollout) *bool { return &r.ReusesWorkers }, boolCodec, false, nil),
		sinceSchema(overruleSchema, fieldTable[Rollout]{
			newField("skip_judgement", func(r *Rollout) *bool { return &r.SkipsJudgement }, boolCodec, false, nil),
			newField("old_domains", func(r *Rollout) *[]string { return &r.oldDomains }, nameSetCodec(domainCodec.rename), nil, nil),
			sinceSchema(explicitSchema, fieldTable[Rollout]{
				newField("by_listed_names", func(r *Rollout) *bool { return &r.ByListedNames }, boolCodec, false, nil),
			}),
		}),
	}),
})

var checkRolloutPath = validator("Context field has bad value", func(p Path) bool { return strings.HasPrefix(string(p), "/") && isRolloutName(string(p)) })

func isRolloutName(s string) bool { return len(s) <= MaxContext && !hasControlChars(s) }

func isRouteSet(list []JVMRoute) bool {
	return slices.IsSorted(list) && !slices.ContainsFunc(list, func(r JVMRoute) bool { return r == "" || len(r) > MaxRoute || !isInfoSafe(string(r)) })
}

func numberCodec[T ~uint8 | ~int64]() fieldCodec[T] {
	return fieldCodec[T]{
		write: func(w *canonical.Writer, v T) { w.Int(int64(v)) },
		read:  func(r *canonical.Reader) T { return T(r.Int()) },
		text:  func(v T) string { return strconv.FormatInt(int64(v), 10) },
	}
}

func namedStringCodec[T ~string](rename func(Names, T) T) fieldCodec[T] {
	return fieldCodec[T]{
		write:  func(w *canonical.Writer, v T) { w.Str(string(v)) },
		read:   func(r *canonical.Reader) T { return T(r.Str()) },
		text:   func(v T) string { return string(v) },
		rename: rename,
	}
}

// nameSetCodec returns the codec of a sorted list of names.
func nameSetCodec[T ~string](rename func(Names, T) T) fieldCodec[[]T] {
	return fieldCodec[[]T]{
		write: canonical.WriteStrings[T],
		read:  canonical.ReadStrings[T],
		same:  slices.Equal[[]T],
		clone: slices.Clone[[]T],
		rename: func(n Names, list []T) []T {
			return slices.Sorted(slices.Values(mapSlice(list, func(name T) T { return rename(n, name) })))
		},
		size: func(list []T) (n int) {
			for _, r := range list {
				n += 1 + len(r)
			}
			return n
		},
	}
}

var (
	contextCodec = namedStringCodec(Names.renamePath)
	routeCodec   = namedStringCodec(Names.renameRoute)
	hostCodec    = stringCodec.withRename(Names.renameHost)
	domainCodec  = stringCodec.withRename(func(n Names, v string) string { return n("d", v) })
	reasonCodec  = stringCodec.withRename(func(n Names, v string) string { return n("reason", v) })

	routesCodec   = nameSetCodec(Names.renameRoute)
	outcomesCodec = fieldCodec[Outcomes]{
		write: func(w *canonical.Writer, o Outcomes) {
			w.Array(2)
			w.Int(o.Requests)
			w.Int(o.Failures)
		},
		read: func(r *canonical.Reader) Outcomes {
			r.Array(2)
			return Outcomes{r.Int(), r.Int()}
		},
		same: func(a, b Outcomes) bool { return a == b },
	}
)

func (r *Rollout) write(w *canonical.Writer) { rolloutFields.write(w, r) }

func (r *Rollout) read(in *canonical.Reader) {
	rolloutFields.read(in, r)
	isInRange := r.State <= RolloutRolledBack && r.hasValidStep()
	if in.Err == nil && !isInRange {
		in.Err = canonical.ErrNotCanonical
	}
}

// hasValidStep reports whether r is at one of the steps of its plan, or before the first.
func (r *Rollout) hasValidStep() bool {
	return r.Step >= 0 && r.Step <= len(r.Plan.Steps)
}
