package company

import (
	"encoding/json"
	"slices"
	"strings"
)

// The operations in this file follow deploying.md.

// startRollout starts a rollout to the worker of x, or to its domain.
func (w *world) startRollout(x *instance, o options) {
	a := x.app
	if a.canary.isActive() || !a.isDeployed() {
		return
	}
	c := &canary{onFailure: o.mode(), seen: map[*instance]bool{}}
	words := []string{"rollout start", w.selectorOf(a), "--manual --no-wait --steps 50,100"}
	if o.byName {
		c.workers = []string{x.worker.name}
		words = append(words, "--to-workers", x.worker.name)
	} else {
		c.domain = x.worker.domain
		words = append(words, "--to", c.domain)
	}
	words = appendIf(words, w.twinOf(a) != nil, "--balancer "+a.balancer)
	words = appendIf(words, o.reuses, "--reuse-workers")
	words = appendIf(words, o.holds, "--on-failure hold")
	output, err := w.quorate(words...)
	hasOldVersion := a.has(func(x *instance) bool { return x.isAvailable() && !x.isWithheld() && !c.isNew(x) })
	if hasOldVersion {
		w.expectSuccess(err)
	}
	if err != nil {
		return
	}
	if !hasOldVersion && strings.Contains(output, " at 50%") { // a rollout that repairs an outage skips 0%
		c.percent = 50
	}
	if a.canary != nil {
		w.withdrawLosers(a)
	}
	a.canary = c
	a.transitions++
	a.noteDeployed()
	delete(a.lostDomains, c.domain)
	for _, x := range a.instances {
		switch {
		case !c.isNew(x):
		case !x.isDeployed:
			w.allow(absentDuringRollout, &x.loss, exactly(inService))
		case o.reuses:
			x.loss = exactly(inService)
		default:
			w.allowHiddenLoss(x)
		}
	}
}

func appendIf(words []string, condition bool, word string) []string {
	if condition {
		return append(words, word)
	}
	return words
}

func (a *application) isDeployed() bool { return a.has(func(x *instance) bool { return x.isDeployed }) }

func (a *application) noteDeployed() {
	for _, x := range a.instances {
		a.canary.seen[x] = a.canary.seen[x] || x.isDeployed
	}
}

// changeRollout runs an action, and reports whether it has succeeded. It names the balancer only if it must.
func (w *world) changeRollout(a *application, action string, mustSucceed bool) bool {
	twin := w.twinOf(a)
	isAmbiguous := twin != nil && (twin.canary != nil || twin.isUnknown)
	_, err := w.quorate(appendIf([]string{"rollout", action, w.selectorOf(a)}, isAmbiguous, "--balancer "+a.balancer)...)
	if mustSucceed {
		w.expectSuccess(err)
	}
	if err == nil {
		a.noteDeployed()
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
	if ok {
		c.isRolledBack, c.percent = true, 0
		w.withdrawLosers(a)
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
	if c.isRolledBack || a.isDeployed() { // without workers, neither version loses
		w.withdrawLosers(a)
	}
	if !c.isRolledBack && c.domain == "" {
		w.reopenDomainsOfWinners(a)
	}
	a.canary = nil
}

// reopenDomainsOfWinners ends the earlier loss of a domain in which a listed worker has won.
func (w *world) reopenDomainsOfWinners(a *application) {
	for _, x := range a.instances {
		if a.canary.isNew(x) && a.lostDomains[x.worker.domain].most > inService {
			w.reopenDomain(x)
		}
	}
}

// withdrawLosers follows "The next release".
func (w *world) withdrawLosers(a *application) {
	a.transitions++
	c, loss := a.canary, exactly(drained)
	if c.isRolledBack {
		loss = exactly(c.onFailure)
	} else if c.domain != "" {
		w.allowReleaseOfAbsentLosers(a)
	}
	for _, x := range a.instances {
		if c.isNew(x) != c.isRolledBack {
			continue
		}
		domain, result := x.worker.domain, loss
		isDomainSeen := c.domain != "" && a.has(func(y *instance) bool { return c.seen[y] && y.worker.domain == domain })
		if !c.isRolledBack && !c.seen[x] && !isDomainSeen {
			w.allow(absentDuringRollout, &result, exactly(inService))
		}
		hadLost := x.loss.most > inService
		x.loss = w.addLoss(x.loss, result)
		if c.domain != "" {
			a.lostDomains[domain] = w.addLoss(a.lostDomains[domain], result)
		} else {
			w.allowHiddenLoss(x)
		}
		if !hadLost && x.loss.least > inService {
			a.defeats++
		}
	}
}

// addLoss returns the restriction of a version that may have lost before.
func (w *world) addLoss(earlier, loss restriction) restriction {
	both := earlier.and(loss)
	if earlier.most > inService && earlier != loss {
		w.allow(repeatedLoss, &both, exactly(drained))
	}
	return both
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
