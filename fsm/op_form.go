package fsm

// OpForm is the first command of a cluster. It uses ClusterID and optionally Settings. Version is the
// newest schema version of the binary that forms the cluster, and Apply ignores it.
const OpForm Op = 11

// EventForm is the name of OpForm and of its events.
const EventForm = "FORM"

var formOp = operation{
	name:        EventForm,
	description: "cluster formed",
	since:       1,
	validate:    (*State).validateForm,
	apply:       applier.applyForm,
}

func (s *State) validateForm(c *Command) string {
	if c.ClusterID == "" {
		return "No cluster id"
	}
	return s.validateOptionalSettings(c)
}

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
	case t.nodes.Size > 0:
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
