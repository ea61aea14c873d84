package fsm

import "strconv"

// OpStatus is a worker's STATUS message. It uses Route and Load.
const OpStatus Op = 6

// EventStatus is the name of OpStatus and of its events.
const EventStatus = "STATUS"

var statusOp = operation{
	name:             EventStatus,
	description:      "load factor",
	since:            1,
	validate:         (*State).validateStatus,
	apply:            applier.applyStatus,
	certainlyChanges: func(_ *State, c *Command, n *Node) bool { return c.Load != n.Load },
}

func (s *State) validateStatus(c *Command) string {
	if why := s.validateRoute(c); why != "" {
		return why
	}
	if c.Load < -1 || c.Load > 100 {
		return "Load field has bad value"
	}
	return ""
}

// applyStatus applies STATUS. Reachability differs between replicas and is not part of the state.
func (t applier) applyStatus() {
	n := t.liveNode()
	if n == nil {
		t.rejectUnknownNode()
		return
	}
	next := *n
	if t.isRestoring() && !n.Config.Fixed {
		// The worker may be running with another address or other applications than in the backup.
		// Its next STATUS is rejected, so that it registers again.
		next.Resync = true
		detail := next.setLoad(t.c.Load)
		if t.c.Load == n.Load && t.Schema() >= derivedSchema {
			detail = "will be told to register again"
		}
		if !n.Resync || t.c.Load != n.Load {
			t.saveNode(&next)
			t.addEvent(Event{Route: n.Route, Detail: detail})
		}
		return
	}
	mustResend := false
	if !n.Config.Fixed {
		hasRoomNow := t.clearMissingThatFit(&next)
		mustResend = hasRoomNow || n.Resync
	}
	if mustResend {
		// Either the worker registered again without sending its applications, because a stale INFO
		// reply still listed them, or some applications exceeded a limit and now fit. An error
		// reply makes the worker send INFO again and then resend what is missing.
		next.Resync = false
		t.recordConfirmationRequest(&next)
		detail := "told to deploy again"
		mess := `Node with "` + string(n.Route) + `" JVMRoute has no context`
		if t.Schema() >= 2 {
			if t.c.Load != n.Load { // store the load factor despite the error reply: the next STATUS may be a full interval away
				detail = next.setLoad(t.c.Load) + ", " + detail
			}
			if paths := n.missingPaths(); len(paths) > 0 {
				mess += " " + joinAbbreviated(paths)
			}
		}
		t.saveNode(&next)
		t.addEvent(Event{Route: n.Route, Detail: detail})
		t.reject(mess)
		return
	}
	if t.c.Load == n.Load {
		return
	}
	detail := next.setLoad(t.c.Load)
	t.saveNode(&next)
	t.addEvent(Event{Route: n.Route, Detail: detail})
}

// missingPaths lists the contexts that the worker has not resent since it registered again, and
// those that exceed a limit.
func (n *Node) missingPaths() (paths []string) {
	for _, l := range n.Linger {
		paths = append(paths, string(l.Path))
	}
	for _, m := range n.Missing {
		if m.Context != "" {
			paths = append(paths, string(m.Context))
		}
	}
	return paths
}

// setLoad sets the load factor of n and returns a description of the change.
func (n *Node) setLoad(load int) string {
	was := n.Load
	n.Load = load
	n.New = n.New && load < 0
	return "load " + strconv.Itoa(was) + " -> " + strconv.Itoa(load)
}

// RequestRegistration returns the command that makes the next STATUS of n fail, as after a restore, so that
// the worker registers again. It has no effect before schema version 5.
func RequestRegistration(n *Node) Command {
	c := Command{Op: OpStatus, Origin: FromOperator, Route: n.Route, Load: n.Load}
	c.markRestoring()
	return c
}
