package history

import (
	"fmt"
	"strconv"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode/archive"
)

// Gap is the Op of an event that represents missing entries.
const Gap = "GAP"

// Events returns the events of a log entry: one for each change and one for each rejected command.
// They are the output of `replay log`, `events` and GET /api/v1/events.
//
// The "last" argument is the index of the previous entry that the caller has shown, or 0 if there
// is none. If entries between that one and r are missing, the list starts with a Gap event.
func Events(r *archive.Record, last uint64) []api.Event {
	entry := api.Event{Index: r.Index, Term: r.Term, Time: time.UnixMilli(r.Entry.Time).UTC(), Hash: r.Hash.String()}
	var list []api.Event
	if last != 0 && r.Previous > last {
		list = append(list, api.Event{Index: r.Previous, Term: r.Term, Time: entry.Time, Op: Gap,
			Detail: fmt.Sprintf("entries %d to %d are missing", last+1, r.Previous)})
	}
	position := 0
	add := func(e api.Event, v fsm.Event) {
		e.Op = v.Op
		e.Route = string(v.Route)
		e.Context = string(v.Context)
		e.Alias = v.Alias
		e.Detail = v.Detail
		e.Position = position
		position++
		list = append(list, e)
	}
	for i := range r.Results {
		e := entry
		var c fsm.Command // stays zero for an entry without commands, which still has one result
		if i < len(r.Entry.Commands) {
			c = r.Entry.Commands[i]
		}
		for _, v := range r.Results[i].Events {
			e.Replica, e.Source = c.Replica, c.Source
			if v.Op == fsm.EventPurge || v.Op == fsm.EventClock { // caused by the passage of time, not by the command
				e.Replica, e.Source = "", "system"
			}
			e.Peer = ""
			e.Brief = ""
			e.Reason = c.Reason
			switch {
			case v.Op == fsm.EventForm:
				e.Brief = textfmt.ShortID(c.ClusterID)
			case v.Op == fsm.EventBar:
				e.Peer = c.BannedName()
			case (v.Op == fsm.EventSettings || v.Op == fsm.EventAssign) && c.Reason != "":
				v.Detail += " (" + strconv.Quote(c.Reason) + ")"
			}
			add(e, v)
		}
		if mess := r.Results[i].Mess; mess != "" && len(r.Results[i].Events) == 0 {
			e.Replica, e.Source = c.Replica, c.Source
			e.Refused, e.Brief = true, mess
			add(e, fsm.Event{Op: c.Op.String(), Route: c.Route, Context: c.Context, Alias: c.Alias, Detail: "refused: " + mess})
		}
	}
	return list
}
