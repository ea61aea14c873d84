package manager

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/managerview"
)

// page is the data for manager.html: either the state or an error.
//
// Scripts parse the text of the Line and Head fields, so it matches httpd's output and the template
// adds no markup to it. The template passes all text that contains names through escapeInvisible.
type page struct {
	Product string // quorate/<version>
	Replica string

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

type action struct {
	Gap        string // the spaces before the link
	Text, Href string
}

type nodeView struct {
	Head  string
	Links []action
	Line  string
	Hosts []hostView
}

type hostView struct {
	ID       int
	Contexts []contextView
	Aliases  []string
}

type contextView struct {
	Line  string
	Note  string // set only for a version that has lost a rollout
	Links []action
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
	p.Groups = m.groupNodes(st.LiveNodes())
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
		Head:  fmt.Sprintf("Node %s (%s):", n.Route, c.URL()),
		Links: m.actionLinks("Contexts", 0, "Range", "NODE", "JVMRoute", string(n.Route)),
		// Flushwait, Ping and Ttl are in microseconds, unlike in INFO.
		Line: fmt.Sprintf("Balancer: %s,LBGroup: %s,Flushpackets: %s,Flushwait: %d,Ping: %d,Smax: %d,Ttl: %d,"+
			"Status: %s,Elected: %d,Read: %d,Transferred: %d,Connected: %d,Load: %d",
			c.Balancer, c.Domain, flushWords[c.FlushPackets], int64(c.FlushWait)*1000, c.Ping*1000, c.Smax, c.TTL*1000,
			ok, seen.Elected, seen.Read, seen.Transferred, seen.Connected, n.Load),
	}
	for _, h := range managerview.Hosts(n) {
		host := hostView{ID: h.Registered.ID, Aliases: h.Registered.Aliases}
		for _, c := range h.Contexts {
			host.Contexts = append(host.Contexts, m.newContextView(n, host.Aliases, c))
		}
		v.Hosts = append(v.Hosts, host)
	}
	return v
}

func (m *manager) newContextView(n *fsm.Node, aliases []string, c managerview.Context) contextView {
	var v contextView
	var requests int64
	for _, use := range c.Uses {
		requests += m.Requests(n.Route, use.VHost.ID, c.Path)
		if use.Context.NotLive != fsm.HoldNone {
			v.Note = "not the live version, so Enable does not return it to service; see quorate rollout status"
		}
	}
	v.Line = fmt.Sprintf("%s, Status: %s Request: %d", c.Path, c.Status, requests)
	if len(aliases) > 0 {
		v.Links = m.actionLinks("", c.Status, "Range", "CONTEXT", "JVMRoute", string(n.Route), "Alias", aliases[0], "Context", string(c.Path))
	}
	return v
}

// statusLinks lists the link to each status, in the order of the page.
var statusLinks = [...]struct {
	status        fsm.Effective
	text, command string
}{
	{fsm.EffEnabled, "Enable", "ENABLE-APP"},
	{fsm.EffDisabled, "Disable", "DISABLE-APP"},
	{fsm.EffStopped, "Stop", "STOP-APP"},
}

// actionLinks returns the links to all statuses except the current one, which can be 0, for the
// target that the query pairs identify.
func (m *manager) actionLinks(what string, current fsm.Effective, pairs ...string) []action {
	if !m.AllowCmd {
		return nil
	}
	if what != "" {
		what = " " + what
	}
	var out []action
	gap := ""
	for _, link := range statusLinks {
		if link.status != current {
			out = append(out, action{gap, link.text + what, m.linkTo(append([]string{"Cmd", link.command}, pairs...)...)})
			gap = " "
		} else if len(out) > 0 {
			gap = "  " // httpd keeps the spaces on both sides of an omitted link
		}
	}
	return out
}
