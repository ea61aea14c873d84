package route

import (
	"strings"
	"testing"
)

func TestSessionsWaitOnlyIfUsersAndTheCheckFail(t *testing.T) {
	t.Parallel()
	for results, want := range map[string]bool{
		"500 fail":               true,
		"fail 500":               true,
		"fail 200 fail 500 500":  true,
		"fail pass 200 500 fail": true,
		"500 500 500":            false,
		"fail fail fail":         false,
		"500 200 fail":           false,
		"500 fail 200":           false,
		"500 fail pass":          false,
		"500 pass fail":          false,
		"fail 200 fail 500 fail": false,
	} {
		var r recentFailures
		for result := range strings.FieldsSeq(results) {
			switch result {
			case "200", "500":
				r.RecordResponse(result == "500")
			case "pass", "fail":
				r.RecordCheck(result == "pass")
			}
		}
		if got := r.FailsUsersAndCheck(); got != want {
			t.Errorf("after %s: FailsUsersAndCheck() = %t, want %t", results, got, want)
		}
	}
}
