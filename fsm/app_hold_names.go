package fsm

import (
	"slices"
	"strings"
)

// The drain or hold of an application under one host name stores the application's other names, because its workers
// are often stopped meanwhile. Command.Aliases carries them.

// holdNamesSchema is the schema version from which an AppHold has other names. Earlier ones ignore them.
const holdNamesSchema = 10

// AnyName is the other name that stands for every Host header with which a request can reach only the held
// application, such as an IP address.
const AnyName = "*"

// OtherNames returns the sorted host names that h covers in addition to its Alias.
func (h *AppHold) OtherNames() []string {
	if h.otherNames == "" {
		return nil
	}
	return strings.Split(h.otherNames, ",")
}

// joinHoldNames returns the value of AppHold.otherNames.
func joinHoldNames(names []string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ",")
}

// holdNamesOf returns the other names that a drain or hold on all workers stores.
func (s *State) holdNamesOf(c *Command) []string {
	if s.Schema() < holdNamesSchema || !s.targetsAllWorkers(c) || c.Alias == "" {
		return nil
	}
	return c.Aliases
}

// describeHoldNames returns what an event adds for the other names of a hold, or "".
func describeHoldNames(names []string) string {
	listed := filtered(names, func(name string) bool { return name != AnyName })
	if len(listed) == 0 {
		return ""
	}
	return " also for " + joinAbbreviated(listed)
}
