package fsm

import (
	"cmp"
	"slices"
)

// OpAssign records the holder of a floating IP address. See FloatingIP.AssignCommand.
const OpAssign Op = 17

// EventAssign is the name of OpAssign and of its events.
const EventAssign = "ASSIGN"

var assignOp = operation{
	name:        EventAssign,
	description: "floating IP moved",
	since:       4,
	tooNew:      needsUpgrade("floating_ips"),
	validate:    (*State).validateAssign,
	apply:       applier.applyAssign,
	rename:      renameHolder,
}

// AssignCommand returns the command that records a new holder of f. Unless an operator issues it,
// the command is rejected if another holder has been recorded since f was read.
func (f FloatingIP) AssignCommand(holder string) Command {
	return Command{Op: OpAssign, Alias: f.Address, ReplicaID: holder, Load: f.Generation}
}

// Assignment returns the arguments of AssignCommand: the address, the generation that the sender has
// read, and the name of the new holder.
func (c *Command) Assignment() (address string, generation int, holder string) {
	return c.Alias, c.Load, c.ReplicaID
}

func renameHolder(n Names, c *Command) { c.ReplicaID = n("lb", c.ReplicaID) }

func (*State) validateAssign(c *Command) string {
	_, _, holder := c.Assignment()
	if holder == "" {
		return "No replica id"
	}
	return ""
}

// applyAssign records the holder of a floating IP address.
func (t applier) applyAssign() {
	address, generation, holder := t.c.Assignment()
	old := t.floatingIP(address)
	switch {
	case !slices.Contains(t.Settings().FloatingIPs, old.Address):
		t.reject("The address is not in shared.floating_ips")
	case old.Holder == holder:
	case old.Generation != generation && t.c.Origin != FromOperator:
		t.reject("The address has been assigned in the meantime")
	default:
		list := slices.DeleteFunc(slices.Clone(t.floatingHolders()), func(f FloatingIP) bool { return f.Address == old.Address })
		t.putFloatingHolders(append(list, FloatingIP{old.Address, holder, old.Generation + 1, t.Time()}))
		t.addEvent(Event{Detail: old.Address + " " + cmp.Or(old.Holder, "(none)") + " -> " + holder})
	}
}
