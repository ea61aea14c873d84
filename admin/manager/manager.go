// Package manager serves the httpd-compatible manager page on the admin port. Package admin handles authorization.
package manager

import (
	"bytes"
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

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/admin/control/query"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/mcmp"
)

// Config configures the page. All callbacks are required and must be safe for concurrent use.
type Config struct {
	CheckNonce bool   // ignore query parameters unless they include the page's nonce
	AllowCmd   bool   // show and execute the links that change state
	Version    string // shown in the heading as quorate/VERSION
	Control    *control.Control

	// Show returns the reply to INFO or DUMP, with the effective status of each context.
	Show func(ctx context.Context, what string, asXML bool) mcmp.Shown
	// Seen returns this replica's runtime information about a node.
	Seen func(n *fsm.Node) query.Seen
	// Requests counts the requests in flight for a context on this replica.
	Requests func(r fsm.JVMRoute, vhost int, p fsm.Path) int64
}

// Pages returns all handlers, keyed by ServeMux pattern. The caller must ensure that clients have the view role. A
// command in the query requires a higher role; see roleFor.
func Pages(c Config) map[string]http.Handler {
	m, all := newManager(c), map[string]http.Handler{}
	for _, path := range managerPaths {
		all["GET "+path] = m.at(path)
		all["GET "+path+"/{$}"] = m.at(path + "/")
	}
	return all
}

// managerPaths holds both spellings of the manager page's path that appear in the httpd
// documentation.
var managerPaths = [...]string{admin.ManagerPath, "/mod_cluster_manager"}

//go:embed manager.html
var managerHTML string

// manager serves the manager page.
type manager struct {
	Config
	nonce     string // constant for the lifetime of the process
	page      *template.Template
	path      string        // the URL path in links
	renderSem chan struct{} // semaphore held while a response is rendered; see manager.stream
}

func newManager(c Config) *manager {
	var id [16]byte
	rand.Read(id[:])
	return &manager{
		Config:    c,
		path:      admin.ManagerPath,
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
		q = parameters{}
	}
	ctx, cancel := context.WithTimeout(r.Context(), api.CommandTimeout)
	defer cancel()

	switch what := q.command(); {
	case what == "INFO" || what == "DUMP":
		m.setRefresh(w, q)
		m.serveInfo(ctx, w, what, strings.Contains(r.Header.Get("Accept"), "text/xml"))
		return
	case what != "": // also for HEAD, because scripts use curl -I
		user, err := admin.Authorize(w, r, roleFor(what))
		if err != nil {
			m.refuse(w, r, err)
			return
		}
		user.Source = "manager:" + user.Name
		if err := m.execute(ctx, user, q); err != nil {
			m.Control.Log.WarnContext(ctx, "message refused", "source", user.Source, "command", what, "type", err.kind, "error", err)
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
	_, role := admin.UserOf(r)
	m.forRole(role).serveNodes(ctx, w)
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
		admin.WriteError(w, err)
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

// isCrossSite reports whether a link or image on another site triggered the request. Such a request
// must not change anything, even if check_nonce is off.
func isCrossSite(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	return site == "cross-site" || site == "same-site"
}

// setRefresh sets the Refresh header from the "refresh" parameter. The refresh URL omits the
// command, which would otherwise run again on every reload.
func (m *manager) setRefresh(w http.ResponseWriter, q parameters) {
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
		m.Control.Log.Error("failed to render the manager page", "error", err)
	}
	writeBody(w, code, htmlType, b.Bytes())
}

func (m *manager) serveNodes(ctx context.Context, w http.ResponseWriter) {
	st, age := m.Control.Raft.ReadLatest(ctx)
	if age > 0 {
		w.Header().Set("Age", strconv.Itoa(int(age.Seconds())))
	}
	m.stream(ctx, w, htmlType, func(out io.Writer) {
		if err := m.render(out, m.buildPage(st, age)); err != nil {
			m.Control.Log.DebugContext(ctx, "failed to send the manager page", "error", err)
		}
	})
}

const htmlType = "text/html; charset=utf-8"

func (m *manager) render(w io.Writer, p page) error {
	p.Product, p.Replica = "quorate/"+m.Version, m.Control.Replica
	return m.page.Execute(w, p)
}

func writeBody(w http.ResponseWriter, code int, contentType string, body []byte) {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(code)
	w.Write(body) // fails only if the client has disconnected
}
