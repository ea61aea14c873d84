package fsm

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// OpRoll changes a Roll. See Roll.StartCommand, Roll.UpdateCommand and Roll.EndCommand.
const OpRoll Op = 27

// EventRoll is the name of OpRoll and of its events.
const EventRoll = "ROLL"

var rollOp = operation{
	name:        EventRoll,
	description: "rolling deployment",
	since:       versionsSchema,
	tooNew:      "the record of a rolling deployment is new: " + upgradeAdvice,
	validate:    (*State).validateRoll,
	apply:       applier.applyRoll,
	payload:     &rollChangePayload,
}

// A Roll is the progress of a rolling deployment. The command that runs the deployment writes it, and
// another one can resume from it. It is immutable, and requires schema version 6.
type Roll struct {
	// The selector of the application.
	Path  Path
	Alias string
	// Balancer requires schema version 8, and defaults to that of the workers. It is "" if they are in several.
	Balancer string
	// ToBalancer is the balancer to which the workers move, or "". It requires schema version 8. While the
	// record exists, the moved workers share the requests of those in Balancer. No other field affects routing.
	ToBalancer string

	Run         int64  // identifies the command that is running the deployment
	Script      string // a digest of the command line that updates a worker
	Artifacts   string // a digest of the archives that it names, or ""
	OnlyContext bool   // only the application is drained, not the whole worker
	Domain      string // if set, only the workers of this domain take part
	IsExplicit  bool   // an operator has listed the workers, so no others take part

	SkipsJudgement bool // neither harm nor doubt stops the deployment; requires schema version 7

	Workers []RollWorker // sorted by route
	Failure string       // why the deployment has stopped, or ""
	By      string
	Since   int64 // leader time of the last change

	replacedRun int64 // the run from which Run has taken over, or 0; requires schema version 8
}

// A RollWorker is a worker in a Roll. It has the worker's address, which the state forgets if the worker
// does not return.
type RollWorker struct {
	Route JVMRoute
	Host  string
	Port  int
	Alias string // tells the application from others at the same path of the worker, or is ""
	Stage RollStage
}

// RollStage is the progress of one worker in a Roll.
type RollStage uint8

// The stages.
const (
	RollPending  RollStage = iota // it runs the old version
	RollDraining                  // it runs the old version, and the roll may have drained it
	RollUpdating                  // the roll has drained or held it, and its version is unknown
	RollUpdated                   // it runs the new version, and the roll has released it
)

// String returns the name used in the admin API.
func (s RollStage) String() string {
	return [...]string{"pending", "draining", "updating", "updated"}[s]
}

// maxRolls is the maximum number of unfinished rolling deployments.
const maxRolls = 100

// Rolls returns the unfinished rolling deployments, sorted by path, alias and balancer. The caller must not modify
// them. Successive states return the same slice as long as they do not change.
func (s *State) Rolls() []*Roll { return s.rolls }

// Roll returns the first rolling deployment with exactly the given selector, or nil. Several balancers can have one.
func (s *State) Roll(p Path, alias string) *Roll {
	for _, r := range s.rolls {
		if r.Path == p && r.Alias == alias {
			return r
		}
	}
	return nil
}

// rollOfRun returns the rolling deployment with the selector of r and a run, or nil.
func (s *State) rollOfRun(r *Roll, run int64) *Roll {
	for _, other := range s.rolls {
		if other.Path == r.Path && other.Alias == r.Alias && other.Run == run {
			return other
		}
	}
	return nil
}

func (s *State) findRoll(app scope) (int, bool) {
	return slices.BinarySearchFunc(s.rolls, app, func(r *Roll, app scope) int { return s.compareKeys(r.scope(), app) })
}

// hasSameSelector reports whether two rolling deployments have the same path and alias, and can be in the same balancer.
func (s *State) hasSameSelector(a, b *Roll) bool {
	return a.Path == b.Path && a.Alias == b.Alias && !s.separates(a.Balancer, b.Balancer)
}

func (r *Roll) find(route JVMRoute) (int, bool) {
	return slices.BinarySearchFunc(r.Workers, route, func(w RollWorker, route JVMRoute) int { return cmp.Compare(w.Route, route) })
}

// Worker returns the worker with a route, or nil.
func (r *Roll) Worker(route JVMRoute) *RollWorker {
	if at, ok := r.find(route); ok {
		return &r.Workers[at]
	}
	return nil
}

// Version returns the version that the worker runs, or NoVersion if that is unknown or w is nil.
func (w *RollWorker) Version() Version {
	switch {
	case w == nil || w.Stage == RollUpdating:
		return NoVersion
	case w.Stage == RollUpdated:
		return NewVersion
	}
	return OldVersion
}

// String describes the progress, as in "2 of 5 workers updated".
func (r *Roll) String() string {
	updated := 0
	for _, w := range r.Workers {
		if w.Stage == RollUpdated {
			updated++
		}
	}
	count := strconv.Itoa(updated) + " of " + formatCount(len(r.Workers), "worker")
	if r.ToBalancer != "" {
		return count + " moved to the balancer " + r.ToBalancer
	}
	return count + " updated"
}

// hasMovedFrom reports whether an unfinished rolling deployment has moved n out of a balancer.
func (s *State) hasMovedFrom(n *Node, balancer string) bool {
	return slices.ContainsFunc(s.rolls, func(r *Roll) bool {
		return r.Balancer == balancer && r.ToBalancer == n.Config.Balancer && r.Worker(n.Route) != nil
	})
}

type rollAction uint8

const (
	rollStart rollAction = iota + 1
	rollUpdate
	rollEnd
)

// A rollChange is the payload of OpRoll.
type rollChange struct {
	action   rollAction
	replaces int64 // for rollStart: the run that is being resumed or replaced, or 0
	roll     Roll
}

// StartCommand returns the command that stores r. It replaces the given run, and is rejected if another
// run has the application. The caller adds By.
func (r *Roll) StartCommand(replaces int64) Command {
	return Command{Op: OpRoll, payload: &rollChange{rollStart, replaces, *r}}
}

// UpdateCommand returns the command that stores r.Failure, and adds or replaces r.Workers. It is
// rejected if another run has taken over.
func (r *Roll) UpdateCommand() Command {
	return Command{Op: OpRoll, payload: &rollChange{action: rollUpdate, roll: *r}}
}

// EndCommand returns the command that deletes r. It is rejected if another run has taken over.
func (r *Roll) EndCommand() Command {
	return Command{Op: OpRoll, payload: &rollChange{action: rollEnd, roll: Roll{Path: r.Path, Alias: r.Alias, Run: r.Run}}}
}

// ChangedRoll returns the record that the OpRoll c carries. The caller must not modify it.
func (c *Command) ChangedRoll() *Roll { return &rollChangePayload.get(c).roll }

// StartsRoll reports whether the OpRoll c is a start, and returns the run that it replaces, or 0.
func (c *Command) StartsRoll() (replaces int64, isStart bool) {
	change := rollChangePayload.get(c)
	return change.replaces, change.action == rollStart
}

func (*State) validateRoll(c *Command) string {
	change := rollChangePayload.get(c)
	hasAction := change != nil && change.action >= rollStart && change.action <= rollEnd
	if !hasAction || change.roll.Run == 0 {
		return "The rolling deployment is incomplete"
	}
	return rollFields.check(&change.roll)
}

// applyRoll applies OpRoll. Repeating a command has no further effect, so its sender can retry it.
func (t applier) applyRoll() {
	change := rollChangePayload.get(t.c)
	r := rollFields.clone(&change.roll)
	old := t.rollOfRun(&r, r.Run)
	switch {
	case change.action == rollStart:
		t.startRoll(r, change.replaces)
	case old == nil && change.action == rollEnd && !t.isTakenOver(&r):
	case old == nil:
		t.reject("another command has taken over or ended the rolling deployment")
	case change.action == rollEnd:
		t.dropRoll(old)
		t.addRollEvent(old, "ended, "+old.String())
	default:
		t.updateRoll(rollFields.clone(old), &r)
	}
}

// isTakenOver reports whether another run continues r, which has no record. The command that ends r names no
// balancer, so a record with the same selector can be unrelated.
func (s *State) isTakenOver(r *Roll) bool {
	if !s.separatesBalancers() {
		return s.Roll(r.Path, r.Alias) != nil
	}
	return slices.ContainsFunc(s.rolls, func(other *Roll) bool { return other.Path == r.Path && other.replacedRun == r.Run })
}

func (t applier) startRoll(r Roll, replaces int64) {
	if t.separatesBalancers() {
		r.replacedRun = replaces
		t.fillBalancer(&r)
	}
	var previous []*Roll
	for _, other := range t.rolls {
		sharesWorker := slices.ContainsFunc(r.Workers, func(w RollWorker) bool {
			x := other.Worker(w.Route)
			if x == nil {
				return false
			}
			return x.Alias == w.Alias || x.Alias == "" || w.Alias == ""
		})
		if other.Path != r.Path || (!t.hasSameSelector(other, &r) && !sharesWorker) {
			continue
		}
		if other.Run != replaces && other.Run != r.Run {
			t.reject("another rolling deployment of " + other.Alias + string(other.Path) + t.balancerNote(other.scope()) + " is unfinished: " + other.String())
			return
		}
		previous = append(previous, other)
	}
	if len(previous) == 0 && len(t.rolls) == maxRolls {
		t.reject("there are " + strconv.Itoa(maxRolls) + " rolling deployments, which is the limit; complete or abandon one first")
		return
	}
	for _, old := range previous {
		t.dropRoll(old)
	}
	r.By, r.Since = t.c.By, t.Time()
	t.putRoll(&r)
	t.addRollEvent(&r, "started"+judgementNote(r.SkipsJudgement)+", "+r.String())
}

// overruleSchema is the schema version from which an operator can skip the judgement of a new version.
const overruleSchema = 7

// judgementNote returns what an event adds to its verb if the judgement is skipped.
func judgementNote(isSkipped bool) string {
	if isSkipped {
		return " without judgement"
	}
	return ""
}

// skipsJudgement reports whether c turns off the judgement of a deployment.
func (c *Command) skipsJudgement() bool {
	change := rollChangePayload.get(c)
	if change != nil && change.roll.SkipsJudgement {
		return true
	}
	return c.Rollout != nil && c.Rollout.SkipsJudgement
}

// updateRoll stores r, which must be a copy, with the workers and the failure of the change.
func (t applier) updateRoll(r Roll, change *Roll) {
	var details []string
	for _, w := range change.Workers {
		at, exists := r.find(w.Route)
		if exists && r.Workers[at] == w {
			continue
		}
		if !exists {
			r.Workers = slices.Insert(r.Workers, at, w)
		}
		r.Workers[at] = w
		details = append(details, string(w.Route)+" "+w.Stage.String())
	}
	if change.Failure != r.Failure {
		r.Failure = change.Failure
		details = append(details, "stopped "+quoteReason(r.Failure))
	}
	if len(details) > 0 {
		r.Since = t.Time()
		t.putRoll(&r)
		t.addRollEvent(&r, joinAbbreviated(details))
	}
}

func (t applier) addRollEvent(r *Roll, detail string) {
	t.addEvent(Event{Context: r.Path, Alias: r.Alias, Detail: strings.TrimSpace(detail + t.balancerNote(r.scope()) + " " + quoteReason(t.c.Reason))})
}

var rollWorkerFields = fieldTable[RollWorker]{
	newField("route", func(w *RollWorker) *JVMRoute { return &w.Route }, routeCodec, "",
		validator("JVMRoute field has bad value", func(r JVMRoute) bool { return isRouteSet([]JVMRoute{r}) })),
	newField("host", func(w *RollWorker) *string { return &w.Host }, hostCodec, "", validator("Host field has bad value", isRolloutName)),
	newField("port", func(w *RollWorker) *int { return &w.Port }, intCodec, 0, validator("Port field has bad value", isPort)),
	newField("alias", func(w *RollWorker) *string { return &w.Alias }, hostCodec, "", validator("Alias field has bad value", isRolloutName)),
	newField("stage", func(w *RollWorker) *RollStage { return &w.Stage }, numberCodec[RollStage](), 0,
		validator("The stage of a worker is unknown", func(s RollStage) bool { return s <= RollUpdated })),
}

// rollFields lists the fields of a rolling deployment in encoding order.
var rollFields = fieldTable[Roll]{
	newField("context", func(r *Roll) *Path { return &r.Path }, contextCodec, "", checkRolloutPath),
	newField("alias", func(r *Roll) *string { return &r.Alias }, hostCodec, "", validator("Alias field has bad value", isRolloutName)),
	newField("run", func(r *Roll) *int64 { return &r.Run }, numberCodec[int64](), 0, nil),
	newField("script", func(r *Roll) *string { return &r.Script }, textCodec, "", validator("The digest of the command has a bad value", isShortName)),
	newField("artifacts", func(r *Roll) *string { return &r.Artifacts }, textCodec, "", validator("The digest of the archives has a bad value", isShortName)),
	newField("only_context", func(r *Roll) *bool { return &r.OnlyContext }, boolCodec, false, nil),
	newField("domain", func(r *Roll) *string { return &r.Domain }, domainCodec, "", validator("LBGroup field has bad value", isRolloutName)),
	newField("explicit", func(r *Roll) *bool { return &r.IsExplicit }, boolCodec, false, nil),
	newField("workers", func(r *Roll) *[]RollWorker { return &r.Workers }, listCodec(rollWorkerFields).withRename(renameRollWorkers), nil, checkRollWorkers),
	newField("failure", func(r *Roll) *string { return &r.Failure }, reasonCodec, "",
		validator("The reason has a bad value", func(text string) bool { return len(text) <= maxReason && !hasControlChars(text) })),
	newField("by", func(r *Roll) *string { return &r.By }, userCodec, "", nil),
	newField("since", func(r *Roll) *int64 { return &r.Since }, millisCodec, 0, nil),
	sinceSchema(overruleSchema, fieldTable[Roll]{
		newField("skip_judgement", func(r *Roll) *bool { return &r.SkipsJudgement }, boolCodec, false, nil),
		sinceSchema(balancersSchema, fieldTable[Roll]{
			newField("balancer", func(r *Roll) *string { return &r.Balancer }, balancerCodec, "", validator("Balancer field has bad value", isRolloutName)),
			newField("replaced_run", func(r *Roll) *int64 { return &r.replacedRun }, numberCodec[int64](), 0, nil),
			newField("to_balancer", func(r *Roll) *string { return &r.ToBalancer }, balancerCodec, "", validator("Balancer field has bad value", isRolloutName)),
		}),
	}),
}

func renameRollWorkers(n Names, list []RollWorker) []RollWorker {
	list = mapSlice(list, func(w RollWorker) RollWorker { return rollWorkerFields.withPseudonyms(&w, n) })
	slices.SortFunc(list, func(a, b RollWorker) int { return cmp.Compare(a.Route, b.Route) })
	return list
}

func checkRollWorkers(list []RollWorker) string {
	for i := 1; i < len(list); i++ {
		if list[i-1].Route >= list[i].Route {
			return "The workers must be distinct and sorted"
		}
	}
	return rollWorkerFields.checkAll(list)
}

var rollChangePayload = payloadOf[rollChange]{fields: fieldTable[rollChange]{
	newField("action", func(c *rollChange) *rollAction { return &c.action }, numberCodec[rollAction](), 0, nil),
	newField("replaces", func(c *rollChange) *int64 { return &c.replaces }, numberCodec[int64](), 0, nil),
	newField("roll", func(c *rollChange) *Roll { return &c.roll }, fieldCodec[Roll]{
		write:  func(w *canonical.Writer, r Roll) { r.write(w) },
		read:   func(in *canonical.Reader) (r Roll) { rollFields.read(in, &r); return r },
		same:   func(a, b Roll) bool { return rollFields.same(&a, &b) },
		size:   func(r Roll) int { return rollFields.size(&r) },
		rename: func(n Names, r Roll) Roll { return rollFields.withPseudonyms(&r, n) },
	}, Roll{}, nil),
}}

func (r *Roll) write(w *canonical.Writer) { rollFields.write(w, r) }

func (r *Roll) read(in *canonical.Reader) {
	rollFields.read(in, r)
	if in.Err == nil && slices.ContainsFunc(r.Workers, func(w RollWorker) bool { return w.Stage > RollUpdated }) {
		in.Err = canonical.ErrNotCanonical
	}
}
