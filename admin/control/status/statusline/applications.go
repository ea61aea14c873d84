package statusline

import (
	"fmt"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// DescribeFailures explains in a clause why an application is failing or affected.
func DescribeFailures(f *api.FailingApplication) string {
	text := fmt.Sprintf("%d of %d requests failed in the last minute", f.Errors, f.Requests)
	if f.Errors == 0 {
		text = "no unexpected failure in the last minute"
	}
	if f.Primary {
		text += " (background traffic is left out)"
	}
	if len(f.Workers) > 0 {
		text += ", most recently on " + textfmt.Some(f.Workers, 3)
	}
	if f.Cause != outcome.Unknown {
		text += "; " + f.Cause.Meaning()
	}
	if f.Cause == outcome.Abandoned {
		text += ", which is normal only for long polls"
	}
	if f.BadMinutes > 0 {
		text += "; " + errorrate.DescribeBadMinutes(f.BadMinutes)
	}
	return text
}

func affectedNames(s *api.Status) string {
	var names []string
	for _, f := range s.Workers.Affected {
		names = append(names, f.Host+f.Context)
	}
	return textfmt.Some(names, 3)
}
