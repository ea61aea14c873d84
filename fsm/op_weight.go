package fsm

import (
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// OpWeight overrides the weight of a worker. See SetWeight.
const OpWeight Op = 18

// EventWeight is the name of OpWeight and of its events.
const EventWeight = "WEIGHT"

var weightOp = operation{
	name:                 EventWeight,
	description:          "weight set",
	since:                4,
	tooNew:               "weight overrides are new: " + upgradeAdvice,
	validate:             (*State).validateWeight,
	apply:                applier.applyWeight,
	validatedBeforeSince: true,
}

// Weights, in percent of a worker's normal share of new sessions.
const (
	DefaultWeight = 100
	MaxWeight     = 1000
)

// A Weight is an operator's override of a worker's weight. The zero value means that there is no
// override.
type Weight struct {
	Percent int // 0 to MaxWeight, but never DefaultWeight
	By      string
	Reason  string
	Since   int64 // leader time, Unix ms
}

// WeightOf returns the weight of a worker in percent.
func (s *State) WeightOf(r JVMRoute) int {
	if i := s.Intent(r); i != nil && i.Weight != (Weight{}) {
		return i.Weight.Percent
	}
	return DefaultWeight
}

// SetWeight returns the command that overrides the weight of a worker. DefaultWeight removes the
// override. The caller adds By and Reason.
func SetWeight(route JVMRoute, percent int) Command {
	return Command{Op: OpWeight, Route: route, Load: percent}
}

// WeightPercent returns the weight that an OpWeight sets.
func (c *Command) WeightPercent() int { return c.Load }

func (s *State) validateWeight(c *Command) string {
	if why := s.validateRoute(c); why != "" {
		return why
	}
	if c.WeightPercent() < 0 || c.WeightPercent() > MaxWeight {
		return "The weight is out of range"
	}
	return c.unsupportedField(s.Schema())
}

// applyWeight applies OpWeight. DefaultWeight removes the override, even if the worker is not
// registered.
func (t applier) applyWeight() {
	var want Weight
	if t.c.WeightPercent() != DefaultWeight {
		want = Weight{Percent: t.c.WeightPercent(), By: t.c.By, Reason: t.c.Reason, Since: t.timestamp()}
	}
	n := t.liveNode()
	i := t.cloneIntent()
	removesOverride := want == Weight{} && t.Intent(t.c.Route) != nil
	if n == nil && !t.isRestoring() && !removesOverride {
		t.rejectUnknownNode()
		return
	}
	if i.Weight.equal(want) {
		return
	}
	i.Weight = want
	t.storeIntent(i, nil)
	t.addIntentEvent(strings.TrimSpace(strconv.Itoa(t.c.WeightPercent()) + "% " + quoteReason(t.c.Reason)))
	t.r.nodeChanged(t.c.Route)
}

// equal reports whether two overrides are equal apart from their timestamps.
func (a Weight) equal(b Weight) bool {
	a.Since, b.Since = min(a.Since, 1), min(b.Since, 1)
	return a == b
}

func (a *Weight) write(w *canonical.Writer) {
	w.Array(4)
	w.Int(int64(a.Percent))
	w.Str(a.By)
	w.Str(a.Reason)
	w.Int(a.Since)
}

func (a *Weight) read(r *canonical.Reader) {
	r.Array(4)
	a.Percent = int(r.BoundedInt(MaxWeight))
	a.By = r.Str()
	a.Reason = r.Str()
	a.Since = r.Int()
}
