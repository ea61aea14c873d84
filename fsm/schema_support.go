package fsm

import (
	"slices"
	"strings"
)

// unsupportedField describes the first field of e that the entry's schema version cannot represent.
// It returns "" if there is none.
func (e *Entry) unsupportedField() string {
	for i := range e.Commands {
		if why := e.Commands[i].unsupportedField(e.Schema); why != "" {
			return why
		}
	}
	return ""
}

// unsupportedField describes the first field of c that the given schema version cannot represent.
// It returns "" if there is none.
func (c *Command) unsupportedField(version uint16) string {
	switch {
	case (c.Op == OpForget || c.Op == OpOutage) && version < 4:
		return "outages are not recorded until every replica has been upgraded to this version of quorate"
	case c.Page != "" && version < 3:
		return "the page of an application is new: upgrade all replicas first"
	case c.Op == OpAssign && version < 4:
		return needsUpgrade("floating_ips")
	case c.Op == OpACME && version < 4:
		return needsUpgrade("acme")
	case c.Op == OpWeight && version < 4:
		return "weight overrides are new: upgrade all replicas first"
	case c.Op == OpRollout && version < 5:
		return "rollouts are new: upgrade all replicas first"
	case c.Op == OpToken && version < 5:
		return "replicated tokens are new: upgrade all replicas first"
	case (c.Op == OpRememberHosts || c.Op == OpForgetHosts) && version < 6:
		return "replicated host names are new: upgrade all replicas first"
	case c.Settings != nil:
		return c.Settings.unsupportedField(version)
	case c.Config != nil && c.Config.KeepsBalancer && version < 5:
		return "KeepBalancer is new: upgrade all replicas first"
	case c.Config != nil && c.Config.Fixed && version < 3:
		return "A fixed worker needs this version of quorate on all replicas"
	}
	return ""
}

// NotYet returns the reason why c must wait until all replicas are upgraded, or "" if c can be
// proposed now. A command must wait if an older binary could not decode it or would interpret it
// differently.
func (s *State) NotYet(c *Command) string {
	const finalize = "once all replicas are upgraded, run `quorate upgrade finalize`"
	if (c.Op == OpDrain || c.Op == OpHold) && c.Load > 0 && s.Schema() < 5 {
		return "keeping a number of workers is new: " + finalize
	}
	if s.Schema() < SchemaVersion {
		if why := c.unsupportedField(max(s.Schema(), AutomaticSchema)); why != "" {
			return strings.TrimSuffix(why, "upgrade all replicas first") + finalize
		}
	}
	if why := c.unsupportedField(s.Schema()); why != "" || s.Schema() >= 3 || c.Settings == nil {
		return why
	}
	for i, r := range c.Settings.Rules {
		switch {
		case strings.HasSuffix(r.PathPrefix, "*"):
			return ruleNeedsUpgrade(i, "path_prefix with *")
		case slices.Contains(r.Hosts, "*"):
			return ruleNeedsUpgrade(i, "hosts with *")
		}
	}
	return ""
}
