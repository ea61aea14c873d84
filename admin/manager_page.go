package admin

import (
	"cmp"
	"fmt"
	"html/template"
	"iter"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
)

// page is the data for manager.html: either the state or an error.
//
// Scripts parse the text of the Line and Head fields, so it matches httpd's output and the template
// adds no markup to it. The template passes all text that contains names through escapeInvisible.
type page struct {
	Product string // quorate/<version>
	Replica string
	Style   template.CSS

	Failed, Mess, Continue string

	Stale               string // time since a quorum last confirmed the state
	Refresh, Dump, Info string // link targets
	Groups              []group
}

// group holds the nodes of one LBGroup.
type group struct {
	Domain string
	Links  []action
	Nodes  iter.Seq[nodeView] // generated lazily while the page is written
}

type action struct{ Text, Href string }

type nodeView struct {
	Head        string
	Status, Why string
	Links       []action
	Line        string
	Hosts       []hostView
}

type hostView struct {
	ID       int
	Contexts []contextView
	Aliases  []string
}

type contextView struct {
	Line   string
	Status string // ENABLED, DISABLED or STOPPED
	Note   string // why the context is not enabled; empty if it is enabled
	Links  []action
}

// flushWords are the Flushpackets values as INFO prints them.
var flushWords = [...]string{"Off", "On", "Auto"}

// buildPage returns the template data for a state.
func (m *manager) buildPage(st *fsm.State, age time.Duration) page {
	p := page{
		Refresh: m.linkTo("refresh", "10"),
		Dump:    m.linkTo("Cmd", "DUMP", "Range", "ALL"),
		Info:    m.linkTo("Cmd", "INFO", "Range", "ALL"),
	}
	if age > 0 {
		p.Stale = age.Round(time.Second).String()
	}
	p.Groups = m.groupNodes(slices.DeleteFunc(st.Nodes(), func(n *fsm.Node) bool { return n.Removed != 0 }))
	return p
}

// groupNodes groups nodes by LBGroup and preserves their order within each group.
func (m *manager) groupNodes(nodes []*fsm.Node) (groups []group) {
	slices.SortStableFunc(nodes, func(a, b *fsm.Node) int { return cmp.Compare(a.Config.Domain, b.Config.Domain) })
	for len(nodes) > 0 {
		d := nodes[0].Config.Domain
		end := slices.IndexFunc(nodes, func(n *fsm.Node) bool { return n.Config.Domain != d })
		if end < 0 {
			end = len(nodes)
		}
		groups = append(groups, group{Domain: d, Links: m.actionLinks("Nodes", 0, "Range", "DOMAIN", "Domain", d), Nodes: m.nodeViews(nodes[:end])})
		nodes = nodes[end:]
	}
	return groups
}

func (m *manager) nodeViews(nodes []*fsm.Node) iter.Seq[nodeView] {
	return func(yield func(nodeView) bool) {
		for _, n := range nodes {
			if !yield(m.newNodeView(n)) {
				return
			}
		}
	}
}

func (m *manager) newNodeView(n *fsm.Node) nodeView {
	seen := m.Seen(n)
	if seen.Node != nil {
		n = seen.Node
	}
	c, ok := &n.Config, "NOTOK"
	if seen.OK {
		ok = "OK"
	}
	v := nodeView{
		Head:   fmt.Sprintf("Node %s (%s):", n.Route, c.URL()),
		Status: seen.Status,
		Why:    seen.Why,
		Links:  m.actionLinks("Contexts", 0, "Range", "NODE", "JVMRoute", string(n.Route)),
		// Flushwait, Ping and Ttl use the same units as INFO. httpd shows microseconds here.
		Line: fmt.Sprintf("Balancer: %s,LBGroup: %s,Flushpackets: %s,Flushwait: %d,Ping: %d,Smax: %d,Ttl: %d,"+
			"Status: %s,Elected: %d,Read: %d,Transferred: %d,Connected: %d,Load: %d",
			c.Balancer, c.Domain, flushWords[c.FlushPackets], c.FlushWait, c.Ping/1000, c.Smax, c.TTL/1000,
			ok, seen.Elected, seen.Read, seen.Transferred, seen.Connected, n.Load),
	}
	for i := range n.VHosts {
		h := &n.VHosts[i]
		host := hostView{ID: h.ID, Aliases: h.Aliases}
		for k := range h.Contexts {
			host.Contexts = append(host.Contexts, m.newContextView(n, h, &h.Contexts[k]))
		}
		v.Hosts = append(v.Hosts, host)
	}
	return v
}

func (m *manager) newContextView(n *fsm.Node, h *fsm.VHost, c *fsm.Context) contextView {
	status := n.Effective(c).String()
	v := contextView{
		Line:   fmt.Sprintf("%s, Status: %s Request: %d", c.Path, status, m.Requests(n.Route, h.ID, c.Path)),
		Status: status,
		Note:   statusNote(n, c),
	}
	without := operations["ENABLE-APP"] // the link to omit; Enable is pointless if there is no hold
	switch c.Hold.Mode {
	case fsm.HoldDrain:
		without = operations["DISABLE-APP"]
	case fsm.HoldAll:
		without = operations["STOP-APP"]
	}
	if len(h.Aliases) > 0 {
		v.Links = m.actionLinks("", without, "Range", "CONTEXT", "JVMRoute", string(n.Route), "Alias", h.Aliases[0], "Context", string(c.Path))
	}
	return v
}

// statusNote explains who caused a context not to be enabled.
func statusNote(n *fsm.Node, c *fsm.Context) string {
	switch {
	case c.Hold.Mode != fsm.HoldNone && c.Hold.Mode >= n.Hold.Mode:
		text := describeHold(c.Hold.Mode) + " by " + c.Hold.By + " at " + time.UnixMilli(c.Hold.Since).UTC().Format(time.RFC3339)
		if c.Hold.All {
			text += ", on all workers"
		}
		if c.Hold.IsByRollout() {
			text += "; " + c.Hold.Reason + ", so only Enable on this context returns it to service"
		}
		if c.Status != fsm.Enabled {
			text += "; the worker reports " + c.Status.String()
		}
		return text
	case n.Hold.Mode != fsm.HoldNone:
		return "the entire node was " + describeHold(n.Hold.Mode)
	case c.Status != fsm.Enabled:
		return "reported by the worker"
	}
	return ""
}

// actionLinks returns the Enable, Disable and Stop links for the target that the query pairs
// identify. The "without" argument is the operation whose link is omitted.
func (m *manager) actionLinks(what string, without fsm.Op, pairs ...string) []action {
	if !m.AllowCmd {
		return nil
	}
	if what != "" {
		what = " " + what
	}
	var out []action
	for _, word := range [...]struct{ text, cmd string }{{"Enable", "ENABLE-APP"}, {"Disable", "DISABLE-APP"}, {"Stop", "STOP-APP"}} {
		if operations[word.cmd] != without {
			out = append(out, action{word.text + what, m.linkTo(append([]string{"Cmd", word.cmd}, pairs...)...)})
		}
	}
	return out
}
