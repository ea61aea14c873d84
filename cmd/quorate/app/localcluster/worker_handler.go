package localcluster

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

// ServeHTTP serves these paths under each context:
//
//	/slow?for=2s    responds after that time, at most a minute
//	/echo           returns the size of the request body
//	/plain          returns the worker's name
//	/big            returns a megabyte
//	anything else   returns the session's request count, starting a session if needed
//
// Every response has the worker's name in X-Worker. The query can request a fault instead:
//
//	?do=slow&for=200ms       like /slow, on any path
//	?do=stream&for=1s        half of the response immediately, the rest later
//	?do=status&code=500      the given status
//	?do=cut                  half of the response, then the connection closes
//	?do=garbage              a response that is not HTTP
func (w *Worker) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	if r.RequestURI == "*" {
		return
	}
	if w.Arrived != nil {
		defer w.Arrived(r)()
	}
	rw.Header().Set("X-Worker", w.Name)
	rw.Header().Set("X-Request-Id", r.Header.Get("X-Request-Id"))
	app := w.contextOf(r.URL.Path)
	if app == "" {
		w.Outside.ServeHTTP(rw, r)
		return
	}
	defer w.MCMP.RequestFinished(app)
	w.Served.Add(1)
	switch _, page, _ := strings.CutLast(r.URL.Path, "/"); {
	case w.Intercept != nil && w.Intercept(rw, r):
	case r.URL.Query().Has("do"):
		w.serveFault(rw, r, app)
	case page == "slow":
		if d := w.sleepAsRequested(r); r.Context().Err() == nil {
			fmt.Fprintf(rw, "%s took %s\n", w.Name, d)
		}
	case page == "echo":
		n, err := io.Copy(io.Discard, http.MaxBytesReader(rw, r.Body, 64<<20))
		if err != nil {
			return
		}
		fmt.Fprintf(rw, "%s read %d bytes\n", w.Name, n)
	case page == "plain":
		fmt.Fprintf(rw, "%s\n", w.Name)
	case page == "big":
		piece := make([]byte, 16<<10)
		rw.Header().Set("Content-Length", strconv.Itoa(64*len(piece)))
		for range 64 {
			if _, err := rw.Write(piece); err != nil {
				return
			}
		}
	default:
		w.serveVisitCount(rw, r, app)
	}
}

// sleepAsRequested waits for the duration in the query, or until the client disconnects.
func (w *Worker) sleepAsRequested(r *http.Request) time.Duration {
	d, err := time.ParseDuration(r.URL.Query().Get("for"))
	if err != nil || d < 0 || d > time.Minute {
		d = time.Second
	}
	_ = syncutil.Sleep(r.Context(), d) // the response to a client that has left is discarded
	return d
}

func (w *Worker) serveFault(rw http.ResponseWriter, r *http.Request, app string) {
	text := fmt.Sprintf("%s %s\n", w.Name, r.URL.Path)
	half := func() {
		w.touchSession(rw, r, app)
		rw.Header().Set("Content-Length", strconv.Itoa(2*len(text)))
		io.WriteString(rw, text)
		rw.(http.Flusher).Flush()
	}
	switch r.URL.Query().Get("do") {
	case "slow":
		if w.sleepAsRequested(r); r.Context().Err() == nil {
			w.serveVisitCount(rw, r, app)
		}
	case "stream":
		half()
		if w.sleepAsRequested(r); r.Context().Err() == nil {
			io.WriteString(rw, text)
		}
	case "status":
		code, err := strconv.Atoi(r.URL.Query().Get("code"))
		if err != nil {
			code = http.StatusInternalServerError
		}
		rw.WriteHeader(code)
		io.WriteString(rw, text)
	case "cut":
		half()
		panic(http.ErrAbortHandler)
	case "garbage":
		conn, _, err := http.NewResponseController(rw).Hijack()
		if err != nil {
			return
		}
		io.WriteString(conn, "no HTTP at all\r\n\r\n")
		conn.Close()
	default:
		http.Error(rw, "unknown value of the query parameter do", http.StatusBadRequest)
	}
}

// serveVisitCount responds with the number of requests in the session.
func (w *Worker) serveVisitCount(rw http.ResponseWriter, r *http.Request, app string) {
	n := w.touchSession(rw, r, app)
	fmt.Fprintf(rw, "worker %s, context %s, visit %d of this session\n", w.Name, app, n)
}

// maxSessions limits the memory that clients without cookies can consume.
const maxSessions = 10000

// touchSession finds or starts the request's session, and returns its request count.
func (w *Worker) touchSession(rw http.ResponseWriter, r *http.Request, app string) (visits int) {
	id := ""
	if c, err := r.Cookie("JSESSIONID"); err == nil {
		id = c.Value
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	n := w.sessions[id]
	if n == 0 {
		id = rand.Text() + "." + w.Name
		if len(w.sessions) >= maxSessions {
			clear(w.sessions)
		}
		http.SetCookie(rw, &http.Cookie{Name: "JSESSIONID", Value: id, Path: app, HttpOnly: true})
	}
	w.sessions[id] = n + 1
	return n + 1
}

// contextOf returns the context that path belongs to, or "" if there is none.
func (w *Worker) contextOf(path string) string {
	best := ""
	for _, c := range w.Contexts {
		if len(c) > len(best) && (path == c || c == "/" || strings.HasPrefix(path, c+"/")) {
			best = c
		}
	}
	return best
}
