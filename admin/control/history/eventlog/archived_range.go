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

// KeepsSettings reports whether the archive proves that no entry with after < index <= to changed
// the shared settings. It examines the commands, because an entry that was backfilled from the Raft
// log has no event for a change of secrets alone.
func (l *Log) KeepsSettings(after, to uint64) bool {
	r, err := archive.OpenReader(l.archive.dir) // a long search must not block the cached reader
	if err != nil {
		return false
	}
	for rec, err := range r.Records(after+1, to) {
		if err != nil || rec.Previous > after || slices.ContainsFunc(rec.Entry.Commands, hasSettings) {
			return false
		}
		after = rec.Index
	}
	return after == to
}

func hasSettings(c fsm.Command) bool { return c.Settings != nil }
