package mcmp

import (
	"strings"

	"github.com/quorate/quorate/fsm"
)

// After INFO, the mod_cluster client removes the contexts that are listed under its route but that it
// does not have, and only then sends CONFIG. If two workers have the same route, the one whose CONFIG
// will be rejected would first take the other's applications out of service.

// trackReset records whether the connection is between a worker's INFO and its CONFIG. The INFO of a
// registration is the first request of a connection.
func (c *conn) trackReset(method string) {
	c.precedesConfig = c.first && method == methodInfo || c.precedesConfig && method == methodRemove
}

// checkRemoval returns an error for a REMOVE-APP that precedes its sender's CONFIG, if the route belongs
// to a live worker on another host. The connection from is nil for other clients.
func (s *Server) checkRemoval(c fsm.Command, from *conn) error {
	if from == nil || !from.precedesConfig {
		return nil
	}
	holder := s.provisionalRecord(c.Route)
	isStored := holder == nil
	if isStored {
		holder = liveNode(s.cfg.State(), c.Route)
	}
	if holder == nil || isAtSource(holder, c.Source) || isStored && !holder.Config.Fixed && s.cfg.Gone(c.Route) {
		return nil
	}
	return duplicateRouteError(holder)
}

// isAtSource reports whether the worker n has registered the IP address source, or registered from it.
func isAtSource(n *fsm.Node, source string) bool {
	return n.Source == source || strings.Trim(n.Config.Host, "[]") == source
}

// duplicateRouteError returns the error for a message of a worker whose route the holder has.
func duplicateRouteError(holder *fsm.Node) *Error {
	e := memError(`Node with "%s" JVMRoute already exists`, holder.Route)
	e.Field, e.Value, e.Holder = "JVMRoute", toPrintable(string(holder.Route)), describeHolder(holder)
	return e
}

// describeHolder returns the value of Error.Holder for the worker n.
func describeHolder(n *fsm.Node) string {
	return toPrintable(string(n.Route)) + " is at " + toPrintable(n.Config.URL())
}
