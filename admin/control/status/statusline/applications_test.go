package statusline

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestFailuresAreDescribedInAClause(t *testing.T) {
	const some, none = "1 of 9 requests failed in the last minute", "no unexpected failure in the last minute"
	abandoned := "; " + outcome.Abandoned.Meaning() + ", which is normal only for long polls"
	for want, f := range map[string]api.FailingApplication{
		some: {Errors: 1, Requests: 9},
		none: {Requests: 9},
		some + " (background traffic is left out)":    {Errors: 1, Requests: 9, Primary: true},
		some + ", most recently on w1":                {Errors: 1, Requests: 9, Workers: []string{"w1"}},
		some + abandoned:                              {Errors: 1, Requests: 9, Cause: outcome.Abandoned},
		none + "; " + errorrate.DescribeBadMinutes(1): {BadMinutes: 1},
	} {
		if got := DescribeFailures(&f); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
