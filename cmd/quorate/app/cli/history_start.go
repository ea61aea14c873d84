package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
)

// laterHistoryStart returns the start of the history from the headers of an event stream, or nil if
// the history reaches back to since.
func laterHistoryStart(headers http.Header, since string) *api.Moment {
	start := new(api.Moment)
	if json.Unmarshal([]byte(headers.Get("History-Start")), start) != nil {
		return nil
	}
	m, err := history.ParseMoment(since, time.Now())
	if err != nil {
		return nil
	}
	isIndexInHistory := m.Time.IsZero() && m.Index >= start.Index
	if isIndexInHistory || !m.Time.Before(start.Time) {
		return nil
	}
	return start
}

func describeHistoryStart(start *api.Moment) string {
	return fmt.Sprintf("history starts at index %d, %s", start.Index, start.Time.Local().Format(time.DateTime+" MST"))
}

// describeNoEvents explains an empty list of events. start is the result of laterHistoryStart.
func describeNoEvents(start *api.Moment) string {
	if start == nil {
		return "No events in this period."
	}
	return "No events since the start of this replica's history."
}
