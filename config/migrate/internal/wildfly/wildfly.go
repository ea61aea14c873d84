// Package wildfly turns a configuration of WildFly or Undertow into one of quorate:
//
//	xml.go, script.go, domain.go ──► a tree of elements, as of one server ──► wildfly.go, listeners.go, hosts.go
package wildfly

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// wild converts a configuration of WildFly.
type wild struct {
	b        *result.Builder
	values   *properties
	root     *element        // a server, or the part of a domain that is one
	threads  int             // threads of the I/O worker; 0: not known
	bound    map[string]bool // socket bindings that https listeners use
	used     map[string]bool // interfaces whose address is in the document
	balancer bool
	shared   bool // users and workers come to the same listener
	users    bool // there is a listener for users
}

// Convert converts files of WildFly: server.xml or domain.xml, host.xml, and scripts that change them.
func Convert(b *result.Builder, files, scripts []source.File, vars *source.Variables) error {
	values := &properties{given: map[string]string{}, assumed: map[string]string{}}
	var trees []*element
	for _, f := range files {
		b.Reads(f.Name)
		root, err := parseXML(f.Name, f.Text, values)
		if err != nil {
			return err
		}
		if root.name == "Server" {
			return &source.Error{File: f.Name, Line: root.line, Err: errors.New("is Tomcat's server.xml, which configures a worker and needs no conversion: add the addresses in mcmp.listeners to the proxyList of its ModClusterListener")}
		}
		if !slices.Contains([]string{"server", "domain", "subsystem", "host"}, root.name) {
			return &source.Error{File: f.Name, Line: root.line, Err: fmt.Errorf("<%s>: not a WildFly configuration", root.name)}
		}
		trees = append(trees, root)
		for _, all := range root.find("system-properties") {
			for _, p := range all.children {
				values.given[p.get("name")] = p.get("value")
			}
		}
	}
	maps.Copy(values.given, vars.Values)
	for _, d := range vars.Defines { // as WildFly's -D
		if name, value, ok := strings.Cut(d, "="); ok {
			values.given[name] = value
		}
	}
	w := &wild{b: b, values: values, bound: map[string]bool{}, used: map[string]bool{}}
	var err error
	if w.root, err = w.oneServer(trees); err != nil {
		return err
	}
	for _, f := range scripts {
		b.Reads(f.Name)
		if err := w.script(f); err != nil {
			return err
		}
	}
	if len(trees) == 0 {
		b.Warn("ports and listeners are missing, because a script only modifies a configuration: also pass the XML file")
	}
	w.convert()
	return nil
}

// convert writes the document from the tree of one server.
func (w *wild) convert() {
	b, root := w.b, w.root
	w.balancer = len(root.find("mod-cluster")) > 0
	for _, e := range root.find("worker") {
		if n, err := strconv.Atoi(e.get("io-threads")); err == nil && e.get("name") == "default" {
			w.threads = n
		}
	}
	for _, e := range root.find("https-listener") {
		w.bound[e.get("socket-binding")] = true
	}
	w.shared = w.onePort()
	w.subsystems(root)
	if w.balancer && !w.users {
		b.Doc.List("traffic.listeners", nil, "no listener for client traffic was converted")
		b.Warn("no listener for client traffic was converted: traffic.listeners is empty, so the replica is a witness and serves no traffic")
	}
	if !w.balancer {
		b.Warn("the configuration has no mod-cluster filter, so this WildFly is a worker and needs no conversion")
		b.Warn("point the proxies of its modcluster subsystem to the addresses in quorate's mcmp.listeners")
		return
	}
	b.Doc.Set("traffic.underscores_in_headers", "true", "Undertow forwards headers with underscores in their names")
	b.Doc.List("upstream.upgrade.protocols", []string{"*"}, "Undertow allows upgrades to any protocol")
	b.Note(&source.Directive{File: root.file, Line: root.line, Name: "(Undertow)"}, result.Converted, "upstream.upgrade.protocols", "Undertow allows upgrades to any protocol")
	b.Note(&source.Directive{File: root.file, Line: root.line, Name: "(Undertow)"}, result.Copied, "upstream.http.preserve_host, upstream.forwarded.x_forwarded", "the defaults match Undertow's behavior")
	w.defaults()
}

// onePort says whether all listeners are that of the workers.
func (w *wild) onePort() bool {
	workers := map[string]bool{}
	for _, f := range w.root.find("mod-cluster") {
		workers[f.get("management-socket-binding")] = true
	}
	listeners := append(w.root.find("http-listener"), w.root.find("https-listener")...)
	return len(listeners) > 0 && !slices.ContainsFunc(listeners, func(l *element) bool { return !workers[l.get("socket-binding")] })
}

// addressing matches properties about addresses and ports.
var addressing = regexp.MustCompile(`port|address|offset`)

// defaults names the properties that WildFly may be started with. With the default of its addresses nobody
// else can connect, so that it usually has others.
func (w *wild) defaults() {
	for _, i := range w.root.find("interface") {
		for _, in := range i.children {
			if !w.used[i.get("name")] || in.attr("value").value == "" {
				continue
			}
			d := w.say(in, "value")
			name := w.values.defaulted(d.Args[0])
			switch {
			case len(d.Unknown) > 0:
				w.b.Note(d, result.Manual, "traffic.listeners, mcmp.listeners", "127.0.0.1 was assumed")
			case name != "" && isLoopback(in.get("value")):
				w.b.Note(d, result.Manual, "traffic.listeners, mcmp.listeners",
					fmt.Sprintf("%s was assumed, which is reachable only from the local host. If WildFly is started with -b or %s, pass --env %s", in.get("value"), textfmt.Word("-D"+name), textfmt.Word(name+"=ADDRESS")))
				delete(w.values.assumed, name)
			}
		}
	}
	var names []string
	for _, name := range slices.Sorted(maps.Keys(w.values.assumed)) {
		if addressing.MatchString(name) {
			names = append(names, name+"="+w.values.assumed[name])
		}
	}
	if len(names) > 0 {
		w.b.Warn("the file's default values were assumed for %s. If WildFly is started with other values (-b, -D), pass them with --env NAME=VALUE", strings.Join(names, ", "))
	}
}

// say makes the directive that stands for an attribute or an element in the report.
func (w *wild) say(e *element, name string) *source.Directive {
	if name == "" {
		return &source.Directive{File: e.file, Line: e.line, Name: e.name}
	}
	a := e.attr(name)
	if a.line == 0 {
		a.position = e.position
	}
	d := &source.Directive{File: a.file, Line: a.line, Name: e.name + " " + name, Unknown: w.values.unknown(a.value)}
	if a.name != "" {
		d.Args = []string{a.value}
	}
	return d
}

func (w *wild) subsystems(at *element) {
	for _, e := range at.children {
		switch {
		case e.subsystem("undertow") || at == w.root && w.root.subsystem("undertow"):
			if w.root.subsystem("undertow") {
				e = w.root
			}
			w.undertow(e)
			if e == w.root {
				return
			}
		case e.subsystem("modcluster"):
			w.worker(e)
		case e.name == "subsystem":
			w.b.Note(w.say(e, ""), result.Needless, "", kindOf(e.space)+": unrelated to load balancing")
		default:
			w.subsystems(e)
		}
	}
}

// kindOf is "io" for urn:jboss:domain:io:3.0.
func kindOf(space string) string {
	parts := strings.Split(space, ":")
	if len(parts) > 3 {
		return parts[3]
	}
	return space
}

// worker reports that a configuration is that of a worker, which stays as it is.
func (w *wild) worker(e *element) {
	for _, p := range append(e.find("proxy"), e.find("mod-cluster-config")...) {
		for _, a := range p.attrs {
			if slices.Contains([]string{"proxies", "proxy-list"}, a.name) {
				w.b.Note(w.say(p, a.name), result.Needless, "", "a worker setting: point it to the addresses in mcmp.listeners")
			}
		}
	}
	w.rest(e, result.Needless, ofWorker)
}

const (
	ofWorker       = "a worker setting, which needs no change"
	ofApplications = "applies only to deployed applications"
	aFilter        = "this filter is not converted, so requests and responses are forwarded without it"
)

// rest reports all parts of e that have no line in the report yet, so that none is left out.
func (w *wild) rest(e *element, kind result.Kind, why string) {
	told := map[result.Item]bool{}
	for _, i := range w.b.Items {
		element, _, _ := strings.Cut(i.Directive, " ")
		told[result.Item{File: i.File, Line: i.Line, Directive: i.Directive}] = true
		told[result.Item{File: i.File, Line: i.Line, Directive: element}] = true
	}
	for _, a := range e.attrs {
		w.b.Note(w.say(e, a.name), result.Needless, "", "a subsystem attribute")
	}
	w.untold(e, kind, why, func(d *source.Directive) bool {
		return told[result.Item{File: d.File, Line: d.Line, Directive: d.Name}]
	})
}

func (w *wild) untold(e *element, kind result.Kind, why string, told func(*source.Directive) bool) {
	for _, in := range e.children {
		kind, why := kind, why
		switch {
		case kind == result.Needless:
		case slices.Contains([]string{"handlers", "servlet-container", "http-invoker", "single-sign-on"}, in.name):
			kind, why = result.Needless, ofApplications
		case in.name == "filters":
			why = aFilter
		}
		d := w.say(in, "")
		switch {
		case told(d):
		case slices.Contains([]string{"filters", "server", "host"}, in.name): // look into them
		default:
			w.b.Note(d, kind, "", why)
		}
		for _, a := range in.attrs {
			if d := w.say(in, a.name); a.name != "name" && !told(d) {
				w.b.Note(d, kind, "", why)
			}
		}
		w.untold(in, kind, why, told)
	}
}

func (w *wild) undertow(sub *element) {
	if !w.balancer {
		w.rest(sub, result.Needless, ofWorker)
		return
	}
	for _, e := range sub.children {
		switch e.name {
		case "filters":
			for _, f := range e.children {
				if f.name == "mod-cluster" {
					w.filter(f)
					continue
				}
				w.reportFilter(f)
			}
		case "server":
			w.server(e)
		case "handlers", "servlet-container", "buffer-cache", "application-security-domains", "byte-buffer-pool":
			w.b.Note(w.say(e, ""), result.Needless, "", ofApplications)
		default:
			w.b.Note(w.say(e, ""), result.Manual, "", "not converted")
		}
	}
	w.rest(sub, result.Manual, "not converted")
}

// numeric reads an attribute that is a number.
func (w *wild) numeric(e *element, name string) (int, bool) {
	n, err := strconv.Atoi(e.get(name))
	if err != nil {
		w.b.Note(w.say(e, name), result.Manual, "", "must be a number")
	}
	return n, err == nil
}

// millis copies a time in ms.
func (w *wild) millis(e *element, name string, paths ...string) {
	n, ok := w.numeric(e, name)
	if !ok {
		return
	}
	d := w.say(e, name)
	for _, path := range paths {
		w.b.Set(d, path, result.Seconds(time.Duration(max(n, 0))*time.Millisecond))
	}
	w.b.Note(d, result.Copied, strings.Join(paths, ", "), "")
}

// filter converts the mod-cluster filter.
func (w *wild) filter(e *element) {
	for _, a := range e.attrs {
		d := w.say(e, a.name)
		switch a.name {
		case "name":
		case "management-socket-binding":
			w.management(e, d)
		case "advertise-socket-binding":
			w.advertise(e, d)
		case "advertise-frequency":
			if n, ok := w.numeric(e, a.name); ok && n > 0 {
				w.millis(e, a.name, "mcmp.advertise.interval")
			} else if ok {
				w.b.Note(d, result.Converted, "mcmp.advertise.enabled", "0 disables advertisements")
			}
		case "advertise-path", "advertise-protocol":
			w.b.Note(d, result.Needless, "", "informational")
		case "security-key":
			w.b.Secret(d, "mcmp.advertise.security_key_file", "advertise-key", e.get(a.name))
		case "management-access-predicate":
			w.predicate(e, d)
		case "health-check-interval":
			w.millis(e, a.name, "upstream.health.interval")
		case "broken-node-timeout":
			w.millis(e, a.name, "upstream.health.remove_after")
		case "max-request-time":
			w.millis(e, a.name, "upstream.max_request_time")
		case "max-retries":
			if n, ok := w.numeric(e, a.name); ok {
				w.b.Set(d, "upstream.retry.max", strconv.Itoa(max(n, 0)))
				w.b.Note(d, result.Converted, "upstream.retry.max", "overrides the Maxattempts value that workers register")
			}
		case "failover-strategy":
			v := strings.ToLower(e.get(a.name))
			if !slices.Contains([]string{"load_balanced", "deterministic"}, v) {
				w.b.Note(d, result.Manual, "shared.failover", "must be LOAD_BALANCED or DETERMINISTIC")
				continue
			}
			w.b.Set(d, "shared.failover", v)
			w.b.Note(d, result.Copied, "shared.failover", "")
		case "connections-per-thread":
			w.perThread(e, d, "upstream.pool.max_connections", "0")
		case "cached-connections-per-thread":
			w.perThread(e, d, "upstream.pool.max_idle", "")
		case "connection-idle-timeout":
			if n, ok := w.numeric(e, a.name); ok {
				w.b.Set(d, "upstream.pool.idle_timeout", result.Seconds(time.Duration(max(n, 0))*time.Second))
				w.b.Note(d, result.Copied, "upstream.pool.idle_timeout", "interpreted as seconds, as WildFly documents it")
			}
		case "request-queue-size":
			w.b.Note(d, result.Needless, "", "requests wait up to upstream.connect_timeout for a connection")
		case "use-alias":
			w.b.Set(d, "shared.use_alias", e.get(a.name))
			w.b.Note(d, result.Copied, "shared.use_alias", "")
		case "max-ajp-packet-size":
			if n, ok := w.numeric(e, a.name); ok {
				w.b.Set(d, "upstream.ajp.max_packet_bytes", result.Size(int64(n)))
				w.b.Note(d, result.Copied, "upstream.ajp.max_packet_bytes", "")
			}
		case "ssl-context", "security-realm":
			w.keyStore(d, "upstream.tls")
		case "enable-http2":
			w.b.Note(d, result.Needless, "", "quorate connects to workers with HTTP/1.1 or AJP")
		case "worker":
			w.b.Note(d, result.Needless, "", "")
		default:
			if strings.HasPrefix(a.name, "http2-") {
				w.b.Note(d, result.Needless, "", "quorate connects to workers with HTTP/1.1 or AJP")
				continue
			}
			w.b.Note(d, result.Manual, "", "quorate migrate does not recognize this attribute")
		}
	}
	if e.get("use-alias") == "" {
		w.b.Doc.Set("shared.use_alias", "false", w.say(e, "").Where()+": use-alias defaults to false in WildFly")
	}
	for _, in := range e.children {
		w.affinity(in)
	}
}

func (w *wild) affinity(e *element) {
	mode, known := map[string]string{"no-affinity": "none", "single-affinity": "single", "ranked-affinity": "ranked"}[e.name]
	d := w.say(e, "")
	if !known {
		w.b.Note(d, result.Manual, "", "quorate migrate does not recognize this element")
		return
	}
	w.b.Set(d, "shared.affinity.mode", mode)
	if delimiter := e.get("delimiter"); delimiter != "" {
		w.b.Set(d, "shared.affinity.delimiter", delimiter)
		w.b.Note(w.say(e, "delimiter"), result.Copied, "shared.affinity.delimiter", "")
	}
	w.b.Note(d, result.Copied, "shared.affinity.mode", "")
}

// perThread multiplies a number that Undertow has for each I/O thread.
func (w *wild) perThread(e *element, d *source.Directive, path, unknown string) {
	n, ok := w.numeric(e, strings.TrimPrefix(d.Name, e.name+" "))
	switch {
	case !ok:
	case w.threads > 0:
		w.b.Set(d, path, strconv.Itoa(n*w.threads))
		w.b.Note(d, result.Converted, path, fmt.Sprintf("WildFly's value is per I/O thread and quorate's is a total, so it was multiplied by %d threads", w.threads))
	case unknown != "":
		w.b.Set(d, path, unknown)
		w.b.Note(d, result.Converted, path, "WildFly's value is per I/O thread, and the file does not specify the number of threads, so no limit was set")
	default:
		w.b.Note(d, result.Converted, path, "WildFly's value is per I/O thread, and the file does not specify the number of threads, so the default was kept")
	}
}

func (w *wild) keyStore(d *source.Directive, path string) {
	w.b.Note(d, result.Manual, path, "export the key store to PEM: `keytool -importkeystore -srckeystore STORE -destkeystore s.p12 -deststoretype PKCS12`, then `openssl pkcs12 -in s.p12 -out PEM -nodes`")
}

// binding is a socket binding with the address of its interface.
type binding struct {
	host, group string
	port        int
	groupPort   string
}

func (w *wild) binding(name string) (b binding, err error) {
	for _, g := range w.root.find("socket-binding-group") {
		offset, _ := strconv.Atoi(g.get("port-offset"))
		for _, s := range g.children {
			if s.name != "socket-binding" || s.get("name") != name {
				continue
			}
			if b.port, err = strconv.Atoi(cmp.Or(s.get("port"), "0")); err != nil {
				return b, fmt.Errorf("socket binding %s: invalid port %s", name, s.get("port"))
			}
			if b.port > 0 && s.get("fixed-port") != "true" {
				b.port += offset
			}
			b.group, b.groupPort = s.get("multicast-address"), s.get("multicast-port")
			b.host = w.address(cmp.Or(s.get("interface"), g.get("default-interface")))
			return b, nil
		}
	}
	return b, fmt.Errorf("socket binding %s is not defined in this file", name)
}

// address is that of an interface; "" for all, or if only the machine knows it.
func (w *wild) address(name string) string {
	for _, i := range w.root.find("interface") {
		if i.get("name") != name {
			continue
		}
		w.used[name] = true
		for _, in := range i.children {
			if in.name == "inet-address" || in.name == "loopback-address" {
				switch v := in.get("value"); {
				case v == "0.0.0.0", v == "::":
					return ""
				case strings.Contains(v, "${"):
					return "127.0.0.1"
				default:
					return v
				}
			}
			if in.name == "loopback" {
				return "127.0.0.1"
			}
		}
	}
	return ""
}

func (w *wild) management(e *element, d *source.Directive) {
	b, err := w.binding(d.Args[0])
	if err != nil {
		w.b.Note(d, result.Manual, "mcmp.listeners", err.Error())
		return
	}
	if w.shared {
		b.port, _ = strconv.Atoi(result.WorkersPort)
		w.b.Note(d, result.Manual, "mcmp.listeners", "clients keep this port, and MCMP moves to port "+result.WorkersPort+": update the proxies of each worker")
	}
	address := net.JoinHostPort(b.host, strconv.Itoa(b.port))
	w.b.Doc.Add("mcmp.listeners", result.Object("address", address), d.Where())
	if w.bound[d.Args[0]] {
		w.b.Note(d, result.Manual, "mcmp.listeners[].tls", result.NowOpen+"workers registered over TLS, but this listener has no TLS yet: add its certificate as PEM")
		w.keyStore(d, "mcmp.listeners[].tls")
	}
	if !w.shared {
		w.b.Note(d, result.Converted, "mcmp.listeners", "")
	}
	if e.get("management-access-predicate") == "" && !isLoopback(b.host) {
		w.b.Doc.List("mcmp.allowed_cidrs", []string{"0.0.0.0/0", "::/0"}, "WildFly allowed any address: list the networks of the workers")
		w.b.Warn("workers can register from any address and receive your traffic: list their networks in mcmp.allowed_cidrs")
	}
}

func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
}

func (w *wild) advertise(e *element, d *source.Directive) {
	b, err := w.binding(d.Args[0])
	if err == nil && b.group == "" {
		err = errors.New("the socket binding has no multicast address")
	}
	if err != nil {
		w.b.Note(d, result.Manual, "mcmp.advertise", err.Error())
		return
	}
	w.b.Set(d, "mcmp.advertise.group", b.group)
	if b.groupPort != "" {
		w.b.Set(d, "mcmp.advertise.port", b.groupPort)
	}
	if m, err := w.binding(e.get("management-socket-binding")); err == nil && m.host == "" {
		w.b.Note(d, result.Manual, "mcmp.advertise", "disabled, because the MCMP listener has no specific address to advertise: set mcmp.advertise.address, then set enabled to true")
		return
	}
	if e.get("advertise-frequency") != "0" {
		w.b.Set(d, "mcmp.advertise.enabled", "true")
	}
	w.b.Note(d, result.Converted, "mcmp.advertise", "")
}

func (w *wild) predicate(e *element, d *source.Directive) {
	var from ipset.Set
	if m := statement.FindStringSubmatch(e.get("management-access-predicate")); m != nil && m[1] == "" {
		from, _ = networksOf(m[2], m[3])
	}
	if from == nil {
		w.b.Note(d, result.Manual, "mcmp.allowed_cidrs", "only IP address predicates are converted: list the networks of the workers")
		w.b.Doc.List("mcmp.allowed_cidrs", []string{"127.0.0.0/8", "::1/128"}, "list the networks of the workers")
		return
	}
	w.b.Doc.List("mcmp.allowed_cidrs", from.Strings(), d.Where())
	w.b.Note(d, result.Converted, "mcmp.allowed_cidrs", "")
}
