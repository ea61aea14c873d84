package server

import (
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
)

// leadersIn returns who led in a time, by what this replica has seen. seen begins with its start.
func leadersIn(seen []admin.Event, from, to time.Time) []admin.Span {
	list := []admin.Span{}
	for _, v := range seen {
		if v.Op != "LEADER" {
			continue
		}
		if n := len(list); n > 0 {
			list[n-1].To = new(v.Time)
		}
		list = append(list, admin.Span{Name: v.Peer, Detail: v.Detail, From: v.Time})
	}
	return within(list, from, to)
}

// lostIn returns the workers and replicas that this replica did not reach in a time. news are events of the log: they say
// when a worker that does not come back was removed.
func lostIn(seen, news []admin.Event, from, to time.Time) []admin.Span {
	list := []admin.Span{}
	open := map[string]int{} // places in list, by name
	for _, v := range seen {
		name := v.Route + v.Peer // one of them is empty
		switch v.Op {
		case "LOST":
			open[name] = len(list)
			list = append(list, admin.Span{Name: name, Detail: v.Detail, From: v.Time})
		case "BACK":
			if i, lost := open[name]; lost {
				list[i].To = new(v.Time)
			}
		}
	}
	removed := map[string][]time.Time{}
	for i := range news {
		if e := &news[i]; e.Context == "" && slices.Contains(gone, e.Op) {
			removed[e.Route] = append(removed[e.Route], e.Time)
		}
	}
	for i := range list {
		s := &list[i]
		after := func(t time.Time) bool { return t.After(s.From) }
		if at := slices.IndexFunc(removed[s.Name], after); s.To == nil && at >= 0 {
			s.To = &removed[s.Name][at]
		}
	}
	return within(list, from, to)
}

// gone are the operations after which a worker that was lost is not missed any more.
var gone = []string{"REMOVE", "DROP", "EXPIRE", "EVICT", "CONFIG"}

// within returns the spans that touch a time.
func within(list []admin.Span, from, to time.Time) []admin.Span {
	return slices.DeleteFunc(list, func(s admin.Span) bool { return s.From.After(to) || s.To != nil && s.To.Before(from) })
}
