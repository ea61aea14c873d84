package admin

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

func TestHistoryEndpointsParseQueries(t *testing.T) {
	var asked api.HistoryQuery
	url := startServer(t, func(c *Config) {
		c.History = func(q api.HistoryQuery) (api.History, error) {
			asked = q
			return api.History{Until: api.Moment{At: "7", Index: 7, Time: time.Unix(0, 0).UTC()}, Events: []api.Happening{}, Leaders: []api.Span{}, Lost: []api.Span{}, Notes: []string{}}, nil
		}
		c.Changes = func(from, to string, loads bool, _ fsm.Disclosure) (api.Changes, error) {
			if from == "never" {
				return api.Changes{}, api.InvalidRequestError{Field: "from", Err: errors.New("no moment")}
			}
			return api.Changes{From: api.Moment{At: from}, To: api.Moment{At: to}, Changes: []api.Difference{}, Notes: []string{}}, nil
		}
		c.StatusAt = func(moment string) (api.Status, error) { return api.Status{At: &api.Moment{At: moment}}, nil }
	})
	const none = `{"until":{"at":"7","index":7,"time":"1970-01-01T00:00:00Z"},"events":[],"since":"0001-01-01T00:00:00Z","earlier":"","next":"","leaders":[],"lost":[],"notes":[]}` + "\n"
	if code, body := requestWithToken(t, "GET", url+"/api/v1/history?until=14:05&since=1h&about=/shop&by=operator&loads=true&limit=5", ""); code != 200 || body != none {
		t.Errorf("%d %s", code, body)
	}
	if want := (api.HistoryQuery{Until: "14:05", Since: "1h", About: "/shop", By: "operator", Loads: true, Limit: 5}); asked != want {
		t.Errorf("asked %+v, want %+v", asked, want)
	}
	for path, want := range map[string]string{
		"/api/v1/history?by=me":      `"field":"by"`,
		"/api/v1/history?limit=0":    `"field":"limit"`,
		"/api/v1/history?limit=1001": `"field":"limit"`,
		"/api/v1/changes":            `"field":"from"`,
		"/api/v1/changes?from=never": `"field":"from"`,
	} {
		if code, body := requestWithToken(t, "GET", url+path, ""); code != 400 || !strings.Contains(body, want) {
			t.Errorf("%s: %d %s", path, code, body)
		}
	}
	if code, body := requestWithToken(t, "GET", url+"/api/v1/changes?from=14:00&to=14:10", ""); code != 200 || !strings.Contains(body, `"at":"14:00"`) || !strings.Contains(body, `"at":"14:10"`) {
		t.Errorf("%d %s", code, body)
	}
	if code, body := requestWithToken(t, "GET", url+"/api/v1/status?at=812", ""); code != 200 || !strings.Contains(body, `"at":{"at":"812"`) {
		t.Errorf("%d %s", code, body)
	}
	if code, body := requestWithToken(t, "GET", url+"/api/v1/status", ""); code != 200 || strings.Contains(body, `"at"`) {
		t.Errorf("%d %s", code, body)
	}
}
