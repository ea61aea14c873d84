package fsm

import (
	"slices"
	"strings"
)

// Maximum lengths of a worker's fields, in bytes. They far exceed realistic values, but still bound
// memory use and entry size.
const (
	MaxBalancer  = 1024
	MaxRoute     = 1024
	MaxDomain    = 1024
	MaxHost      = 1024
	MaxCookie    = 1024
	MaxAlias     = 1024
	MaxContext   = 1024
	maxNameBytes = 1 << 20 // total for all aliases and contexts of one worker
)

// lengthLimits holds the maximum lengths that a schema version accepts.
type lengthLimits struct{ balancer, route, domain, host, cookie, alias, context, command int }

// lengthLimits returns the limits of the state's schema version. Version 1 has the field limits of
// httpd's mod_manager.
func (s *State) lengthLimits() lengthLimits {
	if s.Schema() < 2 {
		return lengthLimits{39, 63, 19, 63, 29, 254, 79, 256 << 10}
	}
	return lengthLimits{MaxBalancer, MaxRoute, MaxDomain, MaxHost, MaxCookie, MaxAlias, MaxContext, MaxCommandBytes}
}

// Limits on fields that mod_cluster does not have.
const (
	maxName   = 255  // maximum length of an ID, or of the name of a replica, source or operator
	maxReason = 1024 // maximum length of the reason that an operator gives
	// MaxRules allows one redirect per page for a site that has been restructured. That many rules
	// take 1 MiB in an entry, 5 MiB of memory, and 0.1 s of CPU time to decode and apply.
	MaxRules = 10_000
)

// validateCommand returns the reason why c is invalid, or "". Commands are also validated before
// they are proposed; this check ensures that all replicas reject the same commands if a faulty
// replica proposes an invalid one.
func (s *State) validateCommand(c *Command) string {
	op := c.Op.definition()
	isTooNew := op.isTooNewFor(s.Schema()) && !op.validatedBeforeSince
	names := []string{c.Replica, c.Source, c.By, c.ClusterID, c.ReplicaID}
	isTooLong := func(name string) bool { return len(name) > maxName }
	switch {
	case op == &unknownOp || isTooNew:
		return "Unknown operation"
	case commandSize(c) > s.lengthLimits().command:
		return "The command is too large"
	case slices.ContainsFunc(names, isTooLong):
		return "A name is too big"
	case len(c.Reason) > maxReason:
		return "Reason field too big"
	case slices.ContainsFunc(names, hasControlChars) || hasControlChars(c.Reason):
		return "A name has bad value"
	}
	return op.validate(s, c)
}

// validateRoute returns the reason why the route of a command for one worker is invalid, or "".
func (s *State) validateRoute(c *Command) string {
	switch {
	case c.Route == "":
		return "JVMRoute can't be empty"
	case len(c.Route) > s.lengthLimits().route:
		return "JVMRoute field too big"
	case !isInfoSafe(string(c.Route)):
		return "JVMRoute field has bad value"
	}
	return ""
}

// isInfoSafe reports whether s can appear in an INFO reply without breaking its syntax: s has no
// control character, quote, angle bracket, backslash or comma.
func isInfoSafe(s string) bool {
	for i := range len(s) {
		switch b := s[i]; {
		case b < 0x20, b == 0x7f, b == '<', b == '>', b == '"', b == '\'', b == '\\', b == ',':
			return false
		}
	}
	return true
}

// isListable reports whether INFO can list an alias or a context: the name must be valid UTF-8
// without control characters or commas. Before schema version 2, it must satisfy isInfoSafe.
func (s *State) isListable(name string) bool {
	if s.Schema() < 2 {
		return isInfoSafe(name)
	}
	return strings.ToValidUTF8(name, "") == name && !strings.ContainsFunc(name, isUnlistable)
}

func isUnlistable(r rune) bool { return r < 0x20 || (r >= 0x7f && r < 0xa0) || r == ',' }

// hasControlChars reports whether s has control characters, which would break a line of the
// history.
func hasControlChars(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool { return r < 0x20 || r == 0x7f })
}

// commandSize estimates the encoded size of c. The estimate is the same on all replicas.
func commandSize(c *Command) int {
	n := c.PayloadSize()
	for _, s := range []string{c.Replica, c.Source, string(c.Route), c.By, c.Reason, c.Alias, string(c.Context), c.ClusterID, c.ReplicaID, c.Page} {
		n += len(s)
	}
	for _, a := range c.Aliases {
		n += 1 + len(a)
	}
	for _, p := range c.Contexts {
		n += 1 + len(p)
	}
	for _, g := range c.Gone {
		n += 1 + len(g)
	}
	if c.Settings != nil {
		n += c.Settings.Size()
	}
	return n
}
