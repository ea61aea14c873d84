package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestEventsSayWhereAShortHistoryStarts(t *testing.T) {
	t.Parallel()
	replica := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("History-Start", `{"index": 57, "time": "2020-01-02T12:00:00Z"}`)
	}))
	defer replica.Close()
	for since, tooEarly := range map[string]bool{"2020-01-01T00:00:00Z": true, "56": true, "57": false, "1h": false} {
		r := runOffline("events --addr "+replica.Listener.Addr().String()+" --since "+since).want(t, 0, "No events")
		if strings.Contains(r.stderr, "history starts at index 57, 2020-01-0") != tooEarly || strings.Contains(r.stdout, "in this period") == tooEarly {
			t.Errorf("--since %s:\n%s%s", since, r.stdout, r.stderr)
		}
	}
}
