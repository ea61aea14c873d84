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

// Entry is one entry of the log, with what the checks need of it.
type Entry struct {
	Index    uint64
	Time     int64 // the leader's, Unix ms
	Commands []Command
	Skipped  uint64 // an earlier entry that some replica had not applied when it applied this one; 0: none
}

// Command is one command of an Entry.
type Command struct {
	told               // What is as in a Message
	Origin  fsm.Origin // who asked for it
	ID      fsm.CommandID
	Changed bool   // it changed something
	Cluster string // the cluster that it formed
}

// told is a message by what it says: all tries to send it are one.
type told struct{ Who, What string }

func (t told) String() string { return t.Who + " " + t.What }

// Change is what an entry made of a worker.
type Change struct {
	Entry  uint64
	Worker string
	By     string // what the entry says
	Shown  string // the worker as INFO shows it
	Serves string // the same, with the status that replicas go by: operators and the load count, too
}

// vocabulary keeps each text once. A long run says the same thousand words a million times.
type vocabulary map[string]string

func (v vocabulary) word(s string) string {
	if kept, ok := v[s]; ok {
		return kept
	}
	s = strings.Clone(s)
	v[s] = s
	return s
}

func (v vocabulary) entry(rec *archive.Record) Entry {
	e := Entry{Index: rec.Index, Time: rec.Entry.Time, Commands: make([]Command, len(rec.Entry.Commands))}
	for i := range rec.Entry.Commands {
		c := &rec.Entry.Commands[i]
		var contexts []string
		for _, p := range c.Contexts {
			contexts = append(contexts, string(p))
		}
		if c.Context != "" { // an operator names one at most
			contexts = append(contexts, string(c.Context))
		}
		e.Commands[i] = Command{
			told:   told{v.word(string(c.Route)), v.word(history.MessageText(c.Op.String(), c.Whole, contexts, c.Load))},
			Origin: c.Origin, ID: c.ID, Changed: rec.Results[i].Changed, Cluster: c.ClusterID,
		}
	}
	return e
}

// replay applies the entries of all archives together. stateAt is for those after a gap.
func replay(records iter.Seq2[archive.Record, error], stateAt func(uint64) (*fsm.State, archive.Record, error), words vocabulary) (log []Entry, changes []Change, err error) {
	state, last := fsm.New(), uint64(0)
	for rec, err := range records {
		if err != nil {
			continue // the archive that is damaged says so, too
		}
		entry := words.entry(&rec)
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
			// No archive has the entries before this one.
			if state, _, err = stateAt(rec.Index); err != nil {
				return nil, nil, err
			}
			for _, n := range state.Nodes() {
				routes = append(routes, n.Route)
			}
		}
		last = rec.Index
		slices.Sort(routes)
		for _, route := range slices.Compact(routes) {
			n := state.Node(route)
			c := Change{Entry: rec.Index, Worker: words.word(string(route)), By: words.word(by(&entry, string(route))), Shown: words.word(shown(n)), Serves: words.word(serves(n))}
			changes = append(changes, c)
		}
	}
	return log, changes, nil
}

// by is what an entry says of a worker.
func by(e *Entry, worker string) string {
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

// shown is what INFO says of a worker.
func shown(n *fsm.Node) string {
	return registration(n, func(c *fsm.Context) fmt.Stringer { return c.Status }).String()
}

// serves is what replicas go by. A worker that takes no requests has no contexts then. The contexts
// of one that has said no load yet are NEW: a replica without a leader may have heard its load, and
// then sends requests there.
func serves(n *fsm.Node) string {
	r := registration(n, func(c *fsm.Context) fmt.Stringer { return n.Effective(c) })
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

func registration(n *fsm.Node, status func(*fsm.Context) fmt.Stringer) *history.Registration {
	if n == nil || n.Removed != 0 {
		return nil
	}
	r := &history.Registration{Address: fmt.Sprintf("%s:%d", n.Config.Host, n.Config.Port), Load: n.Load}
	for i := range n.VHosts {
		for k := range n.VHosts[i].Contexts {
			c := &n.VHosts[i].Contexts[k]
			r.Contexts = append(r.Contexts, string(c.Path)+" "+status(c).String())
		}
	}
	slices.Sort(r.Contexts)
	return r
}
