// Package console implements the web console on the admin port. Pages are rendered on the server
// from the same data that the API returns. Package admin handles authorization.
//
//	console.go                Config, the page table and request handling
//	live_updates.go           live updates of open pages
//	template_funcs.go         formatting of times, numbers and links
//	overview.go, ...          the data of one page each; its template is overview.html, ...
//	layout.html, *.css, *.js  shared by all pages
//	other *.html              partials that any page can use: {{template "chart" .}}
package console

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"hash/crc32"
	"html/template"
	"io/fs"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/webstyle"
)

// Config provides the data for the pages. All callbacks are required unless noted otherwise, and must be safe for
// concurrent use. They return an api.InvalidRequestError if a parameter in the page's URL is
// invalid.
type Config struct {
	Replica string // name of this replica
	Version string
	Manager string // URL of the manager page; empty if it is disabled
	Log     *slog.Logger

	// HeadlineParts returns the state of the cluster, such as "Healthy", and the sentence that explains it. Both stay
	// the same while nothing happens.
	HeadlineParts func(*api.Status) (state, rest string)
	// MayStop reports whether a replica can be stopped safely now, and describes the impact on
	// clients and workers. The description is empty if the impact is unknown.
	MayStop func(*api.Status, *api.Replica) (safe bool, what string)
	// Registering describes this replica's MCMP listeners.
	Registering func() Registering

	Status    func() api.Status
	Workers   func() api.Workers
	WorkersAt func(moment string) (api.Workers, error)
	StatusAt  func(moment string) (api.Status, error)
	Moment    func(moment string) (api.Moment, error)
	History   func(api.HistoryQuery) (api.History, error)
	Changes   func(from, to string, loads bool, d fsm.Disclosure) (api.Changes, error)
	Why       func(api.WhyRequest) (api.Why, error)
	Settings  func(moment string, d fsm.Disclosure) (api.SharedKeys, error) // the moment argument is a log index or time; "" means now
	Drained   func(ctx context.Context, route fsm.JVMRoute, id appid.ID) api.Drain
	Traffic   func(context.Context) api.TrafficHistory

	// SettingsHistory returns the latest changes of the shared settings, and can omit old changes.
	SettingsHistory func(limit int, withDiff bool, d fsm.Disclosure) api.SettingsHistory

	// Requests and Request are as in query.Service, and Counters collects the counters of all replicas.
	Requests func(context.Context, url.Values) (requestlog.Result, error)
	Request  func(ctx context.Context, id string) (api.RequestReport, error)
	Counters func(context.Context, counters.Query) []counters.Replica

	// UnservedWithout returns the paths of the applications that would accept no new sessions if a worker
	// were drained. A non-empty path or alias limits the drain.
	UnservedWithout func(worker, path, alias string, others ...string) []string
}

// Registering describes how workers register with a replica.
type Registering struct {
	Host  string // address of this host, used for listeners on a wildcard address
	TLS   bool   // the first listener uses TLS
	Token bool   // the proxyURL path must start with a token
}

// page is one of the console's pages.
type page struct {
	Name, Path, Title string // Name is the template name, and Path a ServeMux pattern
	Menu              string // name of the menu entry that the page belongs to
	load              func(*request) (any, error)
}

func (c *Console) pageTable() []page {
	return []page{
		{"overview", "/", "Overview", "overview", c.loadOverview},
		{"workers", "/workers", "Workers", "workers", c.loadWorkers},
		{"worker", "/workers/{route}", "Worker", "workers", c.loadWorker},
		{"applications", "/applications", "Applications", "applications", c.loadApplications},
		{"application", "/application", "Application", "applications", c.loadApplication},
		{"requests", "/requests", "Requests", "requests", c.loadRequests},
		{"request", "/requests/{id}", "Request", "requests", c.loadRequest},
		{"rules", "/rules", "Rules", "rules", c.loadRules},
		{"rollouts", "/rollouts", "Rollouts", "rollouts", c.loadRollouts},
		{"floating_ips", "/floating-ips", "Floating IPs", "floating_ips", c.loadFloatingIPs},
		{"certificates", "/certificates", "Certificates", "certificates", c.loadCertificates},
		{"why", "/why", "Trace request", "why", c.loadWhy},
		{"history", "/time", "History", "history", c.loadHistory},
		{"compare", "/compare", "Compare", "history", c.loadCompare},
		{"settings", "/settings", "Settings", "settings", c.loadSettings},
		{"setting_dialog", "/settings/change", "Change a shared setting", "settings", c.loadSettingDialog},
		{"settings_undo", "/settings/undo", "Undo a change of the settings", "settings", c.loadSettingsUndo},
		{"action_dialog", "/act", "Action", "", c.loadActionDialog},
	}
}

//go:embed *.html *.css *.js
var files embed.FS

// Console renders the pages.
type Console struct {
	Config
	menu      []page
	templates map[string]func() *template.Template // keyed by page name; the key "" is the error page
	assets    map[string]asset
	clients   clientHealthCache
}

// asset is a static file. Its URL includes its version, so browsers can cache it indefinitely.
type asset struct {
	kind, version string
	body          []byte
}

// New returns a Console. Each page is parsed on first use, because all of them together take 3 MB.
func New(c Config) *Console {
	console := &Console{Config: c, templates: map[string]func() *template.Template{}, assets: map[string]asset{
		"/console.css": newAsset("text/css; charset=utf-8", webstyle.Pages, "*.css"),
		"/console.js":  newAsset("text/javascript; charset=utf-8", "'use strict'\n", "*.js"),
	}}
	layout := func() *template.Template {
		return template.Must(template.New("layout.html").Funcs(templateFuncs).ParseFS(files, console.partials()...))
	}
	console.templates[""] = sync.OnceValue(func() *template.Template { return template.Must(layout().Parse(errorTemplate)) })
	for _, p := range console.pageTable() {
		if p.Menu == p.Name {
			console.menu = append(console.menu, p)
		}
		console.templates[p.Name] = sync.OnceValue(func() *template.Template { return template.Must(layout().ParseFS(files, p.Name+".html")) })
	}
	return console
}

// partials returns the template files that are not pages and that every page can use.
func (c *Console) partials() []string {
	return slices.DeleteFunc(globFiles("*.html"), func(name string) bool {
		return slices.ContainsFunc(c.pageTable(), func(p page) bool { return p.Name+".html" == name })
	})
}

func globFiles(pattern string) []string {
	names, err := fs.Glob(files, pattern)
	if err != nil {
		panic(err)
	}
	return names
}

func newAsset(kind, begin, pattern string) asset {
	var body bytes.Buffer
	body.WriteString(begin)
	for _, name := range globFiles(pattern) {
		text, err := files.ReadFile(name)
		if err != nil {
			panic(err)
		}
		body.Write(text)
	}
	return asset{kind, fmt.Sprintf("%08x", crc32.ChecksumIEEE(body.Bytes())), body.Bytes()}
}

// Pages returns all handlers, keyed by ServeMux pattern. The caller must ensure that clients have
// the view role.
func (c *Console) Pages() map[string]http.Handler {
	all := map[string]http.Handler{}
	for path, a := range c.assets {
		all["GET "+path] = http.HandlerFunc(a.serve)
	}
	for _, p := range c.pageTable() {
		pattern := "GET " + p.Path
		if p.Path == "/" {
			pattern += "{$}" // match only the root
		}
		all[pattern] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { c.servePage(w, r, &p) })
	}
	return all
}

func (a asset) serve(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", a.kind)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "private, max-age=31536000, immutable")
	w.Write(a.body)
}

// contentSecurityPolicy allows only scripts and styles that this replica serves as files, so
// injected markup cannot execute.
const contentSecurityPolicy = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src data:; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// request is a page request. It is also the data passed to the templates.
type request struct {
	*http.Request
	*Console
	Page page
	At   string      // index or time being viewed; empty means now
	Then *api.Moment // the At field resolved to an index and time; nil if At is empty or invalid
	User string      // token name; empty if tokens are disabled
	Role string      // view, deploy, drain or admin
	Body any         // page-specific data

	cachedTraffic *api.TrafficHistory // see the traffic method
}

// load loads the data of the page.
func (q *request) load() (err error) {
	q.cachedTraffic = nil
	q.Body, err = q.Page.load(q)
	return err
}

// servePage responds with a page, or with the stream of live updates for it.
func (c *Console) servePage(w http.ResponseWriter, r *http.Request, p *page) {
	h := w.Header()
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	h.Set("Vary", "Accept")
	q := &request{Request: r, Console: c, Page: *p, At: r.URL.Query().Get("at")}
	q.User, q.Role = admin.UserOf(r)
	id := strings.TrimSpace(cmp.Or(r.URL.Query().Get("id"), r.URL.Query().Get("url")))
	selectsRequest := p.Name == "requests" && id != ""
	asksAboutRequest := p.Name == "why" && requestlog.LooksLikeID(id)
	if selectsRequest || asksAboutRequest {
		http.Redirect(w, r, q.RequestURL(id), http.StatusSeeOther)
		return
	}
	q.resolveMoment()
	if r.Header.Get("Accept") == "text/event-stream" {
		c.streamUpdates(w, q)
		return
	}
	body, code := c.renderPage(q)
	h.Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(code)
	w.Write(body)
}

// errorTemplate replaces the content of a page that cannot be rendered.
const errorTemplate = `{{define "main"}}<h1>{{.Page.Title}}</h1><p class="problem error" role="alert">{{.Body.Error}}{{with earliest .Body}} <a href="{{$.With (or (and (eq $.Page.Name "compare") "from") "at") .}}">Go to the earliest available time</a>{{end}}</p>
{{if ne .Page.Menu "requests"}}{{template "another-moment" .}}{{end}}{{end}}`

// renderPage renders a complete page and returns it with its status code.
func (c *Console) renderPage(q *request) (body []byte, code int) {
	err := q.load()
	if err == nil {
		body, err = c.renderTemplate(q, q.Page.Name, "layout.html")
	}
	if err == nil {
		return body, http.StatusOK
	}
	code = http.StatusServiceUnavailable
	if _, wrong := errors.AsType[api.InvalidRequestError](err); wrong {
		code = http.StatusBadRequest
	} else if err == errMayNotSeeRequests {
		code = http.StatusForbidden
	}
	c.Log.Debug("console page failed", "path", q.URL.Path, "error", err)
	q.Body = err
	if body, err = c.renderTemplate(q, "", "layout.html"); err != nil {
		body = []byte(template.HTMLEscapeString(err.Error()))
	}
	return body, code
}

// renderTemplate renders the named template of a page.
func (c *Console) renderTemplate(q *request, page, part string) ([]byte, error) {
	var b bytes.Buffer
	err := c.templates[page]().ExecuteTemplate(&b, part, q)
	const button = `<button type="button" data-act=` // cannot come from users' text, which is escaped
	if q.At == "" && bytes.Contains(b.Bytes(), []byte(button)) && c.Status().Cluster.Leader == "" {
		return bytes.ReplaceAll(b.Bytes(), []byte(button), []byte(`<button type="button" disabled title="The cluster has no leader" data-act=`)), err
	}
	return b.Bytes(), err
}

// viewedStatus returns the status at the point in time being viewed.
func (q *request) viewedStatus() (api.Status, error) {
	if q.At != "" {
		return q.StatusAt(q.At)
	}
	return q.Status(), nil
}

// Menu returns the pages of the navigation menu.
func (q *request) Menu() []page { return q.menu }

// Asset returns the versioned URL of a static file.
func (q *request) Asset(path string) string { return path + "?" + q.assets[path].version }

// Build identifies the binary that rendered a page. An open page reloads when its replica restarts
// with a different build.
func (c *Console) Build() string { return c.Version + " " + c.assets["/console.js"].version }

// MayAct reports whether the page shows the buttons that require the given role. Historical views
// have no buttons.
func (q *request) MayAct(role string) bool { return q.At == "" && q.May(role) }

func (q *request) disclosure() fsm.Disclosure { return api.DisclosureFor(q.Role) }

// ViewOnlyAdvice explains how a viewer without a token gets the admin role. It is "" for all other users.
func (q *request) ViewOnlyAdvice() string {
	if q.User != "" || q.Role != "view" {
		return ""
	}
	return admin.ViewerAdvice(q.Request)
}

// May reports whether the user has at least the given role. The deploy role has no rank, so the console
// offers it no actions.
func (q *request) May(role string) bool {
	return api.RoleRank[q.Role] >= api.RoleRank[role]
}
