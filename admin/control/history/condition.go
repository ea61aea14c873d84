package history

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/vm"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/internal/zones"
)

// ConditionHelp summarizes the condition language. docs/replay.md has the full reference.
const ConditionHelp = `A condition compares numbers and strings with == != < > <= >= and combines
the comparisons with && || !. These values are available:

  workers, contexts, holds   the number of each
  usable("/shop")            the number of available workers there
  unavailable("/shop")       a replica observed an outage of the application
  problem("disk_full")       a replica observed this problem
  worker("w1")               .load .exists .hold .address .balancer .domain
                             .zone .contexts .unreachable
  context("w1", "/shop")     .enabled .disabled .stopped .exists .hold
                             .unhealthy`

// conditionEnv is the environment in which a condition is evaluated. The struct tags define the
// names that a condition can use.
type conditionEnv struct {
	Workers     int                                        `expr:"workers"`
	Contexts    int                                        `expr:"contexts"`
	Holds       int                                        `expr:"holds"`
	Usable      func(path string) int                      `expr:"usable"`
	Unavailable func(path string) bool                     `expr:"unavailable"`
	Problem     func(code string) bool                     `expr:"problem"`
	Worker      func(name string) conditionWorker          `expr:"worker"`
	Context     func(worker, path string) conditionContext `expr:"context"`
}

// conditionWorker is the result of worker("NAME"). If the worker does not exist, its load is NaN,
// so every comparison with <, >, <=, >= or == is false.
type conditionWorker struct {
	Exists      bool    `expr:"exists"`
	Load        float64 `expr:"load"`
	Hold        string  `expr:"hold"` // drain, hold or empty
	Address     string  `expr:"address"`
	Balancer    string  `expr:"balancer"`
	Domain      string  `expr:"domain"`
	Zone        string  `expr:"zone"`
	Contexts    int     `expr:"contexts"`
	Unreachable bool    `expr:"unreachable"`
}

// conditionContext is the result of context("WORKER", "/PATH"). It holds the effective status,
// which combines the worker's status with the operator's holds.
type conditionContext struct {
	Exists    bool   `expr:"exists"`
	Enabled   bool   `expr:"enabled"`
	Disabled  bool   `expr:"disabled"`
	Stopped   bool   `expr:"stopped"`
	Hold      string `expr:"hold"`
	Unhealthy bool   `expr:"unhealthy"`
}

// Condition is a compiled predicate on a state.
type Condition struct{ program *vm.Program }

// ParseCondition compiles a condition. Unknown names and type errors are reported here instead of
// during evaluation.
func ParseCondition(text string) (Condition, error) {
	program, err := expr.Compile(text, expr.Env(conditionEnv{}), expr.AsBool(), expr.DisableBuiltin("now"))
	if err != nil {
		return Condition{}, explainCondition(err)
	}
	return Condition{program}, nil
}

func (c Condition) evaluate(n *stateCounts) (bool, error) {
	out, err := expr.Run(c.program, n.buildEnv())
	if err != nil {
		return false, explainCondition(err)
	}
	return out.(bool), nil
}

// stateCounts holds the totals of a state. It is updated incrementally, which makes it cheap to
// evaluate a condition after every entry of a long history.
type stateCounts struct {
	state                    *fsm.State
	nodes                    map[fsm.JVMRoute]*fsm.Node // the nodes included in the totals
	workers, contexts, holds int
	usable                   map[string]int // number of workers that accept new sessions, for each path queried so far
	rollouts                 []*fsm.Rollout // those that usable reflects

	picture observation.Picture
	agreed  map[fsm.JVMRoute][]api.Event // what all replicas in the picture have observed about each worker
	ignored ignoredChecks
}

// observe sets what the replicas have observed.
func (c *stateCounts) observe(p observation.Picture) {
	agreed := map[fsm.JVMRoute][]api.Event{}
	for _, f := range p.Findings() {
		if r := fsm.JVMRoute(f.Route); f.IsUnanimous() {
			agreed[r] = append(agreed[r], f.Event)
		}
	}
	affected := maps.Clone(agreed)
	maps.Copy(affected, c.agreed)
	for r := range affected {
		c.addNode(c.nodes[r], -1)
	}
	c.picture = p
	c.agreed = agreed
	c.ignored = ignoredChecksIn(p)
	for r := range affected {
		c.addNode(c.nodes[r], +1)
	}
}

// isObserved reports whether any replica has observed a matching condition.
func (c *stateCounts) isObserved(matches func(*api.Event) bool) bool {
	for _, conditions := range c.picture {
		for _, e := range conditions {
			if matches(&e) {
				return true
			}
		}
	}
	return false
}

func newStateCounts(s *fsm.State) *stateCounts {
	c := &stateCounts{state: s, rollouts: slices.Clone(s.Rollouts()), nodes: map[fsm.JVMRoute]*fsm.Node{}, usable: map[string]int{}}
	for _, n := range s.LiveNodes() {
		c.updateWorker(n.Route, n)
	}
	return c
}

// applyEntry applies an entry and recounts the workers that it changed.
func (c *stateCounts) applyEntry(replay *fsm.Replay, e fsm.Entry) error {
	s, results, err := replay.Next(e)
	if err != nil {
		return err
	}
	if !slices.Equal(c.rollouts, s.Rollouts()) {
		c.rollouts = slices.Clone(s.Rollouts())
		clear(c.usable) // a rollout withholds workers without changing their records
	}
	c.state = s
	for i := range results {
		for _, r := range results[i].Nodes {
			c.updateWorker(r, localstate.Live(s, r))
		}
	}
	return nil
}

// updateWorker updates the totals for worker r, whose new record is n (nil if the worker was
// removed).
func (c *stateCounts) updateWorker(r fsm.JVMRoute, n *fsm.Node) {
	c.addNode(c.nodes[r], -1)
	c.addNode(n, +1)
	if c.nodes[r] = n; n == nil {
		delete(c.nodes, r)
	}
}

func (c *stateCounts) addNode(n *fsm.Node, by int) {
	if n == nil {
		return
	}
	c.workers += by
	c.holds += by * countIfHeld(n.Hold)
	for i := range n.VHosts {
		c.contexts += by * len(n.VHosts[i].Contexts)
		for k := range n.VHosts[i].Contexts {
			c.holds += by * countIfHeld(n.VHosts[i].Contexts[k].Hold)
		}
	}
	for path := range c.usable {
		c.usable[path] += by * c.countIfUsable(n, path)
	}
}

// countUsable implements the function usable of a condition.
func (c *stateCounts) countUsable(selector string) int {
	count, known := c.usable[selector]
	if !known {
		for _, n := range c.nodes {
			count += c.countIfUsable(n, selector)
		}
		c.usable[selector] = count
	}
	return count
}

func (c *stateCounts) countIfUsable(n *fsm.Node, selector string) int {
	id := appid.Parse(selector)
	k := n.Context(id.Host, id.Path)
	if k == nil {
		return 0
	}
	v := stateview.VHostOf(n, k)
	o := eligibility.InState(c.state, n, v, k)
	var isWithdrawn, isEnabledAgain bool
	for _, e := range c.agreed[n.Route] {
		switch {
		case e.Context != "" && e.Context != string(id.Path):
		case e.Op == observation.Lost:
			o |= eligibility.Unreachable
		case e.Op == observation.Override:
			isWithdrawn = isWithdrawn || slices.Contains([]string{fsm.OpDisable.String(), fsm.OpStop.String(), fsm.OpRemove.String()}, e.Code)
			isEnabledAgain = isEnabledAgain || (e.Context != "" && e.Code == fsm.OpEnable.String())
		case e.Alias == observation.FirstAlias(v.Aliases):
			o |= eligibility.OfHealth(strings.ToLower(e.Op), c.ignored.include(v.Aliases, id.Path))
		}
	}
	o |= eligibility.Disabled.If(isWithdrawn && !isEnabledAgain)
	if o.IsAvailable() {
		return 1
	}
	return 0
}

func (c *stateCounts) buildEnv() conditionEnv {
	return conditionEnv{
		Workers:  c.workers,
		Contexts: c.contexts,
		Holds:    c.holds,
		Worker:   c.worker,
		Context:  c.context,
		Unavailable: func(path string) bool {
			id, _ := appid.Resolve(c.state, appid.Parse(path), "")
			return c.isObserved(func(e *api.Event) bool { return e.Op == observation.Unavailable && IsAbout(e, id) })
		},
		Problem: func(code string) bool {
			return c.isObserved(func(e *api.Event) bool { return observation.ProblemOf(e) == code })
		},
		Usable: c.countUsable,
	}
}

func countIfHeld(h fsm.Hold) int {
	if h.Mode == fsm.HoldNone {
		return 0
	}
	return 1
}

func (c *stateCounts) worker(name string) conditionWorker {
	n := localstate.Live(c.state, fsm.JVMRoute(name))
	if n == nil {
		return conditionWorker{Load: math.NaN()}
	}
	w := conditionWorker{Exists: true, Load: float64(n.Load), Hold: n.Hold.Mode.String(), Address: n.Config.URL(),
		Balancer: n.Config.Balancer, Domain: n.Config.Domain, Unreachable: slices.ContainsFunc(c.agreed[n.Route], func(e api.Event) bool { return e.Op == observation.Lost })}
	w.Zone = zones.NewMap(c.state.Settings().Zones).OfWorker(n.Placement())
	for _, v := range n.VHosts {
		w.Contexts += len(v.Contexts)
	}
	return w
}

func (c *stateCounts) context(worker, path string) conditionContext {
	n, id := localstate.Live(c.state, fsm.JVMRoute(worker)), appid.Parse(path)
	if n == nil {
		return conditionContext{}
	}
	k := n.Context(id.Host, id.Path)
	if k == nil {
		return conditionContext{}
	}
	e := n.Effective(k)
	isUnhealthy := slices.ContainsFunc(appid.DeploymentsOf(n, id.Path), func(d appid.Deployment) bool {
		f := c.picture.Health(n.Route, d.Aliases, id.Path)
		return id.Selects(d.Aliases, id.Path) && f.IsUnanimous()
	})
	return conditionContext{Exists: true, Enabled: e == fsm.EffEnabled, Disabled: e == fsm.EffDisabled, Stopped: e == fsm.EffStopped,
		Hold: k.Hold.Mode.String(), Unhealthy: isUnhealthy}
}

// explainCondition condenses the three-line errors of package expr to one line. For an unknown name
// it suggests the closest known one.
func explainCondition(err error) error {
	var at *file.Error
	if !errors.As(err, &at) {
		return err
	}
	text := at.Message
	var wrong string
	var known []string
	if name, ok := strings.CutPrefix(text, "unknown name "); ok {
		wrong, known = name, tagsOf(reflect.TypeFor[conditionEnv]())
	}
	for of, t := range map[string]reflect.Type{"worker": reflect.TypeFor[conditionWorker](), "context": reflect.TypeFor[conditionContext]()} {
		if name, ok := strings.CutPrefix(text, "type "+t.String()+" has no field "); ok {
			text = "a " + of + " has no field " + name
			wrong, known = name, tagsOf(t)
		}
	}
	if wrong == "" {
		return fmt.Errorf("at character %d: %s", at.Column+1, strings.TrimSpace(text))
	}
	if near := config.Nearest(wrong, known); near != "" {
		return fmt.Errorf("%s; did you mean %s?", text, near)
	}
	return fmt.Errorf("%s; valid names are %s", text, strings.Join(known, ", "))
}

func tagsOf(t reflect.Type) (names []string) {
	for field := range t.Fields() {
		names = append(names, field.Tag.Get("expr"))
	}
	return names
}
