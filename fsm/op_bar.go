package fsm

// OpBar bans a removed replica from being added automatically. It uses ReplicaID.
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
