package fsm

// A drain or hold of an application on all workers records whether a deploy token has set it. The team's
// other tokens can then end it, even after that token has been revoked.

// teamHoldSchema is the schema version from which a hold can have ownerTeam.
const teamHoldSchema = 10

// MarkForTeam records in c that a deploy token has sent it, if c is a drain or hold on all workers and the
// schema version of s can store that.
func (s *State) MarkForTeam(c *Command) {
	isHold := c.Op == OpDrain || c.Op == OpHold
	c.marks.isByTeam = isHold && s.targetsAllWorkers(c) && s.Schema() >= teamHoldSchema
}

// IsByTeam reports whether the command that set h was marked by State.MarkForTeam.
func (h Hold) IsByTeam() bool { return h.owner == ownerTeam }
