package company

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/proxy/route"
)

type cookie struct {
	name, value, path string
	issuer            *instance // nil for a cookie of quorate
}

// A jar holds a browser's cookies for one host, with longer paths first (RFC 6265, section 5.4). It is immutable.
type jar []cookie

func (j jar) with(c cookie) jar {
	j = slices.DeleteFunc(slices.Clone(j), func(old cookie) bool { return old.name == c.name && old.path == c.path })
	j = append(j, c)
	slices.SortStableFunc(j, func(a, b cookie) int { return len(b.path) - len(a.path) })
	return j
}

func (c cookie) isSentTo(a *application) bool { return c.path == "/" || c.path == a.path }

// header returns the values of the Cookie header.
func (j jar) header(a *application) []string {
	var pairs []string
	for _, c := range j {
		if c.isSentTo(a) {
			pairs = append(pairs, c.name+"="+c.value)
		}
	}
	return appendIf(nil, pairs != nil, strings.Join(pairs, "; "))
}

// request returns the instance that serves a page, or nil, and the jar with quorate's own cookies.
func (w *world) request(a *application, cookies jar) (*instance, jar) {
	path, _ := route.ParsePath(strings.TrimSuffix(a.path, "/")+"/page", route.PathOptions{})
	request := route.NewFacts(a.hostIn(a.balancer), path, cookies.header(a))
	d := route.Decide(w.cluster.table, &request)
	if d.Node == nil {
		return nil, cookies
	}
	d.Begin()
	defer d.End()
	for line := range strings.Lines(string(d.AppendCookies(nil, &request, route.Response{}))) {
		pair, _, _ := strings.Cut(line, ";")
		name, value, _ := strings.Cut(pair, "=")
		cookies = cookies.with(cookie{name: name, value: value, path: "/"})
	}
	for _, x := range a.instances {
		if x.worker.name == d.Node.Route && d.Path == a.path {
			return x, cookies
		}
	}
	w.fail("a request reaches another application", "%s went to %s on %s", a, d.Path, d.Node.Route)
	return nil, cookies
}

// newSessionCookie returns a cookie as Tomcat sets it.
func (w *world) newSessionCookie(x *instance) cookie {
	w.lastID++
	return cookie{x.worker.team.cookie, "S" + strconv.Itoa(w.lastID) + "." + x.worker.name, x.app.path, x}
}
