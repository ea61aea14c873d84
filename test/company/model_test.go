package company

import "slices"

// A mode is a row of the table at the top of workers.md.
type mode int

const (
	inService mode = iota
	drained
	held
)

// command returns the command that sets the mode.
func (m mode) command() string { return [...]string{"release", "drain", "hold"}[m] }

// A restriction is the range of modes that the manual allows. It is one mode, unless an exception applies.
type restriction struct{ least, most mode }

func exactly(m mode) restriction { return restriction{m, m} }

// and returns the effect of two restrictions that both apply.
func (r restriction) and(other restriction) restriction {
	return restriction{max(r.least, other.least), max(r.most, other.most)}
}

// or returns the range that includes both restrictions.
func (r restriction) or(other restriction) restriction {
	return restriction{min(r.least, other.least), max(r.most, other.most)}
}

// An application is a site in one balancer.
type application struct {
	site
	balancer  string
	instances []*instance

	maintenance mode // on all workers
	canary      *canary
	versions
}

func (a *application) String() string { return a.hostIn(a.balancer) + a.path }

// versions follows "The live version" in rollouts.md.
type versions struct {
	live       *group // nil for all workers
	rolledBack []rolledBack
}

// A group is the target of a rollout.
type group struct {
	domain  string // "" for a list of workers
	workers []string
}

func (g *group) has(x *instance) bool {
	return x.worker.domain == g.domain || slices.Contains(g.workers, x.worker.name)
}

type rolledBack struct {
	group
	mode mode
}

// A canary is a rollout that has not been finished.
type canary struct {
	group
	percent      int
	onFailure    mode
	isRolledBack bool
}

func (c *canary) isActive() bool { return c != nil && !c.isRolledBack }

func (c *canary) isNew(x *instance) bool { return c.has(x) }

type worker struct {
	name, domain, zone string
	team               team
	instances          []*instance
	isRunning          bool
	orders
}

// orders are what operators have set for a whole worker.
type orders struct {
	own, byZone restriction
	isStandby   bool // its weight is 0%
}

// An instance is an application on one worker.
type instance struct {
	app        *application
	worker     *worker
	isDeployed bool
	own        restriction // set by an operator
	isOutdated bool        // it has not been deployed since its version was replaced or rolled back
}

// loss returns the mode that follows from the version of x.
func (x *instance) loss() mode { return x.app.lossOf(x) }

func (a *application) lossOf(x *instance) (m mode) {
	if a.canary.isActive() && a.canary.isNew(x) {
		return inService
	}
	if a.live != nil && !a.live.has(x) {
		m = drained
	}
	for _, r := range a.rolledBack {
		if r.has(x) {
			m = max(m, r.mode)
		}
	}
	return m
}

func (x *instance) restriction() restriction {
	return x.own.and(exactly(x.loss())).and(x.worker.own).and(x.worker.byZone).and(exactly(x.app.maintenance))
}

// isReplaced reports whether x is the old version of a rollout at 100%.
func (x *instance) isReplaced() bool {
	c := x.app.canary
	return c != nil && c.percent == 100 && !c.isNew(x)
}

// entranceTo returns the restriction of the most open neighbor of x that gets its session cookie, but no new
// sessions because of its version. Without such a neighbor, it is held. See "Workers with several applications".
func (x *instance) entranceTo() restriction {
	open := exactly(held)
	for _, y := range x.worker.instances {
		if x.sendsCookieTo(y) && (y.loss() > inService || y.isWithheld() || y.isReplaced()) {
			open = restriction{min(open.least, y.restriction().least), min(open.most, y.restriction().most)}
		}
	}
	return open
}

// sendsCookieTo reports whether browsers send the session cookie of x to another application of its worker.
func (x *instance) sendsCookieTo(y *instance) bool {
	return x.app.path == "/" && y != x && y.isDeployed && y.app.hostIn(y.app.balancer) == x.app.hostIn(x.app.balancer)
}

func (x *instance) isEntrance() bool    { return x.entranceTo().most < held }
func (x *instance) mayBeEntrance() bool { return x.entranceTo().least < held }

// followsNeighbor reports whether the version of another application can keep a new visitor from x.
func (x *instance) followsNeighbor() bool {
	return x.mayBeEntrance() || slices.ContainsFunc(x.worker.instances, func(y *instance) bool {
		return x.sendsCookieTo(y) && y.app.canary != nil && y.app.canary.percent == 50
	})
}

// hasSafePeer reports whether a new visitor of x can go to a worker of the same version that is no entrance.
func (x *instance) hasSafePeer() bool {
	c := x.app.canary
	return x.app.has(func(y *instance) bool {
		isSameVersion := c == nil || c.isNew(y) == c.isNew(x)
		return y.isAvailable() && isSameVersion && !y.mayBeEntrance()
	})
}

// isWithheld reports whether x is a new version at 0%, which never stands in.
func (x *instance) isWithheld() bool {
	c := x.app.canary
	return c != nil && c.percent == 0 && c.isNew(x)
}

// isAvailable reports whether x certainly accepts new sessions, unless a rollout prevents it.
func (x *instance) isAvailable() bool {
	return x.isDeployed && x.restriction().most == inService && !x.worker.isStandby
}

func (a *application) has(test func(*instance) bool) bool {
	return slices.ContainsFunc(a.instances, test)
}

func (a *application) hasNewVersion(c *canary) bool {
	return a.has(func(x *instance) bool { return x.isAvailable() && c.isNew(x) })
}

func (a *application) hasOldVersion(c *canary) bool {
	return a.has(func(x *instance) bool { return x.isAvailable() && !c.isNew(x) })
}

// mustServe reports whether a new visitor must get a response from a worker.
func (a *application) mustServe() bool {
	return a.has(func(x *instance) bool { return x.isAvailable() && !x.isWithheld() })
}

// mustGetShare reports whether round-robin must reach x. Between 0% and 100%, the version is drawn at random.
func (x *instance) mustGetShare() bool {
	c := x.app.canary
	if x.followsNeighbor() {
		return false
	}
	if c == nil || c.percent == 0 {
		return x.isAvailable() && !x.isWithheld()
	}
	return x.isAvailable() && c.percent == 100 && c.isNew(x)
}

// whyClosed returns why x must get no new visitor, or "". See "Order of selection" in routing.md.
func (x *instance) whyClosed() string {
	c := x.app.canary
	switch {
	case !x.isDeployed:
		return "a worker without the application"
	case x.loss() > inService:
		return "a version that is not live"
	case x.restriction().least > inService:
		return "a drained or held worker"
	case x.isWithheld():
		return "the new version at 0%"
	case x.isReplaced() && x.app.hasNewVersion(c):
		return "the old version at 100%"
	case x.worker.isStandby && (c == nil || c.isNew(x)) && x.app.mustServe() && !x.app.has((*instance).followsNeighbor):
		return "a worker with weight 0%"
	}
	return ""
}
