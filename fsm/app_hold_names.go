package fsm

import (
	"slices"
	"strings"
)

// The drain or hold of an application under one host name stores the application's other names, because its workers
// are often stopped meanwhile. Command.Aliases carries them. A drain or hold without a host covers all names,
// and stores those that it spares instead.

// holdNamesSchema is the schema version from which an AppHold has other names. Earlier ones ignore them.
const holdNamesSchema = 10

// sparedNamesSchema is the same for the names that a hold spares.
const sparedNamesSchema = 11

// AnyName is the other name that stands for every Host header with which a request can reach only the held
// application, such as an IP address.
const AnyName = "*"

// OtherNames returns the sorted host names that h covers in addition to its Alias.
func (h *AppHold) OtherNames() []string {
	if h.Alias == "" {
		return nil
	}
	return h.storedNames()
}

// SparedNames returns the sorted host names under which the path of h belonged to another application when h was
// set without an Alias. h covers them only while a worker has its path under them. AnyName stands for the unlisted names.
func (h *AppHold) SparedNames() []string {
	if h.Alias != "" {
		return nil
	}
	return h.storedNames()
}

func (h *AppHold) storedNames() []string {
	if h.otherNames == "" {
		return nil
	}
	return strings.Split(h.otherNames, ",")
}

// joinHoldNames returns the value of AppHold.otherNames.
func joinHoldNames(names []string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ",")
}

// holdNamesOf returns the other or spared names that a drain or hold on all workers stores.
func (s *State) holdNamesOf(c *Command) []string {
	if s.Schema() < holdNamesSchema || !s.targetsAllWorkers(c) || (c.Alias == "" && s.Schema() < sparedNamesSchema) {
		return nil
	}
	return c.Aliases
}

// describeHoldNames returns what an event adds for the stored names of a hold, or "".
func (s *State) describeHoldNames(c *Command) string {
	listed := filtered(s.holdNamesOf(c), func(name string) bool { return name != AnyName })
	if len(listed) == 0 {
		return ""
	}
	if c.Alias == "" {
		return " except for " + joinAbbreviated(listed)
	}
	return " also for " + joinAbbreviated(listed)
}
