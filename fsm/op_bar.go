package fsm

// applyBar bans a removed replica, so that it is not added again automatically.
func (t applier) applyBar() {
	if !t.Barred(t.c.ReplicaID) {
		t.putBarred(t.c.ReplicaID)
		t.addEvent(Event{Detail: t.c.ReplicaID})
	}
}
