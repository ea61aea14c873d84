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

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/hostport"
)

// A Worker is an item of shared.workers: a static worker, which does not register through MCMP.
type Worker struct {
	Name            string        `key:"name" rule:"name" doc:"Worker name, which is also its route (the suffix of its session IDs)"`
	URL             string        `key:"url" rule:"worker_url" doc:"Worker address. The port defaults to 80 (http), 443 (https) or 8009 (ajp). tcp://HOST:PORT receives the connections of a TCP listener, and needs a balancer"`
	Contexts        []string      `key:"contexts" default:"/" rule:"context" doc:"Context paths that the worker serves"`
	Hosts           []string      `key:"hosts" rule:"worker_host" doc:"The only hosts that the worker serves. *: all hosts. Omitting it also serves all, but is refused if the worker would share the requests of a named site. Ignored if its balancer has sites in shared.sites: it then serves exactly those"`
	Balancer        string        `key:"balancer" rule:"balancer_or_none" doc:"Balancer that the worker belongs to. Defaults to shared.default_balancer"`
	Domain          string        `key:"domain" rule:"domain" doc:"Failover domain. Sessions fail over within it if possible"`
	Zone            string        `key:"zone" rule:"zone_or_none" doc:"Zone of the worker, one of shared.zones. Omit to find it from the IP address in url"`
	Load            int           `key:"load" default:"100" max:"100" doc:"Load factor: the worker's weight for new sessions. 0: standby"`
	AffinityCookie  string        `key:"affinity_cookie" also:"session_cookie" rule:"own_cookie" doc:"Name of a cookie that quorate sets, for workers whose session IDs contain no route"`
	ResponseTimeout time.Duration `key:"response_timeout" doc:"Response timeout of this worker. 0: use upstream.response_timeout"`
}

// defaultPorts maps each scheme to the port that is used if a worker's URL has no port.
var defaultPorts = map[string]int{"http": 80, "https": 443, "ajp": 8009}

// Address returns the scheme, host and port of the worker's URL, which must be valid. An IPv6 host
// is returned in brackets.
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

// Canonical returns w normalized for comparison: the URL has a port, lists are sorted, the hosts are
// omitted if they include "*", and the balancer is omitted if it is the default and w is no TCP worker.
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
	if slices.Contains(hosts, "*") {
		hosts = nil
	}
	w.Contexts, w.Hosts = sortedUnique(contexts), sortedUnique(hosts)
	if w.Balancer == defaultBalancer && !w.IsTCP() {
		w.Balancer = ""
	}
	return w
}

// Shares reports whether two canonical workers serve the same application from the same backend.
func (w *Worker) Shares(o *Worker) bool {
	common := func(a, b []string) bool {
		return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
	}
	if w.URL != o.URL || !common(w.Contexts, o.Contexts) {
		return false
	}
	return len(w.Hosts) == 0 || len(o.Hosts) == 0 || common(w.Hosts, o.Hosts)
}

func sortedUnique(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}

// String formats w as a YAML list item.
func (w Worker) String() string { return formatFlow(reflect.ValueOf(w)) }

// LoadWorker parses one item of shared.workers from JSON. Keys in errors are relative to the item.
func LoadWorker(item []byte) (Worker, error) {
	var text bytes.Buffer
	text.WriteString(`{"shared": {"workers": [`)
	if err := json.Compact(&text, item); err != nil {
		return Worker{}, Errors{List: []Error{{Place: "body", Rule: "invalid JSON: " + err.Error()}}}
	}
	text.WriteString(`]}}`)
	c, err := LoadSent("body", text.Bytes())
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

// checkWorkerURL returns why s is not a valid worker URL, or "".
func checkWorkerURL(s string) string {
	const must = "must be http://HOST:PORT, https://HOST:PORT, ajp://HOST:PORT or tcp://HOST:PORT"
	u, err := url.Parse(s)
	if err != nil || !isVisibleASCII(s) {
		return must
	}
	isKnownScheme := defaultPorts[u.Scheme] != 0 || u.Scheme == fsm.TypeTCP
	isSpecificHost := isHost(u.Hostname()) && !hostport.IsWildcard(u.Hostname())
	if !isKnownScheme || !isSpecificHost {
		return must
	}
	if port := u.Port(); port != "" {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return must
		}
	}
	hasSuffix := strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != ""
	switch {
	case u.Scheme == fsm.TypeTCP && (u.Port() == "" || hasSuffix):
		return "must end with the worker's port, as in tcp://10.0.0.5:1883"
	case u.User != nil:
		return "must not contain credentials: workers receive those that the client sends"
	case hasSuffix:
		return "must end after the port: list paths in contexts, and rewrite them with replace_prefix in a rule"
	}
	return ""
}

// checkAffinityCookie refuses attributes with which browsers reject the affinity cookie.
func (l *loader) checkAffinityCookie() {
	if a := l.cfg.Shared.Affinity; a.SameSite.Or("") == "none" && !a.Secure.Or(true) {
		l.addError("shared.affinity.secure", "must be true or auto with same_site: none, because browsers reject such a cookie without Secure", "")
	}
}

// A backendIndex finds canonical workers by their URL together with a context path or a host. The
// name "" stands for all hosts.
type backendIndex map[backendKey][]*Worker

type backendKey struct{ url, name string }

func (x backendIndex) add(w *Worker) {
	names := slices.Concat(w.Contexts, w.Hosts)
	if len(w.Hosts) == 0 {
		names = append(names, "")
	}
	for _, name := range names {
		x[backendKey{w.URL, name}] = append(x[backendKey{w.URL, name}], w)
	}
}

// findShared returns a worker with which w shares an application, or nil. Such a worker has one of the
// contexts of w, and also one of its hosts, so it is enough to search the smaller of those two sets.
func (x backendIndex) findShared(w *Worker) *Worker {
	count := func(names []string) (n int) {
		for _, name := range names {
			n += len(x[backendKey{w.URL, name}])
		}
		return n
	}
	names := w.Contexts
	if hosts := append([]string{""}, w.Hosts...); len(w.Hosts) > 0 && count(hosts) < count(names) {
		names = hosts
	}
	for _, name := range names {
		candidates := x[backendKey{w.URL, name}]
		if i := slices.IndexFunc(candidates, w.Shares); i >= 0 {
			return candidates[i]
		}
	}
	return nil
}

// checkWorkers validates the static workers against each other.
func (l *loader) checkWorkers() {
	l.checkAffinityCookie()
	names := map[string]string{}
	cookies := map[string]string{}
	earlier := backendIndex{}
	for i := range l.cfg.Shared.Workers {
		w, path := &l.cfg.Shared.Workers[i], indexPath("shared.workers", i)
		if first, taken := names[w.Name]; taken {
			l.addError(path+".name", "is already the name of "+first, "")
		}
		names[w.Name] = path
		l.checkTCPWorker(path, w)
		if !l.hasError(path) {
			canonical := w.Canonical("")
			if other := earlier.findShared(&canonical); other != nil {
				l.warn(path+".url", "is also the address of "+other.Name+", so this backend receives the requests of both workers")
			}
			earlier.add(&canonical)
		}
		l.rejectEmptyList(path+".hosts", len(w.Hosts))
		if len(w.Contexts) == 0 && !l.hasError(path+".contexts") {
			l.addError(path+".contexts", "must list at least one path; / matches all paths", "")
		}
		if w.AffinityCookie == "" || w.IsTCP() {
			continue
		}
		cookieKey := path + ".affinity_cookie"
		l.rejectSessionCookieName(cookieKey, w.AffinityCookie)
		if other, ok := cookies[w.Balancer]; ok && other != w.AffinityCookie {
			l.addError(cookieKey, "must be the same for all workers of a balancer; another worker uses "+other, "")
		} else {
			cookies[w.Balancer] = w.AffinityCookie
		}
	}
}
