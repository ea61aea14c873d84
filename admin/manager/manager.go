package manager

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// Manager configures the httpd-compatible manager page. All callbacks are required and must be safe
// for concurrent use.
type Manager struct {
	CheckNonce bool // ignore query parameters unless they include the page's nonce
	AllowCmd   bool // show and execute the links that change state

	Replica string // name of this replica
	Version string // shown in the heading as quorate/VERSION

	// Read returns the latest state. Without a quorum it returns the local state and an upper bound
	// on its age.
	Read func(ctx context.Context) (*fsm.State, time.Duration, error)
	// Show returns the reply to INFO or DUMP, with the effective status of each context.
	Show func(ctx context.Context, what string, asXML bool) Shown
	// Seen returns this replica's runtime information about a node.
	Seen func(n *fsm.Node) Seen
	// Requests counts the requests in flight for a context on this replica.
	Requests func(r fsm.JVMRoute, vhost int, p fsm.Path) int64
	// Propose appends a command to the Raft log and returns once this replica has applied it.
	Propose func(ctx context.Context, c fsm.Command) (fsm.Result, error)
}

// Shown is the reply to INFO or DUMP.
type Shown struct {
	Type  string // content type
	Body  []byte
	Stale bool // the state was not confirmed by a quorum
	Age   time.Duration
	// Write streams the reply if Body is nil because the reply is too large to buffer.
	Write func(io.Writer)
}

// Seen is a replica's runtime information about a node, which is not part of the replicated state.
type Seen struct {
	Node        *fsm.Node // the node record used for routing; can differ from the replicated one while there is no leader
	OK          bool      // the node is reachable and in service
	Status, Why string    // same meaning as Worker.Status and Worker.Why
	Elected     int64
	Read        int64 // bytes received from the node
	Transferred int64 // bytes sent to the node
	Connected   int64 // requests in flight
}

// ManagerPath is the URL path of the manager page.
const ManagerPath = "/mod_cluster-manager"

// managerPaths holds both spellings of the manager page's path that appear in the httpd
// documentation.
var managerPaths = [...]string{ManagerPath, "/mod_cluster_manager"}

//go:embed manager.html
var managerHTML string

// manager serves the manager page.
type manager struct {
	Manager
	s         *Server
	nonce     string // constant for the lifetime of the process
	page      *template.Template
	path      string        // the URL path in links
	renderSem chan struct{} // semaphore held while a response is rendered; see manager.stream
}

func newManager(s *Server, c Manager) *manager {
	var id [16]byte
	rand.Read(id[:])
	return &manager{
		Manager:   c,
		s:         s,
		path:      ManagerPath,
		renderSem: make(chan struct{}, 1),
		nonce:     fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:]),
		page:      template.Must(template.New("page").Funcs(template.FuncMap{"readable": escapeInvisible, "href": hrefAttribute}).Parse(managerHTML)),
	}
}

// at returns the same page with links that start with the given path.
func (m *manager) at(path string) *manager {
	other := *m
	other.path = path
	return &other
}

// ServeHTTP serves the manager page. If the query contains a command and the caller has the
// required role, it runs the command first.
func (m *manager) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.setSecurityHeaders(w.Header())
	q, err := parseQuery(r.URL.RawQuery)
	if err != nil {
		m.serveError(w, http.StatusBadRequest, "Bad request", err.Error())
		return
	}
	hasWrongNonce := m.CheckNonce && subtle.ConstantTimeCompare([]byte(q["nonce"]), []byte(m.nonce)) != 1
	isCrossSiteChange := isCrossSite(r) && q.changesState()
	if hasWrongNonce || isCrossSiteChange {
		if q.command() != "" && isBrowser(r) {
			m.serveError(w, http.StatusForbidden, "Command ignored",
				"The link is from another site, another replica, or from before this replica's restart. Continue, and use the link on the current page.")
			return
		}
		q = query{}
	}
	ctx, cancel := context.WithTimeout(r.Context(), api.CommandTimeout)
	defer cancel()

	switch what := q.command(); {
	case what == "INFO" || what == "DUMP":
		m.setRefresh(w, q)
		m.serveInfo(ctx, w, what, strings.Contains(r.Header.Get("Accept"), "text/xml"))
		return
	case what != "": // also for HEAD, because scripts use curl -I
		user, err := m.authorize(w, r, permission{role: roleFor(what)})
		if err != nil {
			m.refuse(w, r, err)
			return
		}
		if err := m.execute(ctx, user.name, q); err != nil {
			m.s.cfg.Log.WarnContext(ctx, "message refused", "source", managerSource(user.name), "command", what, "type", err.kind, "error", err)
			w.Header().Set("Version", "0.2.1")
			w.Header().Set("Type", err.kind)
			w.Header().Set("Mess", err.Error())
			m.serveError(w, http.StatusOK, "Command failed", err.Error())
			return
		}
		if isBrowser(r) { // which would repeat the command on reload or Back
			http.Redirect(w, r, m.linkWithoutCommand(q), http.StatusSeeOther)
			return
		}
	}
	m.setRefresh(w, q)
	m.forRole(callerOf(r).role).serveNodes(ctx, w)
}

// forRole returns the same page, without the links to commands if the role may not use them.
func (m *manager) forRole(role string) *manager {
	other := *m
	other.AllowCmd = m.AllowCmd && api.RoleRank[role] >= api.RoleRank[api.RoleDrain]
	return &other
}

// refuse responds to a command for which the role is too low.
func (m *manager) refuse(w http.ResponseWriter, r *http.Request, err error) {
	if !isBrowser(r) {
		writeError(w, err)
		return
	}
	w.Header().Del("WWW-Authenticate") // the token is valid, and a prompt would hide the reason
	m.serveError(w, http.StatusForbidden, "Command refused", err.Error())
}

// isBrowser reports whether a browser is loading the response as a page. Scripts get httpd's responses,
// without redirects. Sec-Fetch-Mode is missing without TLS, and some libraries accept text/html.
func isBrowser(r *http.Request) bool {
	return r.Header.Get("Sec-Fetch-Mode") == "navigate" || r.Header.Get("Upgrade-Insecure-Requests") == "1"
}

// managerStyleHash allows the style element in manager.html.
const managerStyleHash = "sha256-O2y51FydzZnJuEDqOBBGHBr7n/L0069YYWjyvDoRohQ="

// setSecurityHeaders forbids scripts, external resources, framing, caching and the Referer header.
func (m *manager) setSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", "default-src 'none'; style-src '"+managerStyleHash+"'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "no-referrer") // the URL contains the nonce
	h.Set("Cache-Control", "no-store")
}

// authorize is the authorizer of the manager page. Its commands are GET requests, so without tokens the Host header
// is always checked.
func (m *manager) authorize(w http.ResponseWriter, r *http.Request, need permission) (caller, error) {
	if m.s.tokens.Load() == nil {
		role, err := m.s.roleWithoutToken(r, need)
		return caller{name: remoteHost(r), role: role}, cmp.Or(err, m.s.checkHost(r))
	}
	w.Header().Set("WWW-Authenticate", basicChallenge)
	c, err := m.s.authorizeToken(w, r, need)
	if err == nil {
		w.Header().Del("WWW-Authenticate")
	}
	return c, err
}

// isCrossSite reports whether a link or image on another site triggered the request. Such a request
// must not change anything, even if check_nonce is off.
func isCrossSite(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	return site == "cross-site" || site == "same-site"
}

// setRefresh sets the Refresh header from the "refresh" parameter. The refresh URL omits the
// command, which would otherwise run again on every reload.
func (m *manager) setRefresh(w http.ResponseWriter, q query) {
	text, ok := q["refresh"]
	if !ok {
		return
	}
	seconds, err := strconv.Atoi(text)
	if err != nil || seconds < 1 {
		seconds = 10
	}
	value := strconv.Itoa(seconds)
	if q.changesState() {
		value += "; url=" + m.linkTo("refresh", value)
	}
	w.Header().Set("Refresh", value)
}

// serveInfo responds with the reply to INFO or DUMP.
func (m *manager) serveInfo(ctx context.Context, w http.ResponseWriter, what string, asXML bool) {
	shown := m.Show(ctx, what, asXML)
	if shown.Stale {
		w.Header().Set("Age", strconv.Itoa(int(shown.Age.Seconds())))
	}
	if shown.Write == nil {
		writeBody(w, http.StatusOK, shown.Type, shown.Body)
		return
	}
	m.stream(ctx, w, shown.Type, shown.Write)
}

func (m *manager) serveError(w http.ResponseWriter, code int, title, mess string) {
	var b bytes.Buffer
	if err := m.render(&b, page{Failed: title, Mess: mess, Continue: m.linkTo()}); err != nil {
		m.s.cfg.Log.Error("failed to render the manager page", "error", err)
	}
	writeBody(w, code, htmlType, b.Bytes())
}

func (m *manager) serveNodes(ctx context.Context, w http.ResponseWriter) {
	st, age, err := m.Read(ctx)
	if err != nil {
		m.serveError(w, http.StatusServiceUnavailable, "Service unavailable", err.Error())
		return
	}
	if age > 0 {
		w.Header().Set("Age", strconv.Itoa(int(age.Seconds())))
	}
	m.stream(ctx, w, htmlType, func(out io.Writer) {
		if err := m.render(out, m.buildPage(st, age)); err != nil {
			m.s.cfg.Log.DebugContext(ctx, "failed to send the manager page", "error", err)
		}
	})
}

const htmlType = "text/html; charset=utf-8"

func (m *manager) render(w io.Writer, p page) error {
	p.Product, p.Replica = "quorate/"+m.Version, m.Replica
	return m.page.Execute(w, p)
}

func writeBody(w http.ResponseWriter, code int, contentType string, body []byte) {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(code)
	w.Write(body) // fails only if the client has disconnected
}
