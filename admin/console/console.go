// Package console makes the pages for people on the admin port. The server writes the HTML, from the
// same answers that programs get from the API. Package admin decides who may see them.
//
//	console.go               what the pages need, the list of pages, one request for a page
//	live.go                  keeps an open page up to date
//	words.go                 times, numbers and links for the templates
//	overview.go …            one file for each page: what it shows. Its template is beside it, overview.html
//	layout.html, *.css, *.js what all pages have
//	other *.html             parts that any page may use: {{template "chart" .}}
package console

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"hash/crc32"
	"html/template"
	"io/fs"
	"iter"
	"log/slog"
	"net/http"
	"slices"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/webstyle"
)

// Config is what the pages need. All funcs are required, and are called from many goroutines at once.
// An admin.Wrong is a mistake in the address of a page.
type Config struct {
	Replica string // name of the one that answers
	Version string
	Manager string // address of httpd's manager page; "" if it is off
	Log     *slog.Logger

	// HeadlineParts returns the state of the cluster, such as "Healthy", and the sentence that explains it. Both stay
	// the same while nothing happens.
	HeadlineParts func(*admin.Status) (state, rest string)
	// Headline is shown as the sentence if HeadlineParts is nil.
	//
	// Deprecated: use HeadlineParts.
	Headline func(*admin.Status) string
	// MayStop says whether a replica can be stopped now, and what follows for users and workers; "" if nobody knows.
	MayStop func(*admin.Status, *admin.Replica) (safe bool, what string)
	// Registering is what workers need to know of this replica's listeners for them.
	Registering func() Registering

	Status    func() admin.Status
	Workers   func() admin.Workers
	WorkersAt func(moment string) (admin.Workers, error)
	StatusAt  func(moment string) (admin.Status, error)
	Moment    func(moment string) (admin.Moment, error)
	History   func(admin.PastQuestion) (admin.Past, error)
	Changes   func(from, to string, loads bool) (admin.Changes, error)
	Why       func(admin.Question) (admin.Why, error)
	Settings  func(moment string) (admin.SharedKeys, error) // "" is now
	Drained   func(ctx context.Context, route, path string) admin.Drain
	Events    func(context.Context, admin.Since) (iter.Seq[admin.Event], error)
	Traffic   func(context.Context) admin.Hour
}

// Registering is how workers register with a replica.
type Registering struct {
	Host  string // by which others reach this machine, for a listener on all of its addresses
	TLS   bool   // the first listener speaks TLS
	Token bool   // the path of a proxyURL must begin with a token
}

// page is one of the console's pages.
type page struct {
	Name, Path, Title string // Name is that of its template, Path a pattern of net/http's ServeMux
	Menu              string // the page of the menu to which it belongs
	show              func(*request) (any, error)
}

func (c *Console) pages() []page {
	return []page{
		{"overview", "/", "Overview", "overview", c.overview},
		{"workers", "/workers", "Workers", "workers", c.workers},
		{"worker", "/workers/{route}", "Worker", "workers", c.worker},
		{"applications", "/applications", "Applications", "applications", c.applications},
		{"why", "/why", "Trace request", "why", c.why},
		{"time", "/time", "History", "time", c.time},
		{"compare", "/compare", "Compare", "time", c.compare},
		{"settings", "/settings", "Settings", "settings", c.settings},
		{"setting", "/settings/change", "Change a shared setting", "settings", c.setting},
		{"act", "/act", "Action", "", c.act},
	}
}

//go:embed *.html *.css *.js
var files embed.FS

// Console makes the pages.
type Console struct {
	Config
	menu      []page
	templates map[string]*template.Template // by the name of their page; "" says why there is no page
	assets    map[string]asset
}

// asset is a file that pages load. Its version is in its address, so browsers may keep it.
type asset struct {
	kind, version string
	body          []byte
}

// New returns the console.
func New(c Config) *Console {
	console := &Console{Config: c, templates: map[string]*template.Template{}, assets: map[string]asset{
		"/console.css": newAsset("text/css; charset=utf-8", webstyle.Pages, "*.css"),
		"/console.js":  newAsset("text/javascript; charset=utf-8", "'use strict'\n", "*.js"),
	}}
	layout := template.Must(template.New("layout.html").Funcs(words).ParseFS(files, console.parts()...))
	console.templates[""] = template.Must(template.Must(layout.Clone()).Parse(failed))
	for _, p := range console.pages() {
		if p.Menu == p.Name {
			console.menu = append(console.menu, p)
		}
		console.templates[p.Name] = template.Must(template.Must(layout.Clone()).ParseFS(files, p.Name+".html"))
	}
	return console
}

// parts are the templates that belong to no page: all may use them.
func (c *Console) parts() []string {
	return slices.DeleteFunc(named("*.html"), func(name string) bool {
		return slices.ContainsFunc(c.pages(), func(p page) bool { return p.Name+".html" == name })
	})
}

func named(pattern string) []string {
	names, err := fs.Glob(files, pattern)
	if err != nil {
		panic(err)
	}
	return names
}

func newAsset(kind, begin, pattern string) asset {
	var body bytes.Buffer
	body.WriteString(begin)
	for _, name := range named(pattern) {
		text, err := files.ReadFile(name)
		if err != nil {
			panic(err)
		}
		body.Write(text)
	}
	return asset{kind, fmt.Sprintf("%08x", crc32.ChecksumIEEE(body.Bytes())), body.Bytes()}
}

// Pages are the handlers of all addresses, by the pattern of net/http's ServeMux. They expect that the
// client may see what is for the role view.
func (c *Console) Pages() map[string]http.Handler {
	all := map[string]http.Handler{}
	for path, a := range c.assets {
		all["GET "+path] = http.HandlerFunc(a.serve)
	}
	for _, p := range c.pages() {
		pattern := "GET " + p.Path
		if p.Path == "/" {
			pattern += "{$}" // this address alone
		}
		all[pattern] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { c.serve(w, r, &p) })
	}
	return all
}

func (a asset) serve(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", a.kind)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "private, max-age=31536000, immutable")
	w.Write(a.body)
}

// policy lets the browser load and run only what this replica sends as a file, so text in a page stays text.
const policy = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src data:; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// request is one request for a page, and what the layout shows.
type request struct {
	*http.Request
	*Console
	Page page
	At   string        // the moment that is looked at, an index or a time; "" is now
	Then *admin.Moment // the same; nil if there is no such moment
	User string        // name of the token, "" if none is needed
	Role string        // what the user may do: view, drain, admin
	Body any           // what the page shows
}

// serve answers with a page, or keeps one up to date that is open.
func (c *Console) serve(w http.ResponseWriter, r *http.Request, p *page) {
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	h.Set("Vary", "Accept")
	q := &request{Request: r, Console: c, Page: *p, At: r.URL.Query().Get("at")}
	q.User, q.Role = admin.UserOf(r)
	q.settle()
	if r.Header.Get("Accept") == "text/event-stream" {
		c.follow(w, q)
		return
	}
	body, code := c.page(q)
	h.Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(code)
	w.Write(body)
}

// failed is what a page shows in place of its content if there is none.
const failed = `{{define "main"}}<h1>{{.Page.Title}}</h1><p class="problem error" role="alert">{{.Body.Error}}{{with earliest .Body}} <a href="{{$.With (or (and (eq $.Page.Name "compare") "from") "at") .}}">Go to the earliest available time</a>{{end}}</p>
{{template "another-moment" .}}{{end}}`

// page makes a whole page and its status.
func (c *Console) page(q *request) (body []byte, code int) {
	var err error
	if q.Body, err = q.Page.show(q); err == nil {
		body, err = c.write(q, q.Page.Name, "layout.html")
	}
	if err == nil {
		return body, http.StatusOK
	}
	code = http.StatusServiceUnavailable
	if _, wrong := errors.AsType[admin.Wrong](err); wrong {
		code = http.StatusBadRequest
	}
	c.Log.Debug("console page failed", "path", q.URL.Path, "error", err)
	q.Body = err
	if body, err = c.write(q, "", "layout.html"); err != nil {
		body = []byte(template.HTMLEscapeString(err.Error()))
	}
	return body, code
}

// write makes the HTML of a page, or of a part of it.
func (c *Console) write(q *request, page, part string) ([]byte, error) {
	var b bytes.Buffer
	err := c.templates[page].ExecuteTemplate(&b, part, q)
	return b.Bytes(), err
}

// Menu is the list of pages.
func (q *request) Menu() []page { return q.menu }

// Asset is the address of a file that the page loads.
func (q *request) Asset(path string) string { return path + "?" + q.assets[path].version }

// Build is the same for pages that were made by the same program. An open page loads itself again when its
// replica comes back with another one.
func (c *Console) Build() string { return c.Version + " " + c.assets["/console.js"].version }

// MayAct says whether the page has buttons for a role. The past cannot be changed.
func (q *request) MayAct(role string) bool { return q.At == "" && q.May(role) }

// May says whether the user has a role.
func (q *request) May(role string) bool {
	order := []string{"view", "drain", "admin"}
	return slices.Index(order, q.Role) >= slices.Index(order, role)
}
