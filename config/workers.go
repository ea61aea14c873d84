package config

import (
	"bytes"
	"encoding/json"
	"net"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Worker is an item of shared.workers: a backend that does not register by itself.
type Worker struct {
	Name            string        `key:"name" rule:"name" doc:"Name of the worker. It is also its route: what follows the dot in a session id"`
	URL             string        `key:"url" rule:"worker_url" doc:"Where it listens. Without a port: 80, 443 for https, 8009 for ajp"`
	Contexts        []string      `key:"contexts" default:"/" rule:"context" doc:"Paths that it serves, with all below them"`
	Hosts           []string      `key:"hosts" rule:"rule_host" doc:"Hosts that it serves, and no others. Not set: all"`
	Balancer        string        `key:"balancer" rule:"balancer_or_none" doc:"Its balancer. Not set: shared.default_balancer"`
	Domain          string        `key:"domain" rule:"domain" doc:"Sessions that lose their worker move within its domain, if they can"`
	Load            int           `key:"load" default:"100" max:"100" doc:"Its share of new sessions, 1 to 100. 0: standby, for when all others fail"`
	SessionCookie   string        `key:"session_cookie" rule:"own_cookie" doc:"A cookie that quorate sets, so that a user stays with a worker that writes no route into its session ids. Not set: none"`
	ResponseTimeout time.Duration `key:"response_timeout" doc:"How long it may be silent. 0: upstream.response_timeout"`
}

// defaultPorts are the ports of URLs that have none.
var defaultPorts = map[string]int{"http": 80, "https": 443, "ajp": 8009}

// Address splits the URL of a valid Worker. An IPv6 address is in brackets.
func (w *Worker) Address() (scheme, host string, port int) {
	u, err := url.Parse(w.URL)
	if err != nil {
		return "", "", 0
	}
	host = u.Hostname()
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	if port, err = strconv.Atoi(u.Port()); err != nil {
		port = defaultPorts[u.Scheme]
	}
	return u.Scheme, host, port
}

// Canonical returns w in the form in which two workers can be compared: the URL has a port, lists are sorted, and
// a balancer is left out if it is the default one.
func (w Worker) Canonical(defaultBalancer string) Worker {
	scheme, host, port := w.Address()
	w.URL = scheme + "://" + net.JoinHostPort(strings.ToLower(strings.Trim(host, "[]")), strconv.Itoa(port))
	var contexts, hosts []string
	for _, c := range w.Contexts {
		if c = strings.TrimRight(c, "/"); c == "" {
			c = "/"
		}
		contexts = append(contexts, c)
	}
	for _, h := range w.Hosts {
		hosts = append(hosts, strings.ToLower(h))
	}
	w.Contexts, w.Hosts = sorted(contexts), sorted(hosts)
	if w.Balancer == defaultBalancer {
		w.Balancer = ""
	}
	return w
}

// Shares says whether two workers, in their canonical form, are one backend that serves the same application twice.
func (w *Worker) Shares(o *Worker) bool {
	common := func(a, b []string) bool {
		return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
	}
	return w.URL == o.URL && common(w.Contexts, o.Contexts) && (len(w.Hosts) == 0 || len(o.Hosts) == 0 || common(w.Hosts, o.Hosts))
}

func sorted(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}

// String is w as an item of a list in the file.
func (w Worker) String() string { return flow(reflect.ValueOf(w)) }

// LoadWorker reads one item of shared.workers in JSON. The keys in errors are those of the item.
func LoadWorker(item []byte) (Worker, error) {
	var text bytes.Buffer
	text.WriteString(`{"shared": {"workers": [`)
	if err := json.Compact(&text, item); err != nil {
		return Worker{}, Errors{List: []Error{{Place: "body", Rule: "not JSON: " + err.Error()}}}
	}
	text.WriteString(`]}}`)
	c, err := LoadShared("body", text.Bytes())
	if bad, ok := err.(Errors); ok {
		for i := range bad.List {
			bad.List[i].Place = "body"
			bad.List[i].Key = strings.TrimPrefix(strings.TrimPrefix(bad.List[i].Key, "shared.workers[0]"), ".")
		}
		return Worker{}, bad
	}
	if err != nil {
		return Worker{}, err
	}
	return c.Shared.Workers[0], nil
}

// wrongWorkerURL says what the address of a worker must be, "" if it is right.
func wrongWorkerURL(s string) string {
	const must = "must be http://HOST:PORT, https://HOST:PORT or ajp://HOST:PORT"
	u, err := url.Parse(s)
	if err != nil || !visible(s) || defaultPorts[u.Scheme] == 0 || !isHost(u.Hostname()) || isWildcard(u.Hostname()) {
		return must
	}
	if port := u.Port(); port != "" {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return must
		}
	}
	switch {
	case u.User != nil:
		return "must not have a user: what a worker asks for comes from the client"
	case strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "":
		return "must end behind the port: contexts has the paths, and replace_prefix of a rule changes them"
	}
	return ""
}

// checkAffinityCookie refuses attributes with which browsers reject the affinity cookie.
func (l *loader) checkAffinityCookie() {
	if a := l.config.Shared.Affinity; a.SameSite.Or("") == "none" && !a.Secure.Or(true) {
		l.refuse("shared.affinity.secure", "must be true or auto with same_site: none, because browsers reject such a cookie without Secure", "")
	}
}

// checkWorkers looks at what workers have in common.
func (l *loader) checkWorkers() {
	l.checkAffinityCookie()
	names, cookies, at := map[string]string{}, map[string]string{}, map[string][]Worker{}
	for i, w := range l.config.Shared.Workers {
		path := indexed("shared.workers", i)
		if first, taken := names[w.Name]; taken {
			l.refuse(path+".name", "is the name of "+first+", too", "")
		}
		names[w.Name] = path
		if !l.broken(path) {
			same := w.Canonical("")
			if k := slices.IndexFunc(at[same.URL], func(o Worker) bool { return same.Shares(&o) }); k >= 0 {
				l.warn(path+".url", "is the address of "+at[same.URL][k].Name+", too: it gets the requests of both")
			}
			at[same.URL] = append(at[same.URL], same)
		}
		l.refuseEmpty(path+".hosts", len(w.Hosts))
		if len(w.Contexts) == 0 && !l.broken(path+".contexts") {
			l.refuse(path+".contexts", "must name a path, / for all", "")
		}
		if w.SessionCookie == "" {
			continue
		}
		if w.SessionCookie == l.config.Shared.Affinity.Cookie.Or("JSESSIONID") {
			l.refuse(path+".session_cookie", "is the cookie of the applications: take another name", "")
		}
		if other, ok := cookies[w.Balancer]; ok && other != w.SessionCookie {
			l.refuse(path+".session_cookie", "must be the same for all workers of a balancer, "+other+" here", "")
		} else {
			cookies[w.Balancer] = w.SessionCookie
		}
	}
}
