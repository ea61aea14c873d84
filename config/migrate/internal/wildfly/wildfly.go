// Package wildfly converts a WildFly or Undertow configuration to a quorate configuration:
//
//	xml.go, script.go, domain.go ──► the element tree of one server ──► balancer.go selects what is converted
//	listeners.go, mcmp.go, wildfly.go ──► settings
//	hosts.go, filters.go, expression.go ──► a model of each host ──► rules.go
//
// Each element and attribute of the Undertow subsystem that no function accepts becomes a manual step (report.go).
package wildfly

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/textfmt"
)

// converter converts one WildFly configuration.
type converter struct {
	b                  *result.Builder
	values             *properties
	root               *element        // a standalone server, or the server assembled from a domain
	hostConfig         *element        // host.xml of a domain, or nil
	threads            int             // io-threads of the default I/O worker, or 0 if unknown
	usedInterfaces     map[string]bool // interfaces whose address was written to the document
	server             *element        // the Undertow server that is converted
	filter             *element        // its mod-cluster filter, or nil
	hosts              []*virtualHost
	sharedPort         bool // client traffic and MCMP use the same listener
	hasTrafficListener bool
}

// Convert converts WildFly XML files (a standalone configuration, or domain.xml and host.xml) after
// applying the jboss-cli scripts to them.
func Convert(b *result.Builder, files, scripts []source.File, vars *source.Variables) error {
	values := &properties{given: map[string]string{}, assumed: map[string]string{}}
	var trees []*element
	for _, f := range files {
		b.AddFile(f.Name)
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
	for _, d := range vars.Defines { // -D NAME=VALUE sets a system property, as it does for WildFly
		if name, value, ok := strings.Cut(d, "="); ok {
			values.given[name] = value
		}
	}
	w := &converter{b: b, values: values, usedInterfaces: map[string]bool{}}
	var err error
	w.root, w.hostConfig, err = w.selectTrees(trees)
	if err != nil {
		return err
	}
	for _, f := range scripts {
		b.AddFile(f.Name)
		if err := w.runScript(f); err != nil {
			return err
		}
	}
	if w.root.name == "domain" {
		w.root = w.serverFromDomain(w.root, w.hostConfig)
	}
	if len(trees) == 0 {
		b.Warn("ports and listeners are missing, because a script only modifies a configuration: also pass the XML file")
	}
	w.convert()
	return nil
}

// convert writes the document from the tree of one server.
func (w *converter) convert() {
	b, root := w.b, w.root
	w.selectBalancer()
	w.threads = numberOf(w.findNamed("worker", "default").get("io-threads"))
	if root.isSubsystem("undertow") {
		w.convertUndertow(root)
	} else {
		w.convertSubsystems(root.children...)
	}
	if w.filter != nil && !w.hasTrafficListener {
		b.Doc.List("traffic.listeners", nil, "no listener for client traffic was converted")
		b.Warn("no listener for client traffic was converted: traffic.listeners is empty, so the replica is a witness and serves no traffic")
	}
	if w.filter == nil && len(reverseProxies(root)) > 0 {
		b.Doc.Add("shared.rules", result.Object("allow_clients", []string{"none"}), "no filters were converted: replace this rule with their restrictions")
		return
	}
	if w.filter == nil {
		b.Warn("the configuration has no mod-cluster filter, so this WildFly is a worker and needs no conversion")
		b.Warn("point the proxies of its modcluster subsystem to the addresses in quorate's mcmp.listeners")
		return
	}
	b.Doc.Set("traffic.underscores_in_headers", "true", "Undertow forwards headers with underscores in their names")
	b.Doc.List("upstream.upgrade.protocols", []string{"*"}, "Undertow allows upgrades to any protocol")
	b.Note(&source.Directive{File: root.file, Line: root.line, Name: "(Undertow)"}, result.Converted, "upstream.upgrade.protocols", "Undertow allows upgrades to any protocol")
	b.Note(&source.Directive{File: root.file, Line: root.line, Name: "(Undertow)"}, result.Copied, "upstream.http.preserve_host, upstream.forwarded.x_forwarded", "the defaults match Undertow's behavior")
	w.reportAssumedDefaults()
}

// addressProperty matches the names of properties that hold an address or a port.
var addressProperty = regexp.MustCompile(`port|address|offset`)

// reportAssumedDefaults reports the address and port properties whose default values were used. The
// default addresses are unreachable from other hosts, so WildFly is usually started with different
// values.
func (w *converter) reportAssumedDefaults() {
	for _, i := range w.root.find("interface") {
		for _, in := range i.children {
			if !w.usedInterfaces[i.get("name")] || in.attr("value").value == "" {
				continue
			}
			d := w.directiveFor(in, "value")
			name := w.values.defaultedProperty(d.Args[0])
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
		if addressProperty.MatchString(name) {
			names = append(names, name+"="+w.values.assumed[name])
		}
	}
	if len(names) > 0 {
		w.b.Warn("the file's default values were assumed for %s. If WildFly is started with other values (-b, -D), pass them with --env NAME=VALUE", strings.Join(names, ", "))
	}
}

// directiveFor returns the directive that represents the named attribute of e in the report, or e
// itself if name is "".
func (w *converter) directiveFor(e *element, name string) *source.Directive {
	if name == "" {
		return &source.Directive{File: e.file, Line: e.line, Name: e.name}
	}
	a := e.attr(name)
	if a.line == 0 {
		a.position = e.position
	}
	d := &source.Directive{File: a.file, Line: a.line, Name: e.name + " " + name, Unknown: w.values.unresolvedNames(a.value)}
	if a.name != "" {
		d.Args = []string{a.value}
	}
	return d
}

func (w *converter) convertSubsystems(all ...*element) {
	for _, e := range all {
		switch {
		case e.isSubsystem("undertow"):
			w.convertUndertow(e)
		case e.isSubsystem("modcluster"):
			w.reportWorkerSubsystem(e)
		case e.name == "subsystem":
			w.b.Note(w.directiveFor(e, ""), result.Needless, "", subsystemName(e.space)+": unrelated to load balancing")
		default:
			w.convertSubsystems(e.children...)
		}
	}
}

// subsystemName returns "io" for the namespace urn:jboss:domain:io:3.0.
func subsystemName(space string) string {
	parts := strings.Split(space, ":")
	if len(parts) > 3 {
		return parts[3]
	}
	return space
}

// reportWorkerSubsystem reports a modcluster subsystem, which configures a worker and is not
// converted.
func (w *converter) reportWorkerSubsystem(e *element) {
	for _, p := range append(e.find("proxy"), e.find("mod-cluster-config")...) {
		for _, a := range p.attrs {
			if slices.Contains([]string{"proxies", "proxy-list"}, a.name) {
				w.b.Note(w.directiveFor(p, a.name), result.Needless, "", "a worker setting: point it to the addresses in mcmp.listeners")
			}
		}
	}
	w.reportRemaining(e, result.Needless, noteWorkerSetting)
}

func (w *converter) convertUndertow(sub *element) {
	switch {
	case w.filter == nil && len(reverseProxies(sub)) > 0:
		w.reportFixedBackends(sub)
		return
	case w.filter == nil:
		w.reportRemaining(sub, result.Needless, noteWorkerSetting)
		return
	}
	w.convertServer()
	for _, e := range sub.children {
		switch e.name {
		case "filters":
			for _, f := range e.children {
				if f == w.filter {
					w.convertModCluster(f)
					continue
				}
				w.reportFilter(f)
			}
		case "server":
			if e != w.server {
				w.b.NoteAccess(w.directiveFor(e, ""), result.Closed, "", "only the server "+w.server.get("name")+" is converted: convert a copy of the file that has only "+e.get("name")+", for a separate cluster")
				w.reportParts(e)
			}
		case "handlers", "servlet-container", "buffer-cache", "application-security-domains", "byte-buffer-pool":
			w.b.Note(w.directiveFor(e, ""), result.Needless, "", noteApplicationSetting)
		default:
			w.b.Note(w.directiveFor(e, ""), result.Manual, "", "not converted")
		}
	}
	w.reportRemaining(sub, result.Manual, "not converted")
}

// intAttr parses an integer attribute, and reports an invalid value as a manual step.
func (w *converter) intAttr(e *element, name string) (int, bool) {
	n, err := strconv.Atoi(e.get(name))
	if err != nil {
		w.b.Note(w.directiveFor(e, name), result.Manual, "", "must be a number")
	}
	return n, err == nil
}

// A copiedAttribute has a configuration key of its own.
type copiedAttribute struct {
	kind       result.Kind
	path, note string
	format     func(int) string // converts a number; nil copies the text
}

func millis(n int) string { return result.Seconds(time.Duration(n) * time.Millisecond) }

// copiedAttributes lists such attributes of the mod-cluster filter and of listeners.
var copiedAttributes = map[string]copiedAttribute{
	"advertise-frequency":     {result.Copied, "mcmp.advertise.interval", "", millis},
	"health-check-interval":   {result.Copied, "upstream.health.interval", "", millis},
	"broken-node-timeout":     {result.Copied, "upstream.health.remove_after", "", millis},
	"max-request-time":        {result.Copied, "upstream.max_request_time", "", millis},
	"max-retries":             {result.Converted, "upstream.retry.max", "overrides the Maxattempts value that workers register", strconv.Itoa},
	"connection-idle-timeout": {result.Copied, "upstream.pool.idle_timeout", "interpreted as seconds, as WildFly documents it", func(n int) string { return result.Seconds(time.Duration(n) * time.Second) }},
	"use-alias":               {result.Copied, "shared.use_alias", "", nil},
	"max-ajp-packet-size":     {result.Copied, "upstream.ajp.max_packet_bytes", "", func(n int) string { return result.Size(int64(n)) }},
	"no-request-timeout":      {result.Copied, "traffic.timeouts.idle", "", millis},
	"request-parse-timeout":   {result.Copied, "traffic.timeouts.header", "", millis},
	"read-timeout":            {result.Copied, "traffic.timeouts.body", "", millis},
	"write-timeout":           {result.Copied, "traffic.timeouts.write", "", millis},
	"max-headers":             {result.Converted, "traffic.limits.headers", "Tomcat accepts 100 headers by default", nil},
	"max-post-size":           {result.Converted, "traffic.limits.body_bytes", "", nil},
	"max-connections":         {result.Converted, "traffic.limits.connections", "", nil},
}

// copyAttribute converts an attribute in copiedAttributes, and reports any other as unknown.
func (w *converter) copyAttribute(e *element, name string) {
	a, known := copiedAttributes[name]
	d, value := w.directiveFor(e, name), e.get(name)
	if !known {
		w.b.Note(d, result.Manual, "", "quorate migrate does not recognize this attribute")
		return
	}
	if a.format != nil {
		n, ok := w.intAttr(e, name)
		value = a.format(max(n, 0))
		if !ok {
			return
		}
	}
	w.b.Set(d, a.path, value)
	w.b.Note(d, a.kind, a.path, a.note)
}

// convertModCluster converts the mod-cluster filter.
func (w *converter) convertModCluster(e *element) {
	for _, a := range e.attrs {
		d := w.directiveFor(e, a.name)
		switch a.name {
		case "name":
		case "management-socket-binding":
			w.convertManagementBinding(d)
		case "advertise-socket-binding":
			w.convertAdvertiseBinding(e, d)
		case "advertise-frequency":
			if n, ok := w.intAttr(e, a.name); ok && n > 0 {
				w.copyAttribute(e, a.name)
			} else if ok {
				w.b.Note(d, result.Converted, "mcmp.advertise.enabled", "0 disables advertisements")
			}
		case "advertise-path", "advertise-protocol":
			w.b.Note(d, result.Needless, "", "informational")
		case "security-key":
			w.b.Secret(d, "mcmp.advertise.security_key_file", "advertise-key", e.get(a.name))
		case "management-access-predicate": // see convertMCMPAccess
		case "failover-strategy":
			v := strings.ToLower(e.get(a.name))
			if !slices.Contains([]string{"load_balanced", "deterministic"}, v) {
				w.b.Note(d, result.Manual, "shared.failover", "must be LOAD_BALANCED or DETERMINISTIC")
				continue
			}
			w.b.Set(d, "shared.failover", v)
			w.b.Note(d, result.Copied, "shared.failover", "")
		case "connections-per-thread":
			w.convertPerThread(e, d, "upstream.pool.max_connections", "0")
		case "cached-connections-per-thread":
			w.convertPerThread(e, d, "upstream.pool.max_idle", "")
		case "request-queue-size":
			if n, ok := w.intAttr(e, a.name); ok && n == 0 {
				w.b.Set(d, "upstream.pool.queue_timeout", "0s")
				w.b.Note(d, result.Converted, "upstream.pool.queue_timeout", "no request waits for a full pool")
			} else if ok {
				w.b.Note(d, result.Converted, "upstream.pool.queue_timeout", "the queue of a full pool is limited by time instead of size, and sessions go first")
			}
		case "ssl-context", "security-realm":
			w.reportKeyStore(d, "upstream.tls")
		case "worker":
			w.b.Note(d, result.Needless, "", "")
		case "enable-http2":
			w.b.Note(d, result.Converted, "shared.applications[].protocol", "gRPC calls use HTTP/2, and other requests do if you set it to h2")
		default:
			if strings.HasPrefix(a.name, "http2-") {
				w.b.Note(d, result.Needless, "", "quorate has its own HTTP/2 settings")
				continue
			}
			w.copyAttribute(e, a.name)
		}
	}
	w.convertMCMPAccess()
	if e.get("use-alias") == "" {
		w.b.Doc.Set("shared.use_alias", "false", w.directiveFor(e, "").Where()+": use-alias defaults to false in WildFly")
	}
	for _, in := range e.children {
		w.convertAffinity(in)
	}
}

func (w *converter) convertAffinity(e *element) {
	mode, known := map[string]string{"no-affinity": "none", "single-affinity": "single", "ranked-affinity": "ranked"}[e.name]
	d := w.directiveFor(e, "")
	if !known {
		w.b.Note(d, result.Manual, "", "quorate migrate does not recognize this element")
		return
	}
	w.b.Set(d, "shared.affinity.mode", mode)
	if delimiter := e.get("delimiter"); delimiter != "" {
		w.b.Set(d, "shared.affinity.delimiter", delimiter)
		w.b.Note(w.directiveFor(e, "delimiter"), result.Copied, "shared.affinity.delimiter", "")
	}
	w.b.Note(d, result.Copied, "shared.affinity.mode", "")
}

// convertPerThread converts a per-thread limit to a total by multiplying it by the number of I/O
// threads. If that number is not known, it writes the last argument instead, or keeps the default
// if that argument is "".
func (w *converter) convertPerThread(e *element, d *source.Directive, path, unknown string) {
	n, ok := w.intAttr(e, strings.TrimPrefix(d.Name, e.name+" "))
	switch {
	case !ok:
	case w.threads > 0:
		w.b.Set(d, path, strconv.FormatInt(min(int64(n)*int64(w.threads), math.MaxInt32), 10))
		w.b.Note(d, result.Converted, path, fmt.Sprintf("WildFly's value is per I/O thread and quorate's is a total, so it was multiplied by %d threads", w.threads))
	case unknown != "":
		w.b.Set(d, path, unknown)
		w.b.Note(d, result.Converted, path, "WildFly's value is per I/O thread, and the file does not specify the number of threads, so no limit was set")
	default:
		w.b.Note(d, result.Converted, path, "WildFly's value is per I/O thread, and the file does not specify the number of threads, so the default was kept")
	}
}

// socketBinding is a socket binding with the address of its interface.
type socketBinding struct {
	host, group string
	port        int
	groupPort   string
}

func (w *converter) findSocketBinding(name string) (b socketBinding, err error) {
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
			b.host = w.interfaceAddress(cmp.Or(s.get("interface"), g.get("default-interface")))
			return b, nil
		}
	}
	return b, fmt.Errorf("socket binding %s is not defined in this file", name)
}

// interfaceAddress returns the address of the named interface. It returns "" for a wildcard
// address, and 127.0.0.1 for one that can be determined only on the original server.
func (w *converter) interfaceAddress(name string) string {
	wasUsed := w.usedInterfaces[name]
	for _, i := range w.root.find("interface") {
		if i.get("name") != name {
			continue
		}
		w.usedInterfaces[name] = true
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
		if len(i.children) == 0 { // a domain can declare an interface that host.xml defines
			continue
		}
		if slices.Contains([]string{"any-address", "any-ipv4-address", "any-ipv6-address"}, i.children[0].name) {
			return ""
		}
		if !wasUsed {
			w.b.Note(w.directiveFor(i, "name"), result.Manual, "traffic.listeners, mcmp.listeners", "only the original server can determine this address, so 127.0.0.1 was written: replace it")
		}
		return "127.0.0.1"
	}
	return ""
}
