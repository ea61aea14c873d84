package query

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/raftnode"
)

// SettingsBase returns this replica's state and its index. If the shared settings have changed since ifIndex,
// which can be "", it returns a refusal that describes how.
func (s *Service) SettingsBase(ifIndex string, d fsm.Disclosure) (*fsm.State, uint64, error) {
	now := s.Replica.State()
	if ifIndex == "" {
		return now.State, now.Index, nil
	}
	index, err := strconv.ParseUint(ifIndex, 10, 64)
	if err != nil || index == 0 {
		return nil, 0, api.InvalidRequestError{Field: "if_index", Err: fmt.Errorf("if_index is %q: must be the index from a dry run", ifIndex)}
	}
	then, err := s.EventLog.StateAt(now, "if_index", ifIndex)
	if _, invalid := errors.AsType[api.InvalidRequestError](err); invalid {
		return nil, 0, err
	} else if err != nil {
		return nil, 0, &api.Refused{Detail: fmt.Sprintf("this replica cannot compare with index %d, so repeat the dry run: %v", index, err)}
	}
	before, after := history.RedactAlike(then.State, now.State)
	diff := sharedsettings.Diff(before, after, d)
	if diff == "" && s.secretsMayDiffer(index, now, after.Settings()) {
		diff = "Only secrets can differ."
	}
	if diff != "" {
		refusal := &api.Refused{Detail: fmt.Sprintf("the shared settings have changed since index %d:\n%s", index, strings.TrimSuffix(diff, "\n"))}
		return nil, 0, endpoint.WithCode(refusal, endpoint.SettingsChanged)
	}
	return now.State, now.Index, nil
}

// secretsMayDiffer reports whether settings that look equal in the history may have had other secrets at index.
// masked is the form in which the current settings were compared.
func (s *Service) secretsMayDiffer(index uint64, now raftnode.Applied, masked *fsm.Settings) bool {
	if exact := s.RecentSettings.At(index); exact != nil {
		return len(exact.Differences(now.State.Settings())) > 0
	}
	events, _ := s.EventLog.Between(index, now.Index)
	return masked != now.State.Settings() && slices.ContainsFunc(events, func(e api.Event) bool { return e.Op == fsm.EventSettings && !e.Refused })
}

// SettingsTextAt returns the configuration with all shared settings at a moment.
func (s *Service) SettingsTextAt(moment string) (text []byte, warnings []string, err error) {
	then, err := s.stateAt("revert_to", moment)
	if err != nil {
		return nil, nil, err
	}
	if then.State.ClusterID() == "" {
		return nil, nil, api.InvalidRequestError{Field: "revert_to", Err: fmt.Errorf("the cluster did not exist at %s", moment)}
	}
	warnings = then.Warnings
	was := then.State.Settings().Voters
	is := s.Replica.State().State.Settings().Voters
	if was != is && was > 0 {
		warnings = append(slices.Clip(warnings), fmt.Sprintf("a revert does not change shared.voters, which was %d and stays %d", was, is))
	}
	text, err = s.RecentSettings.RevertText(then.State, s.Replica.State().State.Settings(), then.Index, s.EventLog.SettingsAfter)
	return text, warnings, err
}

// SettingsHistory returns the latest changes of the shared settings.
func (s *Service) SettingsHistory(limit int, withDiff bool, d fsm.Disclosure) api.SettingsHistory {
	events, whole := s.EventLog.Between(0, s.Replica.State().Index)
	changes, hasMore := s.settingsChangesIn(events, limit, withDiff, d)
	out := api.SettingsHistory{Changes: changes, Complete: whole && !hasMore}
	if !whole && !hasMore {
		out.Start = s.EventLog.HistoryStart()
	}
	return out
}

// RecentSettingsHistory is like SettingsHistory, but does not search the archive, because an open page of the
// console calls it every second.
func (s *Service) RecentSettingsHistory(limit int, withDiff bool, d fsm.Disclosure) api.SettingsHistory {
	events, whole := s.EventLog.Recent()
	changes, hasMore := s.settingsChangesIn(events, limit, withDiff, d)
	return api.SettingsHistory{Changes: changes, Complete: whole && !hasMore}
}

// settingsChangesIn returns the first changes of the settings among events, and whether there are more.
func (s *Service) settingsChangesIn(events []api.Event, limit int, withDiff bool, d fsm.Disclosure) (changes []api.SettingsEntry, hasMore bool) {
	changes = []api.SettingsEntry{}
	for len(events) > 0 {
		n := 1
		for n < len(events) && events[n].Index == events[0].Index {
			n++
		}
		entry, mayBeStatic := sharedsettings.DescribeEntry(events[:n])
		if events = events[n:]; entry.Summary == "" {
			continue
		}
		if withDiff || mayBeStatic {
			diff, known := s.diffOfEntry(entry.Index, d)
			if mayBeStatic && known && diff == "" {
				continue
			} else if withDiff {
				entry.Diff = diff
			}
		}
		if len(changes) == limit {
			return changes, true
		}
		changes = append(changes, entry)
	}
	return changes, false
}

// diffOfEntry returns the change of the shared settings in a log entry, if the history has both states.
func (s *Service) diffOfEntry(index uint64, d fsm.Disclosure) (diff string, known bool) {
	var states [2]*fsm.State
	for i := range states {
		t, err := s.stateAt("at", strconv.FormatUint(index-1+uint64(i), 10))
		if err != nil {
			return "", false
		}
		if t.State.ClusterID() == "" {
			return "", false
		}
		states[i] = t.State
	}
	before, after := history.RedactAlike(states[0], states[1])
	return sharedsettings.Diff(before, after, d), true
}
