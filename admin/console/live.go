package console

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

// live are the parts of a page that are kept up to date: the ids of their elements, and the names of their templates.
var live = []string{"main", "state", "lost"}

// After a page was renewed it rests for restFactor times as long as that took. So an open page takes at most a hundredth of
// a processor, also that of 25,000 applications. On a machine that is too busy for that, what it shows is at most as old as
// restMost.
const (
	restFactor = 99
	restMost   = 10 * time.Second
)

// follow keeps an open page up to date by server-sent events. Each second it sends a beat, so that the page
// knows that this replica lives, and then the parts of the page that have changed. The script
// asks at the page's own address, and closes the stream while nobody looks.
func (c *Console) follow(w http.ResponseWriter, q *request) {
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Time{}) // the answer takes longer than the server's time-out for a request
	w.Header().Set("Content-Type", "text/event-stream")
	if q.Method == http.MethodHead {
		return
	}
	fmt.Fprint(w, "retry: 1000\n") // how long the browser waits before it comes back
	beat := time.NewTicker(time.Second)
	defer beat.Stop()
	var next time.Time
	for last := map[string][]byte{}; ; {
		if send(w, "beat", c.Build()) != nil || control.Flush() != nil {
			return
		}
		if began := time.Now(); !began.Before(next) {
			if c.renew(w, q, last) && control.Flush() != nil {
				return
			}
			if q.Page.Menu != "" { // a dialog mostly waits for other replicas, and people count on its seconds
				next = time.Now().Add(min(restFactor*time.Since(began), restMost))
			}
		}
		select {
		case <-beat.C:
		case <-q.Context().Done():
			return
		}
	}
}

// renew sends the parts that are not as they were sent last, and says whether there were any.
func (c *Console) renew(w http.ResponseWriter, q *request, last map[string][]byte) (sent bool) {
	var err error
	if q.Body, err = q.Page.show(q); err != nil {
		c.Log.Debug("console page not renewed", "path", q.URL.Path, "error", err)
		return false
	}
	for _, part := range live {
		text, err := c.write(q, q.Page.Name, part)
		if err != nil {
			c.Log.Warn("console page not renewed", "path", q.URL.Path, "error", err)
		} else if !bytes.Equal(text, last[part]) {
			last[part], sent = text, true
			_ = send(w, part, string(text)) // the next flush finds out that nobody listens any more
		}
	}
	return sent
}

// send writes an event. Its data is JSON, which has no line breaks.
func send(w http.ResponseWriter, event string, data any) error {
	text, err := json.Marshal(data)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "event: %s\ndata: %s\n\n", event, text)
	return err
}
