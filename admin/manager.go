package admin

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	_ "embed"
	"encoding/base64"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/webstyle"
)

// Manager is what the manager page of httpd needs. All funcs are required, and are called from
// many goroutines at once.
type Manager struct {
	CheckNonce bool // ignore parameters without the page's nonce
	AllowCmd   bool // show and obey links that change the state

	Replica string // name of this replica
	Version string // for the heading: quorate/VERSION

	// Read returns the newest state. If no majority can confirm one, it is the replica's own, and
	// how old it may be.
	Read func(ctx context.Context) (*fsm.State, time.Duration, error)
	// Show returns what INFO or DUMP answers to a worker.
	Show func(ctx context.Context, what string, asXML bool) Shown
	// Seen returns what this replica knows of a node.
	Seen func(n *fsm.Node) Seen
	// Requests counts the requests in flight for a context on this replica.
	Requests func(r fsm.JVMRoute, vhost int, p fsm.Path) int64
	// Propose writes a command to the log and returns when this replica has applied it.
	Propose func(ctx context.Context, c fsm.Command) (fsm.Result, error)
}

// Shown is the text of INFO or DUMP.
type Shown struct {
	Type  string // content type
	Body  []byte
	Stale bool // no majority has confirmed it
	Age   time.Duration
	// Write writes the text if Body is nil: one that is too long to keep.
	Write func(io.Writer)
}

// Seen is what one replica knows of a node besides the state.
type Seen struct {
	Node        *fsm.Node // by which this replica routes; while there is no leader it can differ from the state
	OK          bool      // it can be reached and is in service
	Status, Why string    // as in Worker
	Elected     int64
	Read        int64 // bytes received from it
	Transferred int64 // bytes sent to it
	Connected   int64 // requests in flight
}

// ManagerPath is that of the manager page.
const ManagerPath = "/mod_cluster-manager"

// managerPaths are the two spellings in httpd's manuals.
var managerPaths = [...]string{ManagerPath, "/mod_cluster_manager"}

var (
	//go:embed manager.html
	managerHTML string
	//go:embed manager.css
	managerCSS string

	managerStyle = webstyle.Pages + managerCSS
)

// manager answers the manager page.
type manager struct {
	Manager
	s      *Server
	nonce  string // the same until the process ends
	page   *template.Template
	policy string        // Content-Security-Policy
	turn   chan struct{} // full while an answer is made, see stream
}

func newManager(s *Server, c Manager) *manager {
	var id [16]byte
	rand.Read(id[:])
	hash := sha256.Sum256([]byte(managerStyle))
	return &manager{
		Manager: c,
		s:       s,
		turn:    make(chan struct{}, 1),
		nonce:   fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:]),
		page:    template.Must(template.New("page").Funcs(template.FuncMap{"readable": readable}).Parse(managerHTML)),
		policy: "default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(hash[:]) +
			"'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
	}
}

// ServeHTTP shows the page, and first runs the command in the query if the caller has the role for it.
func (m *manager) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.guard(w.Header())
	q, err := parseQuery(r.URL.RawQuery)
	if err != nil {
		m.fail(w, http.StatusBadRequest, "Bad request", err.Error())
		return
	}
	if m.CheckNonce && subtle.ConstantTimeCompare([]byte(q["nonce"]), []byte(m.nonce)) != 1 || elsewhere(r) && q.changes() {
		q = query{}
	}
	ctx, cancel := context.WithTimeout(r.Context(), budget)
	defer cancel()

	switch what := q.command(); {
	case what == "INFO" || what == "DUMP":
		m.refresh(w, q)
		m.show(ctx, w, what, strings.Contains(r.Header.Get("Accept"), "text/xml"))
		return
	case what != "" && r.Method == http.MethodGet: // a HEAD changes nothing
		user, ok := m.authorize(w, r, roleFor(what))
		if !ok {
			return
		}
		if err := m.run(ctx, user.name, q); err != nil {
			m.s.c.Log.WarnContext(ctx, "message refused", "source", source(user.name), "command", what, "type", err.kind, "error", err)
			w.Header().Set("Version", "0.2.1")
			w.Header().Set("Type", err.kind)
			w.Header().Set("Mess", err.Error())
			m.fail(w, http.StatusOK, "Command failed", err.Error())
			return
		}
	}
	m.refresh(w, q)
	m.list(ctx, w)
}

// guard forbids the browser to run scripts, to load or keep anything, and to tell other sites
// where it was.
func (m *manager) guard(h http.Header) {
	h.Set("Content-Security-Policy", m.policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "no-referrer") // the address has the nonce in it
	h.Set("Cache-Control", "no-store")
}

// authorize is the authorizer of the manager page. Its commands are GET requests, so without tokens the Host header
// is always checked.
func (m *manager) authorize(w http.ResponseWriter, r *http.Request, role string) (caller, bool) {
	if m.s.tokens.Load() == nil {
		return caller{name: remoteHost(r), role: roleAdmin}, m.s.checkHost(w, r)
	}
	w.Header().Set("WWW-Authenticate", basic)
	c, ok := m.s.authorizeToken(w, r, role)
	if ok {
		w.Header().Del("WWW-Authenticate")
	}
	return c, ok
}

// elsewhere says whether a browser came by a link or an image of another site. Such a request must
// not change anything, even if check_nonce is off.
func elsewhere(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	return site == "cross-site" || site == "same-site"
}

// refresh obeys the parameter of that name. The page that is loaded next has no command in its
// address, because the command would be repeated again and again.
func (m *manager) refresh(w http.ResponseWriter, q query) {
	text, ok := q["refresh"]
	if !ok {
		return
	}
	seconds, err := strconv.Atoi(text)
	if err != nil || seconds < 1 {
		seconds = 10
	}
	value := strconv.Itoa(seconds)
	if q.changes() {
		value += "; url=" + m.link("refresh", value)
	}
	w.Header().Set("Refresh", value)
}

// show answers exactly as INFO or DUMP would.
func (m *manager) show(ctx context.Context, w http.ResponseWriter, what string, asXML bool) {
	shown := m.Show(ctx, what, asXML)
	if shown.Stale {
		w.Header().Set("Age", strconv.Itoa(int(shown.Age.Seconds())))
	}
	if shown.Write == nil {
		send(w, http.StatusOK, shown.Type, shown.Body)
		return
	}
	m.stream(ctx, w, shown.Type, shown.Write)
}

func (m *manager) fail(w http.ResponseWriter, code int, title, mess string) {
	var b bytes.Buffer
	if err := m.write(&b, page{Failed: title, Mess: mess, Continue: m.link()}); err != nil {
		m.s.c.Log.Error("failed to render the manager page", "error", err)
	}
	send(w, code, htmlType, b.Bytes())
}

func (m *manager) list(ctx context.Context, w http.ResponseWriter) {
	st, age, err := m.Read(ctx)
	if err != nil {
		m.fail(w, http.StatusServiceUnavailable, "Service unavailable", err.Error())
		return
	}
	if age > 0 {
		w.Header().Set("Age", strconv.Itoa(int(age.Seconds())))
	}
	m.stream(ctx, w, htmlType, func(out io.Writer) {
		if err := m.write(out, m.model(st, age)); err != nil {
			m.s.c.Log.DebugContext(ctx, "failed to send the manager page", "error", err)
		}
	})
}

const htmlType = "text/html; charset=utf-8"

func (m *manager) write(w io.Writer, p page) error {
	p.Product, p.Replica, p.Style = "quorate/"+m.Version, m.Replica, template.CSS(managerStyle)
	return m.page.Execute(w, p)
}

func send(w http.ResponseWriter, code int, contentType string, body []byte) {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(code)
	w.Write(body) // it can only fail because the client is gone
}
