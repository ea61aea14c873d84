package requestlog

import (
	"testing"
	"time"
)

func TestConnectionIsDescribedWithoutAResponse(t *testing.T) {
	for want, r := range map[string]Request{
		"forwarded to db-1, and closed after 2.0s":                  {Status: 200, Worker: "db-1"},
		"forwarded to db-1, and closed by worker after 2.0s: reset": {Status: 200, Worker: "db-1", ClosedBy: "worker", Error: "reset"},
		"not forwarded (logged as 503): no available worker":        {Status: 503, Error: "no available worker"},
	} {
		r.Protocol = "TCP"
		r.Listener = "0.0.0.0:5432"
		r.Duration = Seconds(2 * time.Second)
		if got := r.Outcome(); got != want || r.Title() != "TCP 0.0.0.0:5432" {
			t.Errorf("%s: got %q, want %q", r.Title(), got, want)
		}
	}
}
