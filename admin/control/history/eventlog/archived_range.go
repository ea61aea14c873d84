package eventlog

import (
	"slices"
	"strconv"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
)

// HistoryStart returns the index of the oldest archived state, with the time of the entry after it.
// It returns nil if the archive starts with the cluster, or if there is none.
func (l *Log) HistoryStart() *api.Moment {
	index, since, _ := l.archive.start()
	if index == 0 {
		return nil
	}
	return &api.Moment{At: strconv.FormatUint(index, 10), Index: index, Time: since}
}

// SettingsAfter returns the masked settings after each change with after < index <= to, oldest first. then is the
// archived state at after. The boolean result is false if the archive has a gap, or if the recorded description of a
// change names more than the masked settings show: that is a changed secret.
func (l *Log) SettingsAfter(then *fsm.State, after, to uint64) (versions []*fsm.Settings, ok bool) {
	r, err := archive.OpenReader(l.archive.dir) // a long search must not block the cached reader
	if err != nil {
		return nil, false
	}
	replay := fsm.NewReplay(then)
	for rec, err := range r.Records(after+1, to) {
		if err != nil || rec.Previous > after {
			return nil, false
		}
		_, results, err := replay.Next(rec.Entry)
		if err != nil {
			return nil, false
		}
		for i, c := range rec.Entry.Commands {
			if !hasSettings(c) {
				continue
			}
			// An entry that was backfilled from the Raft log has no event for a change of secrets alone.
			recorded := rec.Results[i].Events
			if c.Op != fsm.OpSettings || len(recorded) == 0 || !slices.Equal(recorded, results[i].Events) {
				return nil, false
			}
			versions = append(versions, c.Settings)
		}
		after = rec.Index
	}
	return versions, after == to
}

func hasSettings(c fsm.Command) bool { return c.Settings != nil }
