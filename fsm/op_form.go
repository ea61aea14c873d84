package fsm

// applyForm applies the first command of a cluster, which sets the cluster ID and the settings.
func (t applier) applyForm() {
	c := *t.cluster.value
	if c.ID == t.c.ClusterID {
		return
	}
	switch {
	case t.c.Origin == FromOperator: // quorate recover: a surviving replica forms a new cluster
	case c.ID != "":
		t.reject("This is cluster " + c.ID + " already")
		return
	case t.nodes.size > 0:
		t.reject("There are workers already")
		return
	}
	c.ID = t.c.ClusterID
	t.putCluster(c)
	t.addEvent(Event{Detail: "cluster " + c.ID})
	if t.c.Settings != nil {
		t.adoptSettings(t.c.Settings)
	}
}
