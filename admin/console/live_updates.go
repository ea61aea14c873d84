package console

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

// liveParts lists the parts of a page that receive live updates. Each name is both an element ID
// and a template name.
var liveParts = []string{"main", "state", "lost"}

// After each update, a page pauses for pauseFactor times the rendering time. An open page therefore
// uses at most 1% of a CPU, even with 25,000 applications. maxPause limits how stale the page can
// get on an overloaded host.
const (
	pauseFactor = 99
	maxPause    = 10 * time.Second
)

// streamUpdates keeps an open page up to date with server-sent events. Every second it sends a
// heartbeat, followed by the parts of the page that have changed. The script requests the stream
// from the page's own URL and closes it while the page is hidden.
func (c *Console) streamUpdates(w http.ResponseWriter, q *request) {
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Time{}) // the stream outlasts the server's read timeout
	w.Header().Set("Content-Type", "text/event-stream")
	if q.Method == http.MethodHead {
		return
	}
	fmt.Fprint(w, "retry: 1000\n") // reconnection delay in milliseconds
	beat := time.NewTicker(time.Second)
	defer beat.Stop()
	var next time.Time
	for last := map[string][]byte{}; ; {
		if writeEvent(w, "beat", c.Build()) != nil || control.Flush() != nil {
			return
		}
		if began := time.Now(); !began.Before(next) {
			if c.sendChangedParts(w, q, last) && control.Flush() != nil {
				return
			}
			// Only pages with a menu entry are throttled. Dialogs are exempt, because they use
			// little CPU (they mostly wait for other replicas) and show a countdown in seconds.
			if q.Page.Menu != "" {
				next = time.Now().Add(min(pauseFactor*time.Since(began), maxPause))
			}
		}
		select {
		case <-beat.C:
		case <-q.Context().Done():
			return
		}
	}
}

// sendChangedParts sends the page parts that differ from their previously sent versions in the last
// argument, and reports whether it sent any.
func (c *Console) sendChangedParts(w http.ResponseWriter, q *request, last map[string][]byte) (sent bool) {
	parts := liveParts
	if q.isSnapshot() {
		parts, q.cachedTraffic = liveParts[1:], nil
	} else if err := q.load(); err != nil {
		c.Log.Debug("failed to refresh a console page", "path", q.URL.Path, "error", err)
		return false
	}
	for _, part := range parts {
		text, err := c.renderTemplate(q, q.Page.Name, part)
		if err != nil {
			c.Log.Warn("failed to refresh a console page", "path", q.URL.Path, "error", err)
		} else if !bytes.Equal(text, last[part]) {
			last[part], sent = text, true
			_ = writeEvent(w, part, string(text)) // the next flush detects a disconnected client
		}
	}
	return sent
}

// writeEvent writes a server-sent event. The data is encoded as JSON, which contains no line
// breaks.
func writeEvent(w http.ResponseWriter, event string, data any) error {
	text, err := json.Marshal(data)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "event: %s\ndata: %s\n\n", event, text)
	return err
}
