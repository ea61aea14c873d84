package company

import (
	"math/rand/v2"
	"slices"
)

// An operation acts on the cluster and on the model. It takes its worker, application, domain or zone from
// x. If it does not apply, it adds nothing to the transcript.
type operation func(w *world, x *instance, o options)

var operations = map[string]operation{
	"rollout":  (*world).startRollout,
	"promote":  (*world).promote,
	"rollback": (*world).rollBack,
	"finish":   (*world).finish,
	"set live": (*world).setLive,
	"roll":     (*world).planRoll,

	"withdraw worker":      withdraw((*world).setWorker),
	"withdraw context":     withdraw((*world).setContext),
	"withdraw version":     withdraw((*world).setVersion),
	"withdraw domain":      withdraw((*world).setDomain),
	"withdraw zone":        withdraw((*world).setZone),
	"withdraw application": withdraw((*world).setApplication),
	"release worker":       release((*world).setWorker),
	"release context":      release((*world).setContext),
	"release version":      release((*world).setVersion),
	"release domain":       release((*world).setDomain),
	"release zone":         release((*world).setZone),
	"release application":  release((*world).setApplication),
	"weight":               (*world).toggleWeight,

	"grow":     (*world).grow,
	"stop":     (*world).stop,
	"start":    (*world).start,
	"deploy":   (*world).deploy,
	"undeploy": (*world).undeploy,

	"wait":     (*world).wait,
	"snapshot": (*world).restartReplica,
	"backup":   (*world).takeBackup,
	"restore":  (*world).restore,
	"finalize": (*world).finalize,

	"intrude":   (*world).intrude,
	"rename":    (*world).rename,
	"redeclare": (*world).redeclare,
}

// A procedure is what one person does, in order, with one instance.
type procedure []string

var deployments = []procedure{
	{"rollout", "deploy", "promote", "promote", "finish"},
	{"deploy", "rollout", "promote", "promote", "finish"},
	{"rollout", "stop", "start", "promote", "promote", "finish"},
	{"rollout", "deploy", "promote", "rollback"},
	{"rollout", "rollback", "finish"},
}

var chores = []procedure{
	{"withdraw worker", "stop", "start", "release worker"},
	{"withdraw context", "undeploy", "deploy", "release context"},
	{"withdraw version", "release version"},
	{"withdraw domain", "release domain"},
	{"withdraw zone", "release zone"},
	{"withdraw application", "release application"},
	{"weight", "weight"},
	{"stop", "wait", "start"},
	{"backup", "restore"},
	{"roll"},
	{"set live"},
	{"grow"},
	{"snapshot"},
}

// options are the flags of a step. The zero value is the simplest.
type options struct {
	holds  bool // a hold instead of a drain
	byName bool // --to-workers for a rollout, and no --balancer for a roll
	reuses bool // --reuse-workers for a rollout, and --all for set-live
	waits  bool // release --wait
}

func (o options) mode() mode {
	if o.holds {
		return held
	}
	return drained
}

// A step refers to its instance by name, so it keeps its meaning when a scenario shrinks.
type step struct {
	operation string
	worker    string
	site      site
	options
}

type scenario struct {
	layout
	steps []step
}

// randomScenario runs some deployments, mostly one after another, and scatters chores over them. Every fourth
// company has declared its sites.
func randomScenario(seed uint64) scenario {
	r := rand.New(rand.NewPCG(seed, 0))
	s := scenario{layout: randomLayout(r)}
	for range 2 + r.IntN(2) {
		from := len(s.steps)
		if oneIn(r, 3) {
			from = 0
		}
		s.scatter(r, pick(r, deployments), from)
	}
	for range 2 + r.IntN(4) {
		s.scatter(r, pick(r, chores), 0)
	}
	s.scatter(r, procedure{"finalize"}, 0)
	if seed%4 == 0 {
		s.layout = s.declared()
		for _, chore := range siteChores {
			s.scatter(r, chore, 0)
		}
	}
	return s
}

// scatter inserts a procedure at random positions after from, and sometimes omits a step.
func (s *scenario) scatter(r *rand.Rand, p procedure, from int) {
	t := pick(r, s.teams)
	if oneIn(r, 3) { // some faults need a long history of one application
		t = s.teams[0]
	}
	next := step{
		worker: t.workerName(pick(r, domains), 1+r.IntN(t.size)),
		site:   pick(r, t.sites),
		holds:  oneIn(r, 3), byName: oneIn(r, 3), reuses: oneIn(r, 4), waits: oneIn(r, 2),
	}
	for _, next.operation = range p {
		if oneIn(r, 12) {
			continue
		}
		from += r.IntN(len(s.steps) - from + 1)
		s.steps = slices.Insert(s.steps, from, next)
		from++
	}
}

// simplifications returns the scenarios that lack a few steps, the flags of one, or a feature of the layout.
func (s scenario) simplifications() (list []scenario) {
	for _, count := range []int{8, 4, 3, 2, 1} {
		for end := len(s.steps); end >= count; end-- {
			list = append(list, scenario{s.layout, slices.Concat(s.steps[:end-count], s.steps[end:])})
		}
	}
	for i := range s.steps {
		if s.steps[i].options != (options{}) {
			steps := slices.Clone(s.steps)
			steps[i].options = options{}
			list = append(list, scenario{s.layout, steps})
		}
	}
	for _, l := range s.layout.simplifications() {
		list = append(list, scenario{l, s.steps})
	}
	return list
}
