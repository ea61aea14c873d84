package fsm

import (
	"strconv"
	"strings"
)

// form applies the first command of a cluster: it gives the cluster its id, and its settings.
func (t step) form() {
	c := *t.cluster.value
	if c.ID == t.c.ClusterID {
		return
	}
	switch {
	case t.c.Origin == FromOperator: // recover: one replica that is left begins a cluster of its own
	case c.ID != "":
		t.refuse("This is cluster " + c.ID + " already")
		return
	case t.nodes.size > 0:
		t.refuse("There are workers already")
		return
	}
	c.ID = t.c.ClusterID
	t.putCluster(c)
	t.event(Event{Detail: "cluster " + c.ID})
	if t.c.Settings != nil {
		t.adopt(t.c.Settings)
	}
}

// change applies new settings.
func (t step) change() {
	if d := t.Settings().Differences(t.c.Settings); len(d) > 0 {
		detail := strings.Join(d, ", ")
		if t.Schema() >= 3 {
			detail += changedRules(t.Settings().Rules, t.c.Settings.Rules)
		}
		t.adopt(t.c.Settings)
		t.event(Event{Detail: detail})
	}
}

// adopt makes s the settings of the cluster. Shorter times and lower limits delete what is kept of
// workers that are gone, the oldest first. Workers and contexts that are there stay.
func (t step) adopt(s *Settings) {
	if len(t.Settings().Differences(s)) == 0 {
		return
	}
	t.putSettings(s.clone())
	t.r.Changed, t.r.Settings = true, true
	t.age(t.r) // a shorter delay may have passed already
	t.limitMemories(t.r)
	t.limitRemoved(t.r)
	t.limitIntents()
}

// schema raises the version in which entries are written. It never goes down.
func (t step) schema() {
	c := *t.cluster.value
	if t.c.Version <= c.Schema {
		return
	}
	was := c.Schema
	c.Schema = t.c.Version
	t.putCluster(c)
	for _, n := range t.Nodes() {
		t.putNode(n) // version 2 writes lingering contexts differently
	}
	if t.c.Settings != nil {
		t.adopt(t.c.Settings)
	}
	t.event(Event{Detail: "version " + strconv.Itoa(int(was)) + " -> " + strconv.Itoa(int(c.Schema))})
}

// bar notes a removed replica, so that it is not added again by itself.
func (t step) bar() {
	if !t.Barred(t.c.ReplicaID) {
		t.putBarred(t.c.ReplicaID)
		t.event(Event{Detail: t.c.ReplicaID})
	}
}
