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
	lostDomains map[string]restriction // applies to the workers that join them
	transitions int                    // counts the starts, rollbacks and finishes of its rollouts
	defeats     int                    // counts the instances that have newly lost
	revivals    int                    // counts the releases of a version that has lost
	isUnknown   bool                   // an exception has ended its checks
}

func (a *application) String() string { return a.hostIn(a.balancer) + a.path }

// A canary is a rollout that has not been finished.
type canary struct {
	domain       string // "" for a list of workers
	workers      []string
	percent      int
	onFailure    mode
	isRolledBack bool
	seen         map[*instance]bool // those that were deployed during one of its commands
}

func (c *canary) isActive() bool { return c != nil && !c.isRolledBack }

func (c *canary) isNew(x *instance) bool {
	return x.worker.domain == c.domain || slices.Contains(c.workers, x.worker.name)
}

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
	loss       restriction // because its version has lost

}

func (x *instance) restriction() restriction {
	return x.own.and(x.loss).and(x.worker.own).and(x.worker.byZone).and(exactly(x.app.maintenance))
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
	case x.loss.least > inService:
		return "a version that has lost"
	case x.restriction().least > inService:
		return "a drained or held worker"
	case x.isWithheld():
		return "the new version at 0%"
	case c != nil && c.percent == 100 && !c.isNew(x) && x.app.hasNewVersion(c):
		return "the old version at 100%"
	case x.worker.isStandby && (c == nil || c.isNew(x)) && x.app.mustServe():
		return "a worker with weight 0%"
	}
	return ""
}
