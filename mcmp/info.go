package mcmp

import (
	"bytes"
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
)

// protocolVersion is the MCMP version that the server reports.
const protocolVersion = "0.2.1"

const xmlHeader = "<?xml version=\"1.0\" standalone=\"yes\" ?>\n"

// handleInfo builds the INFO reply from a single snapshot of the state, or of its local copy if there is no
// quorum.
func (s *Server) handleInfo(ctx context.Context, asXML bool, source string, req *request) reply {
	stored, rep := s.readState(ctx)
	st := stored
	if rep.stale {
		st = s.cfg.Local()
	}
	startsRegistration := req.worker && req.first && !asXML // a later INFO is a management query
	if startsRegistration && req.workerConn != nil {
		req.workerConn.info, req.workerConn.infoStale = st, rep.stale
	}
	var nodes []*fsm.Node
	switch only := fsm.JVMRoute(routeIn(req.body)); {
	case only != "":
		if n := localstate.Live(st, only); n != nil {
			nodes = append(nodes, n)
		}
	case startsRegistration:
		nodes = s.infoFilter.nodesFor(source, st)
	default:
		nodes = st.LiveNodes()
	}
	nodes = slices.DeleteFunc(nodes, req.grant.excludes)
	if rep.stale && startsRegistration {
		for i, n := range nodes {
			nodes[i] = withoutLocallyDisabled(n, stored.Node(n.Route))
		}
	}
	return s.withInfo(rep, asXML, withoutPartialVHosts(nodes))
}

// withInfo returns rep with the body of an INFO reply.
func (s *Server) withInfo(rep reply, asXML bool, nodes []*fsm.Node) reply {
	if rep.xml = asXML; asXML {
		rep.setBody(infoXML(nodes, s.cfg.Counters))
	} else {
		rep.setBody(infoText(nodes, s.cfg.Counters))
	}
	return rep
}

// withoutLocallyDisabled returns n without the contexts that are disabled in n but enabled in the stored node,
// which can be nil. If the commit of DISABLE-APP has timed out, the worker has dropped the STOP-APP that
// followed. It sends that for a context that INFO omits, but not for a disabled one.
func withoutLocallyDisabled(n, stored *fsm.Node) *fsm.Node {
	if stored == nil || stored == n {
		return n
	}
	n, stored = n.AsRegistered(), stored.AsRegistered()
	shown := *n
	shown.VHosts = slices.Clone(n.VHosts)
	for i := range shown.VHosts {
		v := &shown.VHosts[i]
		v.Contexts = slices.DeleteFunc(slices.Clone(v.Contexts), func(c fsm.Context) bool {
			if c.Status != fsm.Disabled || len(v.Aliases) == 0 {
				return false
			}
			known := stored.Context(v.Aliases[0], c.Path)
			return known != nil && known.Status == fsm.Enabled
		})
	}
	return &shown
}

// infoNodes returns all nodes as INFO lists them.
func infoNodes(st *fsm.State) []*fsm.Node { return withoutPartialVHosts(st.LiveNodes()) }

// withoutPartialVHosts omits the virtual hosts that are incomplete because they exceed a limit. If
// INFO listed an incomplete set of aliases, the worker would remove itself and register again after
// every INFO. With the virtual host omitted, the worker only enables its contexts again.
func withoutPartialVHosts(nodes []*fsm.Node) []*fsm.Node {
	partial := func(v fsm.VHost) bool { return v.Partial }
	for i, n := range nodes {
		n = n.AsRegistered()
		if slices.ContainsFunc(n.VHosts, partial) {
			shown := *n
			shown.VHosts = slices.DeleteFunc(slices.Clone(n.VHosts), partial)
			nodes[i] = &shown
		}
	}
	return nodes
}

// toSeconds converts milliseconds to seconds, the unit of Ping, Ttl and Timeout in replies.
func toSeconds(ms int64) int64 { return ms / millisPerSecond }

// infoText returns a writer for the text form of INFO: the Node lines, a Vhost line for each alias,
// and then the Context lines. The last number in brackets is the row's index in its section.
func infoText(nodes []*fsm.Node, counters func(fsm.JVMRoute) Counters) bodyWriter {
	counted := countersOf(nodes, counters)
	return func(w io.Writer) { writeInfo(w, nodes, counted) }
}

func writeInfo(w io.Writer, nodes []*fsm.Node, counted []Counters) {
	for i, n := range nodes {
		c, k := &n.Config, &counted[i]
		fmt.Fprintf(w, "Node: [%d],Name: %s,Balancer: %s,LBGroup: %s,Host: %s,Port: %d,Type: %s,"+
			"Flushpackets: %s,Flushwait: %d,Ping: %d,Smax: %d,Ttl: %d,"+
			"Elected: %d,Read: %d,Transfered: %d,Connected: %d,Load: %d\n",
			n.Number, n.Route, c.Balancer, c.Domain, c.Host, c.Port, c.Type,
			flushWords[c.FlushPackets], c.FlushWait, toSeconds(c.Ping), c.Smax, toSeconds(c.TTL),
			k.Elected, k.Read, k.Transferred, k.Connected, n.Load)
	}
	// Vhost and Context lines make up most of the reply, so build them without the overhead of
	// package fmt.
	var b []byte
	eachAlias(nodes, func(row int, n *fsm.Node, v *fsm.VHost, alias string) {
		b = appendRowID(append(b[:0], "Vhost: "...), n, v, row)
		b = append(append(b, ", Alias: "...), alias...)
		w.Write(append(b, '\n'))
	})
	eachContext(nodes, func(row int, n *fsm.Node, v *fsm.VHost, c *fsm.Context) {
		b = appendRowID(append(b[:0], "Context: "...), n, v, row)
		b = append(append(b, ", Context: "...), c.Path...)
		b = append(append(b, ", Status: "...), c.Status.String()...)
		w.Write(append(b, '\n'))
	})
}

// appendRowID appends [NODE:VHOST:ROW].
func appendRowID(b []byte, n *fsm.Node, v *fsm.VHost, row int) []byte {
	b = strconv.AppendInt(append(b, '['), n.Number, 10)
	b = strconv.AppendInt(append(b, ':'), int64(v.ID), 10)
	b = strconv.AppendInt(append(b, ':'), int64(row), 10)
	return append(b, ']')
}

// countersOf returns a snapshot of the nodes' counters, so that a bodyWriter's output is
// repeatable.
func countersOf(nodes []*fsm.Node, counters func(fsm.JVMRoute) Counters) []Counters {
	list := make([]Counters, len(nodes))
	for i, n := range nodes {
		list[i] = counters(n.Route)
	}
	return list
}

// infoXML returns a writer for the XML form of INFO, which is a single line after the XML
// declaration.
func infoXML(nodes []*fsm.Node, counters func(fsm.JVMRoute) Counters) bodyWriter {
	counted := countersOf(nodes, counters)
	return func(w io.Writer) { writeInfoXML(w, nodes, counted) }
}

func writeInfoXML(w io.Writer, nodes []*fsm.Node, counted []Counters) {
	io.WriteString(w, xmlHeader+"<Info><Nodes>")
	for i, n := range nodes {
		c, k := &n.Config, &counted[i]
		fmt.Fprintf(w, `<Node id="%d" name="%s"><Balancer>%s</Balancer><LBGroup>%s</LBGroup>`+
			`<Host>%s</Host><Port>%d</Port><Type>%s</Type>`+
			`<Flushpackets>%s</Flushpackets><Flushwait>%d</Flushwait><Ping>%d</Ping><Smax>%d</Smax><Ttl>%d</Ttl>`+
			`<Elected>%d</Elected><Read>%d</Read><Transfered>%d</Transfered><Connected>%d</Connected><Load>%d</Load></Node>`,
			n.Number, escapeXML(string(n.Route)), escapeXML(c.Balancer), escapeXML(c.Domain),
			escapeXML(c.Host), c.Port, escapeXML(c.Type),
			flushWords[c.FlushPackets], c.FlushWait, toSeconds(c.Ping), c.Smax, toSeconds(c.TTL),
			k.Elected, k.Read, k.Transferred, k.Connected, n.Load)
	}
	io.WriteString(w, "</Nodes><Vhosts>")
	eachAlias(nodes, func(_ int, n *fsm.Node, v *fsm.VHost, alias string) {
		fmt.Fprintf(w, `<Vhost id="%d" alias="%s"><Node id="%d"/></Vhost>`, v.ID, escapeXML(alias), n.Number)
	})
	io.WriteString(w, "</Vhosts><Contexts>")
	eachContext(nodes, func(row int, n *fsm.Node, v *fsm.VHost, c *fsm.Context) {
		fmt.Fprintf(w, `<Context id="%d"><Status id="%d">%s</Status><Context>%s</Context><Node id="%d"/><Vhost id="%d"/></Context>`,
			row, c.Status, c.Status, escapeXML(string(c.Path)), n.Number, v.ID)
	})
	io.WriteString(w, "</Contexts></Info>")
}

// eachAlias calls visit for each alias in the order of INFO, numbered from 0.
func eachAlias(nodes []*fsm.Node, visit func(row int, n *fsm.Node, v *fsm.VHost, alias string)) {
	row := 0
	for _, n := range nodes {
		n = n.AsRegistered()
		for i := range n.VHosts {
			for _, a := range n.VHosts[i].Aliases {
				visit(row, n, &n.VHosts[i], a)
				row++
			}
		}
	}
}

// eachContext calls visit for each context in the order of INFO, numbered from 0.
func eachContext(nodes []*fsm.Node, visit func(row int, n *fsm.Node, v *fsm.VHost, c *fsm.Context)) {
	row := 0
	for _, n := range nodes {
		n = n.AsRegistered()
		for i := range n.VHosts {
			for j := range n.VHosts[i].Contexts {
				visit(row, n, &n.VHosts[i], &n.VHosts[i].Contexts[j])
				row++
			}
		}
	}
}

// escapeXML escapes s for use in XML text and attributes.
func escapeXML(s string) string {
	var b bytes.Buffer
	xml.EscapeText(&b, []byte(s))
	return b.String()
}
