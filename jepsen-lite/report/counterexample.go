package report

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// Window is the shortest time that shows a violation, with what happened in it to those whom the
// finding names.
type Window struct {
	Check    string    `json:"check"`
	Finding  string    `json:"finding"`
	From     time.Time `json:"from"`
	To       time.Time `json:"to"`
	Events   []Event   `json:"events"`
	Commands []Command `json:"commands"` // that open this moment, in the folder of the run
}

// Event is an operation, a fault or an entry of the log.
type Event struct {
	At    time.Time     `json:"at"`
	Took  time.Duration `json:"took_ns"`
	Kind  string        `json:"kind"`
	Text  string        `json:"text"`
	Bad   bool          `json:"bad"`   // it failed
	Named bool          `json:"named"` // by the finding
}

// Command answers a question about the moment.
type Command struct {
	Question string `json:"question"`
	Line     string `json:"line"`
}

const mostEvents = 30

// shortest makes the window of that finding which needs the least time. It is nil if none has a place.
func shortest(r *check.Run, v check.Verdict) *Window {
	var best *place
	for _, p := range places(r, v.Findings[:min(100, len(v.Findings))]) {
		if !p.from.IsZero() && (best == nil || p.to.Sub(p.from) < best.to.Sub(best.from)) {
			best = p
		}
	}
	if best == nil {
		return nil
	}
	return &Window{Check: v.Check, Finding: best.finding, From: best.from, To: best.to, Events: best.events(r), Commands: best.commands(r)}
}

// events are what happened there, in order of time. If there are too many, the first ones that the
// finding does not name are left out.
func (p *place) events(r *check.Run) (list []Event) {
	var before *Event // the last fault that was healed before
	for i := range r.Operations {
		o := &r.Operations[i]
		e := Event{At: o.Began, Took: o.Ended.Sub(o.Began), Kind: string(o.Kind), Text: textOf(o), Bad: o.Outcome == history.Refused || o.Outcome == history.Unknown}
		switch e.Named = slices.Contains(p.named, o); {
		case e.Named || o.Began.Before(p.to) && !o.Ended.Before(p.from) && p.concerns(o):
			list = append(list, e)
		case o.Kind == history.Fault && o.Ended.Before(p.from) && (before == nil || e.At.After(before.At)):
			before = &e
		}
	}
	if before != nil {
		list = append(list, *before)
	}
	list = append(list, p.log(r)...)
	slices.SortStableFunc(list, func(a, b Event) int { return a.At.Compare(b.At) })
	for i := 0; len(list) > mostEvents && i < len(list); {
		if list[i].Named || list[i].Kind == string(history.Fault) {
			i++
		} else {
			list = slices.Delete(list, i, i+1)
		}
	}
	return list
}

// log are the entries that concern the finding: those of its time, and the last one before.
func (p *place) log(r *check.Run) (list []Event) {
	for _, e := range r.Log {
		at, named := time.UnixMilli(e.Time).UTC(), slices.Contains(p.entries, e.Index)
		if at.After(p.to) && !named {
			continue
		}
		var some, all []string
		for _, c := range e.Commands {
			all = append(all, c.String())
			if p.about(c.Who, c.What) {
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
			list = list[:n-1] // it was not the last one before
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

// commands open the moment in a replica's archive. They are for the folder of the run.
func (p *place) commands(r *check.Run) []Command {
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
	where := all // what one lacks, another one has
	for _, c := range r.Copies {
		if p.words[c.Replica] && has(c, first) && has(c, last) {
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
		{"Show the Raft log entries", replay("log", where, "--from", first, "--to", last)},
		{"Show the registrations at that time", replay("state", where, "--at", at)},
	}
	if len(p.entries) > 0 && at > r.Log[0].Index {
		list = append(list, Command{"Show what the entry changed", replay("diff", where, at-1, at)})
	}
	for _, o := range p.named {
		if _, path, _ := strings.Cut(o.What, " "); o.Kind == history.Request {
			args := []any{"--at", entryAt(r, o.Began), "http://localhost" + path}
			if o.Session != "" {
				args = append(args, "--cookie", "JSESSIONID="+o.Session)
			}
			list = append(list, Command{"Trace the request", replay("why", where, args...)})
			break
		}
	}
	return append(list, Command{"Verify that all replicas have the same history", replay("verify", all)})
}

// entryAt is the newest entry of a moment, or the first one of all.
func entryAt(r *check.Run, t time.Time) uint64 {
	i := sort.Search(len(r.Log), func(i int) bool { return r.Log[i].Time > t.UnixMilli() })
	return r.Log[max(0, i-1)].Index
}

// has says whether a replica's archive has an entry. One with a new disk lacks the older ones.
func has(c check.Copy, index uint64) bool {
	_, found := slices.BinarySearchFunc(c.Entries, index, func(e check.Entry, index uint64) int { return cmp.Compare(e.Index, index) })
	return found
}
