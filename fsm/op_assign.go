package fsm

import (
	"cmp"
	"slices"
)

// AssignCommand returns the command that records a new holder of f. Unless an operator issues it,
// the command is rejected if another holder has been recorded since f was read.
func (f FloatingIP) AssignCommand(holder string) Command {
	return Command{Op: OpAssign, Alias: f.Address, ReplicaID: holder, Load: f.Generation}
}

// applyAssign records the holder of a floating IP address.
func (t applier) applyAssign() {
	old, holder := t.floatingIP(t.c.Alias), t.c.ReplicaID
	switch {
	case !slices.Contains(t.Settings().FloatingIPs, old.Address):
		t.reject("The address is not in shared.floating_ips")
	case old.Holder == holder:
	case old.Generation != t.c.Load && t.c.Origin != FromOperator:
		t.reject("The address has been assigned in the meantime")
	default:
		list := slices.DeleteFunc(slices.Clone(t.floatingHolders()), func(f FloatingIP) bool { return f.Address == old.Address })
		t.putFloatingHolders(append(list, FloatingIP{old.Address, holder, old.Generation + 1, t.Time()}))
		t.addEvent(Event{Detail: old.Address + " " + cmp.Or(old.Holder, "(none)") + " -> " + holder})
	}
}
