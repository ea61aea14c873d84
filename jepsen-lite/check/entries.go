package check

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/raftnode/archive"
)

// Entry is a Raft log entry, reduced to what the checkers need.
type Entry struct {
	Index    uint64
	Term     uint64
	Time     int64 // the leader's clock, in Unix milliseconds
	Commands []Command
	Skipped  uint64 // index of an earlier entry that a replica skipped before applying this one, or 0

	Rollouts []*fsm.Rollout // the rollouts after the entry
}

// Command is one command of an Entry.
type Command struct {
	messageKey            // the worker, and the message text in the format of history.MessageText
	Origin     fsm.Origin // the kind of sender
	Op         fsm.Op
	ID         fsm.CommandID
	Changed    bool   // the command changed the state
	Cluster    string // ID of the cluster that the command formed, if any
}

// messageKey identifies a message by its sender and content, so all attempts to send it have the
// same key.
type messageKey struct{ Who, What string }

func (t messageKey) String() string { return t.Who + " " + t.What }

// Change is the effect of a log entry on one worker.
type Change struct {
	Entry    uint64
	Worker   string
	By       string // the entry's commands for this worker, as text
	Shown    string // the registration as INFO shows it
	Balancer string // the worker's balancer; empty if the worker is not registered
	Serves   string // the registration as used for routing, including operator commands and the load factor
}

// interner stores one copy of each string to save memory. A long run repeats the same thousand
// strings millions of times.
type interner map[string]string

func (v interner) intern(s string) string {
	if kept, ok := v[s]; ok {
		return kept
	}
	s = strings.Clone(s)
	v[s] = s
	return s
}

func (v interner) newEntry(rec *archive.Record) Entry {
	e := Entry{Index: rec.Index, Term: rec.Term, Time: rec.Entry.Time, Commands: make([]Command, len(rec.Entry.Commands))}
	for i := range rec.Entry.Commands {
		c := &rec.Entry.Commands[i]
		var contexts []string
		for _, p := range c.Contexts {
			contexts = append(contexts, string(p))
		}
		if c.Context != "" { // an operator command has at most one context
			contexts = append(contexts, string(c.Context))
		}
		e.Commands[i] = Command{
			messageKey: messageKey{v.intern(string(c.Route)), v.intern(history.MessageText(c.Op.String(), c.Whole, contexts, c.Load))},
			Origin:     c.Origin, Op: c.Op, ID: c.ID, Changed: hasChanged(rec.Results, i), Cluster: c.ClusterID,
		}
	}
	return e
}

// hasChanged reports whether the ith command of an entry has changed the state. The first result also
// has the records that expired with the entry, which say nothing about its command.
func hasChanged(results []fsm.Result, i int) bool {
	isOwn := func(e fsm.Event) bool { return e.Op != fsm.EventPurge && e.Op != fsm.EventClock }
	return results[i].Changed && (i > 0 || slices.ContainsFunc(results[i].Events, isOwn))
}

// replay applies the merged entries of all archives, and returns the log and the changes to
// workers. After a gap in the entries, it calls stateAt to get the state from which to continue.
func replay(records iter.Seq2[archive.Record, error], stateAt func(uint64) (*fsm.State, archive.Record, error), words interner) (log []Entry, changes []Change, err error) {
	state, last := fsm.New(), uint64(0)
	for rec, err := range records {
		if err != nil {
			continue // loadCopy reports the damage for the affected archive
		}
		entry := words.newEntry(&rec)
		if rec.Previous < last {
			entry.Skipped = last
		}
		log = append(log, entry)
		var routes []fsm.JVMRoute
		if rec.Previous <= last {
			var results []fsm.Result
			if state, results, err = fsm.Apply(state, rec.Entry); err != nil {
				return nil, nil, err
			}
			for _, r := range results {
				routes = append(routes, r.Nodes...)
			}
		} else {
			// No archive has the preceding entries, so load the state instead of computing it.
			if state, _, err = stateAt(rec.Index); err != nil {
				return nil, nil, err
			}
			for _, n := range state.Nodes() {
				routes = append(routes, n.Route)
			}
		}
		last, log[len(log)-1].Rollouts = rec.Index, state.Rollouts()
		slices.Sort(routes)
		for _, route := range slices.Compact(routes) {
			n := state.Node(route)
			c := Change{Entry: rec.Index, Worker: words.intern(string(route)), By: words.intern(describeCommands(&entry, string(route))), Shown: words.intern(infoView(n)), Serves: words.intern(routingView(n))}
			if n != nil && n.Removed == 0 {
				c.Balancer = words.intern(n.Config.Balancer)
			}
			changes = append(changes, c)
		}
	}
	return log, changes, nil
}

// describeCommands formats the commands in e that changed a worker.
func describeCommands(e *Entry, worker string) string {
	var list []string
	for _, c := range e.Commands {
		if c.Who == worker && c.Changed {
			list = append(list, strings.TrimSpace(c.What))
		}
	}
	if list == nil {
		return "another command"
	}
	return strings.Join(list, ", ")
}

// infoView formats a worker's registration as INFO shows it.
func infoView(n *fsm.Node) string {
	return registrationOf(n, func(c *fsm.Context) fmt.Stringer { return c.Status }).String()
}

// routingView formats a worker's registration as replicas use it for routing. A worker that accepts
// no requests has no contexts. If the log has no load factor for the worker yet, its contexts get
// the status NEW, which means that routing is uncertain: a replica without a leader may have
// received the load factor and may already route to the worker.
func routingView(n *fsm.Node) string {
	r := registrationOf(n, func(c *fsm.Context) fmt.Stringer { return n.Effective(c) })
	if r == nil {
		return r.String()
	}
	for _, l := range n.Linger {
		r.Contexts = append(r.Contexts, string(l.Path)+" "+n.EffectiveLinger().String())
	}
	switch {
	case n.New:
		for i, c := range r.Contexts {
			path, _, _ := strings.Cut(c, " ")
			r.Contexts[i] = path + " NEW"
		}
	case n.Load < 0:
		r.Contexts = nil
	}
	return r.String()
}

func registrationOf(n *fsm.Node, status func(*fsm.Context) fmt.Stringer) *history.Registration {
	if n == nil || n.Removed != 0 {
		return nil
	}
	r := &history.Registration{Address: fmt.Sprintf("%s:%d", n.Config.Host, n.Config.Port), Load: n.Load}
	n = n.AsRegistered()
	for i := range n.VHosts {
		for k := range n.VHosts[i].Contexts {
			c := &n.VHosts[i].Contexts[k]
			r.Contexts = append(r.Contexts, string(c.Path)+" "+status(c).String())
		}
	}
	slices.Sort(r.Contexts)
	return r
}
