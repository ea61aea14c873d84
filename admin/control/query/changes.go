package query

import (
	"errors"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/eventlog"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/fsm"
)

// Changes implements GET /api/v1/changes: the differences between two points in time and
// their causes.
func (s *Service) Changes(from, to string, loads bool, d fsm.Disclosure) (api.Changes, error) {
	a, err := s.stateAt("from", from)
	if _, wrong := errors.AsType[api.InvalidRequestError](err); err != nil && !wrong {
		a, err = s.earliestState(err)
	}
	if err != nil {
		return api.Changes{}, err
	}
	b, err := s.stateAt("to", to)
	if err != nil {
		return api.Changes{}, err
	}
	if a.Index > b.Index {
		a, b = b, a
	}
	out := api.Changes{From: a.Moment, To: b.Moment, Changes: []api.Difference{}, Notes: append(a.Warnings, b.Warnings...)}
	before, after := history.RedactAlike(a.State, b.State)
	out.SettingsDiff = sharedsettings.Diff(before, after, d)
	changes := history.Changes(before, after)
	if !loads {
		changes = slices.DeleteFunc(changes, func(c history.Change) bool {
			if c.IsLoad() {
				out.Loads++
			}
			return c.IsLoad()
		})
	}
	if len(changes) == 0 {
		return out, nil
	}
	events, whole := s.EventLog.Between(a.Index, b.Index)
	if !whole {
		out.Notes = append(out.Notes, "there are too many events between these points in time to show the author of every change")
	}
	causes := causeFinder(events)
	for _, c := range changes {
		out.Changes = append(out.Changes, api.Difference{Change: c.Change, Route: c.Route, Context: c.Context, Detail: c.Detail, Cause: causes(&c)})
	}
	return out, nil
}

// earliestState returns the state at the first archived entry, as a fallback for a time before the
// history starts. If there is no history, it returns the error that it was given.
func (s *Service) earliestState(why error) (*eventlog.HistoricalState, error) {
	first := s.EventLog.FirstIndex()
	if first == 0 { // no history
		return nil, why
	}
	t, err := s.stateAt("from", history.Moment{Index: first}.String())
	if err == nil {
		t.At = history.Moment{Time: t.Time}.String()
		t.Warnings = append(t.Warnings, "no earlier history is available")
	}
	return t, err
}

// causeFinder returns a function that finds the latest event that caused a change. The events must
// be ordered newest first.
func causeFinder(events []api.Event) func(*history.Change) *api.Happening {
	by := map[string][]int{} // positions in the events slice, by worker name
	for i := range events {
		by[events[i].Route] = append(by[events[i].Route], i)
	}
	told := map[int]*api.Happening{}
	return func(c *history.Change) *api.Happening {
		for _, i := range by[c.Route] {
			if !c.MadeBy(&events[i]) {
				continue
			}
			if told[i] == nil {
				told[i] = &history.Tell(events[i : i+1])[0]
			}
			return told[i]
		}
		return nil
	}
}
