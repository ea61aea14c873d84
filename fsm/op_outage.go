package fsm

import "slices"

// The operations that end and recreate an Outage.
const (
	OpForget Op = 19 // an operator ends an outage: Context, optionally Alias, By and Reason
	OpOutage Op = 20 // a restore recreates an outage: see Outage.restoreCommand
)

// The names of these operations and of their events.
const (
	EventForgetApp = "FORGET-APP"
	EventOutage    = "OUTAGE"
)

const outagesTooNew = "outages are not recorded until every replica has been upgraded to this version of quorate"

var forgetOp = operation{
	name:               EventForgetApp,
	description:        "outage forgotten",
	since:              4,
	tooNew:             outagesTooNew,
	validate:           (*State).validateOutagePath,
	apply:              applier.applyForget,
	tooNewPrecedesPage: true,
}

var outageOp = operation{
	name:               EventOutage,
	description:        "outage started",
	since:              4,
	tooNew:             outagesTooNew,
	validate:           (*State).validateOutage,
	apply:              applier.applyOutage,
	hasFixedReason:     true,
	tooNewPrecedesPage: true,
}

// restoreCommand returns the command that recreates o.
func (o *Outage) restoreCommand() Command {
	return Command{
		Op: OpOutage, Route: o.Worker, Context: o.Path, Aliases: o.Aliases,
		Config: &NodeConfig{Balancer: o.Balancer}, Load: int(o.Status), Reason: o.Cause,
	}
}

// outage returns the outage that a valid OpOutage recreates, without its time.
func (c *Command) outage() *Outage {
	return &Outage{
		Worker: c.Route, Path: c.Context, Aliases: slices.Clone(c.Aliases),
		Balancer: c.Config.Balancer, Status: Status(c.Load), Cause: c.Reason,
	}
}

func (s *State) validateOutagePath(c *Command) string {
	if c.Context == "" || len(c.Context) > MaxContext || !s.isListable(string(c.Context)) {
		return "Context field has bad value"
	}
	return ""
}

func (s *State) validateOutage(c *Command) string {
	if why := s.validateOutagePath(c); why != "" {
		return why
	}
	hasStatus := c.Load >= int(Enabled) && c.Load <= int(Stopped)
	if c.Config == nil || len(c.Aliases) == 0 || !hasStatus {
		return "The outage is incomplete"
	}
	return ""
}

// applyForget applies OpForget.
func (t applier) applyForget() {
	list := slices.DeleteFunc(slices.Clone(t.OutagesAt(t.c.Context)), func(o *Outage) bool { return !o.HasAlias(t.c.Alias) })
	t.endOutages(list, EventForgetApp, "", quoteReason(t.c.Reason))
	t.retireDepartures(t.c.Context, list)
}

// applyOutage applies OpOutage.
func (t applier) applyOutage() {
	o := t.c.outage()
	o.Since = t.timestamp()
	t.startOutages([]*Outage{o})
}
