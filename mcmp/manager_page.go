package mcmp

import (
	"context"
	"io"
	"net"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/managerview"
)

// Shown is an INFO or DUMP reply for use outside MCMP.
type Shown struct {
	Type  string // content type
	Body  []byte
	Stale bool // no quorum has confirmed the state that the reply shows
	Age   time.Duration
	// Write streams a large body. It is set instead of Body.
	Write func(io.Writer)
}

// Answer returns the current reply to the given method, INFO or DUMP, for the page /mod_cluster_manager.
// Unlike a reply to a worker, its statuses include drains and holds. It returns within Config.ReplyBudget.
func (s *Server) Answer(ctx context.Context, method string, asXML bool) Shown {
	st, rep := s.readState(ctx)
	if rep.stale && method != methodDump {
		st = s.cfg.Local()
	}
	nodes := st.LiveNodes()
	for i, n := range nodes {
		nodes[i] = managerview.Node(n)
	}
	if method == methodDump {
		rep = withDump(rep, asXML, st.Balancers(), nodes)
	} else {
		rep = s.withInfo(rep, asXML, nodes)
	}
	return Shown{Type: rep.contentType(), Body: rep.body, Stale: rep.stale, Age: rep.age, Write: rep.stream}
}

// managerPageHint returns a response body that points a browser to the manager page, or nil. With
// httpd, that page is on the MCMP port, so operators look for it here.
func (c *conn) managerPageHint(method string) []byte {
	if c.server.cfg.Manager == nil || (method != "GET" && method != "HEAD") {
		return nil
	}
	host, _, _ := net.SplitHostPort(c.LocalAddr().String())
	at := c.server.cfg.Manager(host)
	if at == "" {
		return nil
	}
	return []byte("This port accepts MCMP messages from workers. The manager page is at " + at + "\n")
}

// Info returns the text INFO reply for a state. The counters are 0, because they belong to a
// replica rather than to the state.
func Info(st *fsm.State) []byte {
	return infoText(infoNodes(st), func(fsm.JVMRoute) Counters { return Counters{} }).bytes()
}
