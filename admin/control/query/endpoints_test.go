package query_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/servertest"
)

func TestQueriesCheckTheirParameters(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/shop"}})
	for target, field := range map[string]string{
		"history?by=me": "by", "history?limit=0": "limit", "history?limit=1001": "limit", "history?limit=all": "limit",
		"changes": "from", "changes?from=never": "from", "settings?at=never": "at", "status?at=never": "at", "workers?at=never": "at",
		"why?path=/&at=never": "at", "settings/history?limit=0": "limit", "settings/history?limit=1001": "limit",
	} {
		var body struct{ Field string }
		s.Call(t, "GET /api/v1/"+target, "").Decode(t, 400, &body)
		if body.Field != field {
			t.Errorf("%s: the invalid field is %q, want %q", target, body.Field, field)
		}
	}
	var workers api.Workers
	s.Call(t, "GET /api/v1/workers", "").Decode(t, 200, &workers)
	at := fmt.Sprint(workers.Index)
	for target, want := range map[string]string{
		"history?about=/shop&limit=1000":     `"w1"`,
		"changes?from=1&to=" + at:            `"route":"w1"`,
		"status?at=" + at:                    `"at":{"at":"` + at + `"`,
		"workers?at=" + at:                   `"route":"w1"`,
		"why?host=localhost&path=/shop/":     `"worker":"w1"`,
		"settings":                           `"key":"shared.voters"`,
		"settings/history?limit=1&diff=true": `"summary":`,
		"traffic":                            `"step":`,
	} {
		if body := s.Call(t, "GET /api/v1/"+target, "").Body; !strings.Contains(body, want) {
			t.Errorf("%s: %s lacks %s", target, body, want)
		}
	}
}
