package report

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// Window is the shortest period that shows a violation, together with the relevant events in that
// period.
type Window struct {
	Check    string    `json:"check"`
	Finding  string    `json:"finding"`
	From     time.Time `json:"from"`
	To       time.Time `json:"to"`
	Events   []Event   `json:"events"`
	Commands []Command `json:"commands"` // replay commands, to be run in the results directory
}

// Event is an operation, a fault or a log entry.
type Event struct {
	At    time.Time     `json:"at"`
	Took  time.Duration `json:"took_ns"`
	Kind  string        `json:"kind"`
	Text  string        `json:"text"`
	Bad   bool          `json:"bad"`   // the operation failed
	Named bool          `json:"named"` // the finding refers to this event
}

// Command is a `quorate replay` command line for investigating a violation.
type Command struct {
	Question string `json:"question"`
	Line     string `json:"line"`
}

const maxEvents = 30

// shortestWindow returns the window of the finding that spans the least time, or nil if no finding
// can be located.
func shortestWindow(r *check.Run, v check.Verdict) *Window {
	var best *location
	for _, p := range locateFindings(r, v.Findings[:min(100, len(v.Findings))]) {
		if !p.from.IsZero() && (best == nil || p.to.Sub(p.from) < best.to.Sub(best.from)) {
			best = p
		}
	}
	if best == nil {
		return nil
	}
	return &Window{Check: v.Check, Finding: best.finding, From: best.from, To: best.to, Events: best.events(r), Commands: best.replayCommands(r)}
}

// events returns the events at the location in chronological order. If there are too many, it drops
// the earliest ones, except for faults and events that the finding refers to.
func (p *location) events(r *check.Run) (list []Event) {
	var before *Event // the last fault that was healed before the window
	for i := range r.Operations {
		o := &r.Operations[i]
		e := Event{At: o.Began, Took: o.Ended.Sub(o.Began), Kind: string(o.Kind), Text: textOf(o), Bad: o.Outcome == history.Refused || o.Outcome == history.Unknown}
		switch e.Named = slices.Contains(p.named, o); {
		case e.Named || (o.Began.Before(p.to) && !o.Ended.Before(p.from) && p.concerns(o)):
			list = append(list, e)
		case o.Kind == history.Fault && o.Ended.Before(p.from) && (before == nil || e.At.After(before.At)):
			before = &e
		}
	}
	if before != nil {
		list = append(list, *before)
	}
	list = append(list, p.logEvents(r)...)
	slices.SortStableFunc(list, func(a, b Event) int { return a.At.Compare(b.At) })
	for i := 0; len(list) > maxEvents && i < len(list); {
		if list[i].Named || list[i].Kind == string(history.Fault) {
			i++
		} else {
			list = slices.Delete(list, i, i+1)
		}
	}
	return list
}

// logEvents returns the relevant log entries within the finding's period, and the last relevant
// entry before that period.
func (p *location) logEvents(r *check.Run) (list []Event) {
	for _, e := range r.Log {
		at, named := time.UnixMilli(e.Time).UTC(), slices.Contains(p.entries, e.Index)
		if at.After(p.to) && !named {
			continue
		}
		var some, all []string
		for _, c := range e.Commands {
			all = append(all, c.String())
			if p.mentions(c.Who, c.What) {
				some = append(some, c.String())
			}
		}
		if named && some == nil {
			some = all
		}
		if some == nil {
			continue
		}
		if n := len(list); n > 0 && at.Before(p.from) && !list[n-1].Named {
			list = list[:n-1] // keep only the last entry before the period
		}
		list = append(list, Event{At: at, Kind: "entry " + strconv.FormatUint(e.Index, 10), Text: strings.Join(some, ", "), Named: named})
	}
	return list
}

func textOf(o *history.Operation) string {
	text := strings.TrimSpace(o.Who + " " + o.What)
	switch o.Kind {
	case history.Fault:
		text = strings.TrimSpace(o.What + " " + o.Who)
	case history.Down:
		text = o.Who + " was down or suspended"
	case history.Cut:
		text = o.Who + " was partitioned"
		if o.Via != "" {
			text += " from " + o.Via
		}
	case history.Identity:
		text = strings.TrimSpace(o.Who + " restarted " + o.What)
	default:
		if o.Via != "" {
			text += " through " + o.Via
		}
	}
	if o.Worker != "" {
		text += ", served by " + o.Worker
	}
	for _, more := range []string{o.Saw, o.Note} {
		if more != "" {
			text += ": " + more
		}
	}
	return text
}

// replayCommands returns commands that inspect the location in the replicas' archives. Their paths
// are relative to the results directory.
func (p *location) replayCommands(r *check.Run) []Command {
	if len(r.Copies) == 0 || len(r.Log) == 0 {
		return nil
	}
	first, last := entryAt(r, p.from), entryAt(r, p.to)
	at := last
	if len(p.entries) > 0 {
		at = p.entries[0]
		first, last = min(first, slices.Min(p.entries)), max(last, slices.Max(p.entries))
	}
	var all []string
	for _, c := range r.Copies {
		all = append(all, c.Replica)
	}
	where := all // by default use all archives, which fill each other's gaps
	for _, c := range r.Copies {
		if p.words[c.Replica] && hasEntry(c, first) && hasEntry(c, last) {
			where = []string{c.Replica}
			break
		}
	}
	replay := func(subcommand string, dirs []string, args ...any) string {
		words := []string{"./quorate", "replay", subcommand}
		for _, dir := range dirs {
			words = append(words, "--dir", dir)
		}
		for _, arg := range args {
			words = append(words, fmt.Sprint(arg))
		}
		return textfmt.Command(words...).String()
	}
	list := []Command{
		{"Show the Raft log entries", replay("log", where, "--since", first, "--until", last)},
		{"Show the registrations at that time", replay("state", where, "--at", at)},
	}
	if len(p.entries) > 0 && at > r.Log[0].Index {
		list = append(list, Command{"Show what the entry changed", replay("diff", where, at-1, at)})
	}
	for _, o := range p.named {
		if _, path, _ := strings.Cut(o.What, " "); o.Kind == history.Request {
			args := []any{"--at", entryAt(r, o.Began), "http://" + feature.Host + path}
			if o.Session != "" {
				args = append(args, "--cookie", "JSESSIONID="+o.Session)
			}
			list = append(list, Command{"Trace the request", replay("why", where, args...)})
			break
		}
	}
	return append(list, Command{"Verify that all replicas have the same history", replay("verify", all)})
}

// entryAt returns the index of the last log entry written by time t, or of the first entry if t is
// earlier than all entries.
func entryAt(r *check.Run, t time.Time) uint64 {
	i := sort.Search(len(r.Log), func(i int) bool { return r.Log[i].Time > t.UnixMilli() })
	return r.Log[max(0, i-1)].Index
}

// hasEntry reports whether a replica's archive contains an entry. A replica whose disk was replaced
// lacks the older entries.
func hasEntry(c check.Copy, index uint64) bool {
	_, found := slices.BinarySearchFunc(c.Entries, index, func(e check.Entry, index uint64) int { return cmp.Compare(e.Index, index) })
	return found
}
