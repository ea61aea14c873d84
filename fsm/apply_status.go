package fsm

import "strconv"

// status applies STATUS. Whether a replica can reach the worker is not a part of the state.
func (t step) status() {
	n := t.live()
	if n == nil {
		t.unknown()
		return
	}
	next := *n
	if !n.Config.Fixed && (t.hasRoom(&next) || n.Resync) {
		// The worker registered again but sent no applications, because an old answer to INFO
		// still listed them. Or some were over a limit, and there is room now. An error makes it
		// ask INFO again and send what is missing.
		next.Resync = false
		detail, mess := "told to deploy again", `Node with "`+string(n.Route)+`" JVMRoute has no context`
		if t.Schema() >= 2 {
			if t.c.Load != n.Load { // the next STATUS may be a period away
				detail = next.take(t.c.Load) + ", " + detail
			}
			if paths := n.missing(); len(paths) > 0 {
				mess += " " + few(paths)
			}
		}
		t.keep(&next)
		t.event(Event{Route: n.Route, Detail: detail})
		t.refuse(mess)
		return
	}
	if t.c.Load == n.Load {
		return
	}
	detail := next.take(t.c.Load)
	t.keep(&next)
	t.event(Event{Route: n.Route, Detail: detail})
}

// missing lists the contexts that the worker had and has not named since, and those over a limit.
func (n *Node) missing() (paths []string) {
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

// take sets the load of n, and returns the change in words.
func (n *Node) take(load int) string {
	was := n.Load
	n.Load = load
	n.New = n.New && load < 0
	return "load " + strconv.Itoa(was) + " -> " + strconv.Itoa(load)
}
