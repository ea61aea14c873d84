package sites

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// sessionInterval is the time between two requests of a session.
const sessionInterval = 250 * time.Millisecond

// A Session is a session whose client, replica and worker are in one site.
type Session struct {
	Replica, Worker string
	App             string // the context path

	// Send sends a GET request with the given request ID and session ID, and returns the worker that
	// responded successfully.
	Send func(id, session string) (worker string, err error)
	// HasEnded, if set, is called before each request.
	HasEnded func() bool
}

// Run records the session's requests as history.LocalSession operations, until ctx is done or the
// session has ended.
func (s Session) Run(ctx context.Context, record *history.Writer) {
	name, session := "user-of-"+s.Worker, "local."+s.Worker
	for syncutil.Sleep(ctx, sessionInterval) == nil && (s.HasEnded == nil || !s.HasEnded()) {
		o := history.Operation{Kind: history.LocalSession, Who: name, Via: s.Replica, What: "GET " + s.App + "/", Session: session, Began: time.Now(), Outcome: history.OK}
		o.ID = fmt.Sprintf("%s%s-%d", name, s.App, o.Began.UnixMilli())
		worker, err := s.Send(o.ID, session)
		if err != nil {
			o.Outcome, o.Note = history.Refused, err.Error()
		}
		o.Worker, o.Ended = worker, time.Now()
		record.Add(o)
	}
}
