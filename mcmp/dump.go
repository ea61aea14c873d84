package mcmp

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/quorate/quorate/fsm"
)

// handleDump replies to DUMP with the tables in the format of mod_proxy_cluster.
func (s *Server) handleDump(ctx context.Context, asXML bool, g grant) reply {
	st, rep := s.readState(ctx)
	balancers := slices.DeleteFunc(st.Balancers(), func(b *fsm.Balancer) bool { return !g.covers(b.Name) })
	nodes := slices.DeleteFunc(st.LiveNodes(), g.excludes)
	return withDump(rep, asXML, balancers, nodes)
}

// withDump returns rep with the body of a DUMP reply.
func withDump(rep reply, asXML bool, balancers []*fsm.Balancer, nodes []*fsm.Node) reply {
	if rep.xml = asXML; asXML {
		rep.setBody(func(w io.Writer) { dumpXML(w, balancers, nodes) })
	} else {
		rep.setBody(func(w io.Writer) { dumpText(w, balancers, nodes) })
	}
	return rep
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

func dumpText(w io.Writer, balancers []*fsm.Balancer, nodes []*fsm.Node) {
	for i, l := range balancers {
		fmt.Fprintf(w, "balancer: [%d] Name: %s Sticky: %d [%s]/[%s] remove: %d force: %d Timeout: %d maxAttempts: %d\n",
			i, l.Name, boolToInt(l.Sticky), l.Cookie, l.PathParam, boolToInt(l.StickyDrop), boolToInt(l.StickyForce), l.WaitWorker, l.MaxAttempts)
	}
	for _, n := range nodes {
		c := &n.Config
		fmt.Fprintf(w, "node: [%d:%d],Balancer: %s,JVMRoute: %s,LBGroup: [%s],Host: %s,Port: %d,Type: %s,"+
			"flushpackets: %d,flushwait: %d,ping: %d,smax: %d,ttl: %d,timeout: %d\n",
			n.Number, n.Number, c.Balancer, n.Route, c.Domain, c.Host, c.Port, c.Type,
			c.FlushPackets, c.FlushWait, toSeconds(c.Ping), c.Smax, toSeconds(c.TTL), toSeconds(c.Timeout))
	}
	eachAlias(nodes, func(row int, n *fsm.Node, v *fsm.VHost, alias string) {
		fmt.Fprintf(w, "host: %d [%s] vhost: %d node: %d\n", row, alias, v.ID, n.Number)
	})
	eachContext(nodes, func(row int, n *fsm.Node, v *fsm.VHost, c *fsm.Context) {
		fmt.Fprintf(w, "context: %d [%s] vhost: %d node: %d status: %d\n", row, c.Path, v.ID, n.Number, c.Status)
	})
}

func dumpXML(w io.Writer, balancers []*fsm.Balancer, nodes []*fsm.Node) {
	io.WriteString(w, xmlHeader+"<Dump><Balancers>")
	for i, l := range balancers {
		fmt.Fprintf(w, `<Balancer id="%d" name="%s"><StickySession><Enabled>%d</Enabled><Cookie>%s</Cookie><Path>%s</Path>`+
			`<Remove>%d</Remove><Force>%d</Force></StickySession><Timeout>%d</Timeout><MaxAttempts>%d</MaxAttempts></Balancer>`,
			i, escapeXML(l.Name), boolToInt(l.Sticky), escapeXML(l.Cookie), escapeXML(l.PathParam),
			boolToInt(l.StickyDrop), boolToInt(l.StickyForce), l.WaitWorker, l.MaxAttempts)
	}
	io.WriteString(w, "</Balancers><Nodes>")
	for _, n := range nodes {
		c := &n.Config
		fmt.Fprintf(w, `<Node id="%d"><Balancer>%s</Balancer><JVMRoute>%s</JVMRoute><LBGroup>%s</LBGroup>`+
			`<Host>%s</Host><Port>%d</Port><Type>%s</Type><FlushPackets>%d</FlushPackets><FlushWait>%d</FlushWait>`+
			`<Ping>%d</Ping><Smax>%d</Smax><Ttl>%d</Ttl><Timeout>%d</Timeout></Node>`,
			n.Number, escapeXML(c.Balancer), escapeXML(string(n.Route)), escapeXML(c.Domain),
			escapeXML(c.Host), c.Port, escapeXML(c.Type), c.FlushPackets, c.FlushWait,
			toSeconds(c.Ping), c.Smax, toSeconds(c.TTL), toSeconds(c.Timeout))
	}
	io.WriteString(w, "</Nodes><Hosts>")
	eachAlias(nodes, func(row int, n *fsm.Node, v *fsm.VHost, alias string) {
		fmt.Fprintf(w, `<Host id="%d" alias="%s"><Vhost>%d</Vhost><Node>%d</Node></Host>`, row, escapeXML(alias), v.ID, n.Number)
	})
	io.WriteString(w, "</Hosts><Contexts>")
	eachContext(nodes, func(row int, n *fsm.Node, v *fsm.VHost, c *fsm.Context) {
		fmt.Fprintf(w, `<Context id="%d" path="%s"><Vhost>%d</Vhost><Node>%d</Node><Status id="%d">%s</Status></Context>`,
			row, escapeXML(string(c.Path)), v.ID, n.Number, c.Status, c.Status)
	})
	io.WriteString(w, "</Contexts></Dump>")
}

func (s *Server) handleVersion(asXML bool) reply {
	if asXML {
		return reply{xml: true, body: []byte(xmlHeader + "<version><release>quorate/" + escapeXML(s.cfg.Version) +
			"</release><protocol>" + protocolVersion + "</protocol></version>\n")}
	}
	return reply{body: []byte("release: quorate/" + s.cfg.Version + ", protocol: " + protocolVersion + "\n")}
}
