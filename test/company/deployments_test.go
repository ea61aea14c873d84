package company

import (
	"encoding/json"
	"slices"
	"strings"
)

// The operations in this file follow deploying.md and rollouts.md.

// groupOf returns the worker of x or its domain, and the flags that name it.
func (w *world) groupOf(x *instance, o options) (group, []string) {
	g, words := group{domain: x.worker.domain}, []string{"--to", x.worker.domain}
	if o.byName {
		g, words = group{workers: []string{x.worker.name}}, []string{"--to-workers", x.worker.name}
	}
	return g, appendIf(words, w.twinOf(x.app) != nil, "--balancer "+x.app.balancer)
}

// startRollout starts a rollout to the worker of x, or to its domain. The rollouts of the previous schema
// version have a test of their own, in upgrade_test.go.
func (w *world) startRollout(x *instance, o options) {
	a := x.app
	if a.canary.isActive() || !a.isDeployed() {
		return
	}
	w.finalize(x, o)
	target, flags := w.groupOf(x, o)
	c := &canary{group: target, onFailure: o.mode()}
	words := append([]string{"rollout start", w.selectorOf(a), "--manual --no-wait --steps 50,100"}, flags...)
	words = appendIf(words, o.reuses, "--reuse-workers")
	words = appendIf(words, o.holds, "--on-failure hold")
	output, err := w.quorate(words...)
	hasOldVersion := a.has(func(x *instance) bool { return x.isAvailable() && !c.isNew(x) })
	switch revives := !o.reuses && a.has(func(x *instance) bool { return x.isDeployed && x.isOutdated && c.isNew(x) }); {
	case revives && err == nil:
		w.fail("a rollout revives an earlier version", "%s", output)
	case revives:
		w.counts[checkedRevival]++
	case hasOldVersion && !a.mayHaveOnlyDrainedTargets(c):
		w.expectSuccess(err)
	}
	if err != nil {
		return
	}
	if !hasOldVersion && strings.Contains(output, " at 50%") { // a rollout that repairs an outage skips 0%
		c.percent = 50
	}
	a.canary = c
}

// mayHaveOnlyDrainedTargets reports whether c can be refused because its workers are idle and still drained.
func (a *application) mayHaveOnlyDrainedTargets(c *canary) bool {
	mayBeDrained := func(x *instance) bool { return x.own.and(x.worker.own).and(x.worker.byZone).most > inService }
	hasIdleOne := a.has(func(x *instance) bool { return c.isNew(x) && x.loss() > inService && mayBeDrained(x) })
	return hasIdleOne && !a.has(func(x *instance) bool { return c.isNew(x) && x.isDeployed && !mayBeDrained(x) })
}

// setLive names the live version without a rollout.
func (w *world) setLive(x *instance, o options) {
	a := x.app
	if a.canary != nil || !x.isDeployed {
		return
	}
	w.finalize(x, o)
	target, flags := w.groupOf(x, o)
	live := &target
	if o.reuses {
		live, flags = nil, append([]string{"--all"}, flags[2:]...)
	}
	_, err := w.quorate(append([]string{"rollout set-live", w.selectorOf(a), "--force"}, flags...)...)
	w.expectSuccess(err)
	a.replaceLiveVersion(live)
}

func (a *application) replaceLiveVersion(live *group) {
	for _, x := range a.instances {
		isReplaced := live != nil && !live.has(x)
		x.isOutdated = isReplaced && x.isDeployed && (x.loss() == inService || x.isOutdated)
	}
	a.versions = versions{live: live}
}

func appendIf(words []string, condition bool, word string) []string {
	if condition {
		return append(words, word)
	}
	return words
}

func (a *application) isDeployed() bool { return a.has(func(x *instance) bool { return x.isDeployed }) }

// changeRollout runs an action, and reports whether it has succeeded.
func (w *world) changeRollout(a *application, action string, mustSucceed bool) bool {
	_, err := w.quorate(appendIf([]string{"rollout", action, w.selectorOf(a)}, w.twinOf(a) != nil, "--balancer "+a.balancer)...)
	if mustSucceed {
		w.expectSuccess(err)
	}
	return err == nil
}

func (w *world) promote(x *instance, _ options) {
	a, c := x.app, x.app.canary
	if !c.isActive() || c.percent == 100 {
		return
	}
	ok := w.changeRollout(a, "promote", a.hasNewVersion(c))
	if ok {
		c.percent += 50
	}
}

func (w *world) rollBack(x *instance, _ options) {
	a, c := x.app, x.app.canary
	if !c.isActive() {
		return
	}
	ok := w.changeRollout(a, "rollback", a.hasOldVersion(c))
	if !ok {
		return
	}
	c.isRolledBack, c.percent = true, 0
	isSameTarget := func(r rolledBack) bool { return r.domain == c.domain && slices.Equal(r.workers, c.workers) }
	a.rolledBack = append(slices.DeleteFunc(slices.Clone(a.rolledBack), isSameTarget), rolledBack{c.group, c.onFailure})
	for _, x := range a.instances {
		x.isOutdated = x.isDeployed && (x.isOutdated || c.isNew(x))
	}
}

func (w *world) finish(x *instance, _ options) {
	a, c := x.app, x.app.canary
	if c == nil || (c.isActive() && c.percent < 100) {
		return
	}
	ok := w.changeRollout(a, "finish", c.isRolledBack || a.hasNewVersion(c))
	if !ok {
		return
	}
	hasWorkers := a.has(func(x *instance) bool { return x.isDeployed && x.loss() == inService })
	if !c.isRolledBack && hasWorkers { // otherwise, nothing changes
		a.replaceLiveVersion(&c.group)
	}
	a.canary = nil
}

// planRoll checks which workers a rolling deployment would update. Package deploymatrix tests the updates.
func (w *world) planRoll(x *instance, o options) {
	a, twin := x.app, w.twinOf(x.app)
	if !a.isDeployed() {
		return
	}
	words := appendIf([]string{"workers roll --dry-run -o json --context", w.selectorOf(a)}, twin != nil && !o.byName, "--balancer "+a.balancer)
	output, err := w.quorate(append(words, "-- SCRIPT")...)
	if err != nil {
		if w.isDeclared && strings.Contains(err.Error(), "--balancer") {
			w.expectSuccess(err)
		}
		return
	}
	var plan struct{ Workers []string }
	w.cluster.must(json.Unmarshal([]byte(output[strings.Index(output, "{"):]), &plan))
	var want []string
	for _, x := range a.instances {
		want = appendIf(want, x.isDeployed, x.worker.name)
	}
	slices.Sort(want)
	slices.Sort(plan.Workers)
	w.counts[checkedRoll]++
	if !slices.Equal(plan.Workers, want) {
		w.fail("a roll selects the wrong workers", "got %v, want %v", plan.Workers, want)
	}
}
