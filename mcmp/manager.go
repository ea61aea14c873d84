package mcmp

import (
	"context"
	"io"
	"net"
	"time"

	"github.com/quorate/quorate/fsm"
)

// Shown is an answer to INFO or DUMP for another way than MCMP.
type Shown struct {
	Type  string // content type
	Body  []byte
	Stale bool // not confirmed by a quorum
	Age   time.Duration
	// Write writes the text. It is there if Body is nil: see Answer.
	Write func(io.Writer)
}

// Show returns the answer that a worker would get to INFO or DUMP now. method is one of these. It takes at
// most the reply budget.
func (s *Server) Show(ctx context.Context, method string, asXML bool) Shown {
	shown := s.Answer(ctx, method, asXML)
	if shown.Write != nil {
		shown.Body, shown.Write = text(shown.Write).bytes(), nil
	}
	return shown
}

// Answer is Show for a way that need not have a long text in one piece. The page /mod_cluster_manager is one.
func (s *Server) Answer(ctx context.Context, method string, asXML bool) Shown {
	rep := reply{}
	if method == methodDump {
		rep = s.dump(ctx, asXML)
	} else {
		rep = s.info(ctx, asXML, "")
	}
	return Shown{Type: rep.contentType(), Body: rep.body, Stale: rep.stale, Age: rep.age, Write: rep.long}
}

// signpost tells people who look for the manager page where it is. In httpd it has the port of the
// workers.
func (c *conn) signpost(method string) []byte {
	if c.s.c.Manager == nil || method != "GET" && method != "HEAD" {
		return nil
	}
	host, _, _ := net.SplitHostPort(c.LocalAddr().String())
	at := c.s.c.Manager(host)
	if at == "" {
		return nil
	}
	return []byte("This port accepts MCMP messages from workers. The manager page is at " + at + "\n")
}

// Info returns the answer to INFO for a state, as text. The counters are 0, because they belong to
// a replica and not to the state.
func Info(st *fsm.State) []byte {
	return infoText(told(st), func(fsm.JVMRoute) Counters { return Counters{} }).bytes()
}
