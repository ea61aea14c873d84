package fsm

// OpBar bans a removed replica from being added automatically. See BanReplica.
const OpBar Op = 16

// EventBar is the name of OpBar and of its events.
const EventBar = "BAR"

var barOp = operation{
	name:        EventBar,
	description: "removed from the cluster",
	since:       1,
	validate:    (*State).validateBar,
	apply:       applier.applyBar,
}

// BanReplica returns the command that bans the replica with the given ID. The name is for the history,
// because operators know replicas by name.
func BanReplica(id, name string) Command { return Command{Op: OpBar, ReplicaID: id, Reason: name} }

// BannedName returns the name of the replica that an OpBar bans, or "" if the leader did not know it.
func (c *Command) BannedName() string { return c.Reason }

func (*State) validateBar(c *Command) string {
	if c.ReplicaID == "" {
		return "No replica id"
	}
	return ""
}

// applyBar bans a removed replica, so that it is not added again automatically.
func (t applier) applyBar() {
	if !t.Barred(t.c.ReplicaID) {
		t.putBarred(t.c.ReplicaID)
		t.addEvent(Event{Detail: t.c.ReplicaID})
	}
}
