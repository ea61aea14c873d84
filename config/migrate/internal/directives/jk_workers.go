package directives

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// property is a line of workers.properties.
type property struct {
	d     *source.Directive // the line as a directive, for the report
	value string
}

// jkWorkers holds the mod_jk worker definitions from workers.properties and JkWorkerProperty.
type jkWorkers struct {
	b        *result.Builder
	vars     *source.Variables
	all      map[string]property // keyed by full name, such as worker.node1.host
	lines    []*source.Directive // every line, for the report
	reported map[*source.Directive]bool
}

// repeatableProperties are the properties whose values accumulate when they appear more than once.
// So does mount, but each of its lines is a manual step of its own.
var repeatableProperties = []string{"list", "balance_workers", "balanced_workers"}

// readProperties adds lines of the form NAME=VALUE.
func (w *jkWorkers) readProperties(file string, all []source.Line) {
	for _, l := range all {
		text, _, _ := strings.Cut(l.Text, "#")
		name, value, ok := strings.Cut(text, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if name == "" || !ok {
			continue
		}
		value, unknown := w.expandVariables(value)
		d := &source.Directive{File: file, Line: l.Number, Name: name, Args: []string{value}, Unknown: unknown}
		w.lines = append(w.lines, d)
		if old, again := w.all[name]; again && slices.Contains(repeatableProperties, name[strings.LastIndexByte(name, '.')+1:]) {
			value = old.value + "," + value
			w.reported[d] = true // keep reportRemaining from reporting this line again
			w.b.Note(d, result.Needless, "", "merged with the other lines for this property")
		}
		w.all[name] = property{d, value}
		if !strings.HasPrefix(name, "worker.") {
			w.vars.Values[name] = value
		}
	}
}

// expandVariables substitutes $(NAME) and the common variant ${NAME}. It also returns the names
// that have no value.
func (w *jkWorkers) expandVariables(value string) (string, []string) {
	if before, rest, ok := strings.Cut(value, "$("); ok {
		value = before + "${" + strings.NewReplacer("$(", "${", ")", "}").Replace(rest)
	}
	return w.vars.Substitute(value)
}

// get returns the first of the named properties that the worker has. If it has none of them, the
// search continues in the template worker that its "reference" property specifies.
func (w *jkWorkers) get(worker string, names ...string) (property, bool) {
	at := "worker." + worker
	for range source.MaxDepth {
		for _, name := range names {
			if p, ok := w.all[at+"."+name]; ok {
				return p, true
			}
		}
		to, ok := w.all[at+".reference"]
		if !ok {
			break
		}
		at = to.value
	}
	return property{}, false
}

func (w *jkWorkers) valueOf(worker string, names ...string) string {
	p, _ := w.get(worker, names...)
	return p.value
}

// jkList splits a value as mod_jk does.
func jkList(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool { return strings.ContainsRune(" \t,*", r) })
}

// typeOf returns the type of a worker, such as ajp13, lb or status.
func (w *jkWorkers) typeOf(worker string) string {
	return cmp.Or(strings.ToLower(w.valueOf(worker, "type")), "ajp13")
}

// definitionOf returns the line that represents a worker in the report, preferring the named
// properties, and marks it as reported. It returns nil if the worker is not defined.
func (w *jkWorkers) definitionOf(worker string, names ...string) *source.Directive {
	for _, name := range append(names, "balance_workers", "balanced_workers", "host", "port", "type") {
		if p, ok := w.get(worker, name); ok {
			w.reported[p.d] = true
			return p.d
		}
	}
	for _, d := range w.lines {
		name, isOwn := strings.CutPrefix(d.Name, "worker."+worker+".")
		if isOwn && name != "mount" { // a mount needs its own entry in the report
			w.reported[d] = true
			return d
		}
	}
	return nil
}

// memberDirective returns the BalancerMember directive that is equivalent to a worker.
func (w *jkWorkers) memberDirective(worker string) *source.Directive {
	host := cmp.Or(w.valueOf(worker, "host"), "localhost")
	port := w.valueOf(worker, "port")
	if h, p, err := net.SplitHostPort(host); err == nil {
		host, port = h, cmp.Or(port, p)
	}
	address := net.JoinHostPort(strings.Trim(host, "[]"), cmp.Or(port, map[string]string{"ajp14": "8011"}[w.typeOf(worker)]))
	args := []string{"ajp://" + strings.TrimSuffix(address, ":"), "route=" + cmp.Or(w.valueOf(worker, "route", "jvm_route"), worker)}
	add := func(name, value string) {
		if value != "" {
			args = append(args, name+"="+value)
		}
	}
	add("loadfactor", w.valueOf(worker, "lbfactor"))
	add("domain", w.valueOf(worker, "domain"))
	add("redirect", w.valueOf(worker, "redirect"))
	add("lbset", strings.TrimPrefix(w.valueOf(worker, "distance"), "0"))
	add("timeout", w.responseTimeout(worker))
	switch a := strings.ToLower(w.valueOf(worker, "activation") + " "); {
	case a[0] == 's', parseJKBool(w.valueOf(worker, "stopped")):
		add("status", "+S")
	case a[0] == 'd', parseJKBool(w.valueOf(worker, "disabled")):
		// Hot standby: in mod_jk, a disabled worker keeps its sessions and takes over from failed
		// workers whose "redirect" property points to it.
		add("status", "+H")
	}
	return &source.Directive{Name: "BalancerMember", Args: args}
}

// stickyParams returns the ProxySet arguments for the sticky sessions of a balancer, or nil if they
// are disabled. The cookie and path parameter default to Tomcat's.
func (w *jkWorkers) stickyParams(balancer string) []string {
	if s := w.valueOf(balancer, "sticky_session"); s != "" && !parseJKBool(s) {
		return nil
	}
	cookie := cmp.Or(w.valueOf(balancer, "session_cookie"), "JSESSIONID")
	path := cmp.Or(w.valueOf(balancer, "session_path"), ";jsessionid")
	args := []string{"stickysession=" + cookie + "|" + strings.TrimPrefix(path, ";")}
	if parseJKBool(w.valueOf(balancer, "sticky_session_force")) {
		args = append(args, "nofailover=On")
	}
	return args
}

func parseJKBool(s string) bool {
	return (s != "" && strings.ContainsRune("1tTyY", rune(s[0]))) || strings.EqualFold(s, "on")
}

// unlimitedTimeout replaces mod_jk's default of waiting indefinitely, which quorate does not
// support.
const unlimitedTimeout = time.Hour

// responseTimeout returns the timeout parameter for a worker, in seconds or with the suffix ms.
func (w *jkWorkers) responseTimeout(worker string) string {
	reply, _ := strconv.Atoi(w.valueOf(worker, "reply_timeout"))
	socket, _ := strconv.Atoi(w.valueOf(worker, "socket_timeout"))
	switch {
	case reply > 0 && reply%1000 == 0:
		return strconv.Itoa(reply / 1000)
	case reply > 0:
		return strconv.Itoa(reply) + "ms"
	case socket > 0:
		return strconv.Itoa(socket)
	}
	return strconv.Itoa(int(unlimitedTimeout / time.Second))
}

// secretDirective returns an AJPSecret directive for the workers' secret, or nil if they have none.
// quorate uses one secret for all workers, so any different secret is a manual step.
func (w *jkWorkers) secretDirective() *source.Directive {
	var found *source.Directive
	for _, name := range slices.Sorted(maps.Keys(w.all)) {
		p := w.all[name]
		if !strings.HasSuffix(name, ".secret") || p.value == "" {
			continue
		}
		w.reported[p.d] = true
		w.b.Hide(p.value)
		switch {
		case found == nil:
			found = &source.Directive{File: p.d.File, Line: p.d.Line, Name: "AJPSecret", Args: []string{p.value}, From: p.d}
		case found.Args[0] != p.value:
			w.b.Note(p.d, result.Manual, "upstream.ajp.secret_file", "the workers have different secrets, but quorate uses one AJP secret: configure the same secret on all workers")
		default:
			w.b.Note(p.d, result.Converted, "upstream.ajp.secret_file", "all workers share this secret")
		}
	}
	return found
}

// tuningProperties lists the properties that only tune mod_jk's connections, health checks and
// scheduling.
const tuningProperties = `socket_connect_timeout socket_keepalive socket_buffer ping_mode ping_timeout connection_ping_interval connection_pool_size
	connection_pool_minsize connection_pool_timeout connection_acquire_timeout connect_timeout prepost_timeout retries retry_interval lb_retries
	recovery_options recover_time error_escalation_time max_reply_timeouts lock prefer_ipv6 cachesize cache_timeout recycle_timeout
	local_worker local_worker_only session_cookie_path secret max_reuse_connections`

// reportRemaining adds a report entry for each property that does not have one yet.
func (w *jkWorkers) reportRemaining(used map[string]bool) {
	for _, d := range w.lines {
		if w.reported[d] {
			continue
		}
		owner, name, _ := strings.Cut(strings.TrimPrefix(d.Name, "worker."), ".")
		switch {
		case !strings.HasPrefix(d.Name, "worker."):
			w.b.Note(d, result.Needless, "", "the value was substituted where it is used")
		case name == "": // a global property, such as worker.list or worker.maintain
			w.b.Note(d, result.Needless, "", "")
		case name == "mount":
			w.b.Note(d, result.Manual, "shared.rules", "write a JkMount for each of these paths, and convert again")
		case !used[owner] && !w.isTemplateInUse(owner, used):
			w.b.Note(d, result.Needless, "", "no JkMount refers to this worker")
		case slices.Contains([]string{"host", "port", "lbfactor", "route", "jvm_route", "domain", "redirect", "distance", "activation", "disabled", "stopped", "reply_timeout",
			"socket_timeout", "method", "balance_workers", "balanced_workers", "type", "reference", "session_cookie", "session_path", "sticky_session", "sticky_session_force"}, name):
			w.b.Note(d, result.Converted, "shared.workers", "")
		case name == "fail_on_status":
			w.b.Note(d, result.Manual, "", "a response status never marks a worker as failed: configure health checks in upstream.health")
		case name == "set_session_cookie" && parseJKBool(d.Arg(0)):
			w.b.Note(d, result.Manual, "shared.workers[].affinity_cookie", "to have quorate create a sticky session cookie, enter the cookie name in this setting")
		case name == "max_packet_size":
			w.b.Note(d, result.Manual, "upstream.ajp.max_packet_bytes", "set this manually; one value applies to all workers")
		case name == "busy_limit" && w.isBusyLimitOfAll(d.Arg(0), used):
			w.b.Set(d, "upstream.pool.max_connections", d.Arg(0))
			w.b.Note(d, result.Converted, "upstream.pool.max_connections", "each replica applies it to all workers, and queues further requests; see also shared.applications[].concurrency")
		case name == "busy_limit":
			w.b.Note(d, result.Manual, "shared.applications[].concurrency.per_worker", "the workers have different limits: set one for each application")
		case name == "set_session_cookie" || source.OneOf(name, tuningProperties):
			w.b.Note(d, result.Needless, "", "connection pooling and health checks are configured in upstream.pool and upstream.health")
		default:
			w.b.Note(d, result.Manual, "", "quorate migrate does not recognize this property")
		}
	}
}

// isBusyLimitOfAll reports whether every AJP worker in the used set has the given busy_limit.
func (w *jkWorkers) isBusyLimitOfAll(limit string, used map[string]bool) bool {
	for worker := range used {
		if strings.HasPrefix(w.typeOf(worker), "ajp") && w.valueOf(worker, "busy_limit") != limit {
			return false
		}
	}
	return true
}

// isTemplateInUse reports whether any worker in the used set inherits from the named worker through
// its "reference" property.
func (w *jkWorkers) isTemplateInUse(name string, used map[string]bool) bool {
	for other := range used {
		if w.valueOf(other, "reference") == "worker."+name {
			return true
		}
	}
	return false
}
