package cli

import (
	"github.com/quorate/quorate/internal/textfmt"
)

// describeAvailability describes the result of a dry run that takes a worker out of service.
func describeAvailability(impact, unserved []string) string {
	switch {
	case len(impact) > 0:
		return "New sessions would fail for " + textfmt.Some(impact, 10) + "."
	case len(unserved) > 0:
		return "New sessions would fail for " + textfmt.Some(unserved, 10) + "."
	}
	return "Every affected application would remain available."
}
