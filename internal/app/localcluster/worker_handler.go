package localcluster

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// ServeHTTP answers below each context:
//
//	/slow?for=2s    after that time, a minute at most
//	/echo           with the number of bytes that it was sent
//	/plain          with its name
//	/big            with a megabyte
//	anything else   with the visits of the session, which begins where there is none
//
// Every answer names the worker in X-Worker. The query can ask for trouble instead:
//
//	?do=slow&for=200ms       as /slow, on any page
//	?do=stream&for=1s        half of the answer at once, half later
//	?do=status&code=500      this status
//	?do=cut                  half of the answer, then the end of the connection
//	?do=garbage              no HTTP at all
func (w *Worker) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	if r.RequestURI == "*" {
		return
	}
	if w.Arrived != nil {
		defer w.Arrived(r)()
	}
	rw.Header().Set("X-Worker", w.Name)
	app := w.contextOf(r.URL.Path)
	if app == "" {
		http.NotFound(rw, r)
		return
	}
	defer w.MCMP.RequestFinished(app)
	w.Served.Add(1)
	switch page := r.URL.Path[strings.LastIndexByte(r.URL.Path, '/')+1:]; {
	case r.URL.Query().Has("do"):
		w.trouble(rw, r, app)
	case page == "slow":
		if d := w.wait(r); r.Context().Err() == nil {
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
		w.visit(rw, r, app)
	}
}

// wait takes the time that the query names, or until the client has gone.
func (w *Worker) wait(r *http.Request) time.Duration {
	d, err := time.ParseDuration(r.URL.Query().Get("for"))
	if err != nil || d < 0 || d > time.Minute {
		d = time.Second
	}
	select {
	case <-r.Context().Done():
	case <-time.After(d):
	}
	return d
}

func (w *Worker) trouble(rw http.ResponseWriter, r *http.Request, app string) {
	text := fmt.Sprintf("%s %s\n", w.Name, r.URL.Path)
	half := func() {
		w.session(rw, r, app)
		rw.Header().Set("Content-Length", strconv.Itoa(2*len(text)))
		io.WriteString(rw, text)
		rw.(http.Flusher).Flush()
	}
	switch r.URL.Query().Get("do") {
	case "slow":
		if w.wait(r); r.Context().Err() == nil {
			w.visit(rw, r, app)
		}
	case "stream":
		half()
		if w.wait(r); r.Context().Err() == nil {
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
		conn, _, err := rw.(http.Hijacker).Hijack()
		if err != nil {
			return
		}
		io.WriteString(conn, "no HTTP at all\r\n\r\n")
		conn.Close()
	default:
		http.Error(rw, "unknown value of the query parameter do", http.StatusBadRequest)
	}
}

// visit counts the visits of a session.
func (w *Worker) visit(rw http.ResponseWriter, r *http.Request, app string) {
	n := w.session(rw, r, app)
	fmt.Fprintf(rw, "worker %s, context %s, visit %d of this session\n", w.Name, app, n)
}

// maxSessions bounds what clients without cookies can make it remember.
const maxSessions = 10000

// session finds or begins the session of a request, and says how often it has been there.
func (w *Worker) session(rw http.ResponseWriter, r *http.Request, app string) (visits int) {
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

// contextOf is the context that a path belongs to, "" for none.
func (w *Worker) contextOf(path string) string {
	best := ""
	for _, c := range w.Contexts {
		if len(c) > len(best) && (path == c || c == "/" || strings.HasPrefix(path, c+"/")) {
			best = c
		}
	}
	return best
}
