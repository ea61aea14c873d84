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
	d     *source.Directive // for the report
	value string
}

// jkWorkers are the workers of mod_jk: of workers.properties and of JkWorkerProperty.
type jkWorkers struct {
	b     *result.Builder
	vars  *source.Variables
	all   map[string]property // by name, as worker.node1.host
	lines []*source.Directive // all, for the report
	told  map[*source.Directive]bool
}

// several are properties that may be given more than once.
var several = []string{"list", "balance_workers", "balanced_workers", "mount"}

// read adds lines NAME=VALUE.
func (w *jkWorkers) read(file string, all []source.Line) {
	for _, l := range all {
		text, _, _ := strings.Cut(l.Text, "#")
		name, value, ok := strings.Cut(text, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if name == "" || !ok {
			continue
		}
		value, unknown := w.insert(value)
		d := &source.Directive{File: file, Line: l.Number, Name: name, Args: []string{value}, Unknown: unknown}
		w.lines = append(w.lines, d)
		if old, again := w.all[name]; again && slices.Contains(several, name[strings.LastIndexByte(name, '.')+1:]) {
			value = old.value + "," + value
			w.told[d] = true // with the first one
			w.b.Note(d, result.Needless, "", "merged with the other lines for this property")
		}
		w.all[name] = property{d, value}
		if !strings.HasPrefix(name, "worker.") {
			w.vars.Set(name, value)
		}
	}
}

// insert replaces $(NAME), and ${NAME} as some write it.
func (w *jkWorkers) insert(value string) (string, []string) {
	if before, rest, ok := strings.Cut(value, "$("); ok {
		value = before + "${" + strings.NewReplacer("$(", "${", ")", "}").Replace(rest)
	}
	return w.vars.Insert(value)
}

// get returns a property of a worker, or that of the one to which it refers.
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

func (w *jkWorkers) text(worker string, names ...string) string {
	p, _ := w.get(worker, names...)
	return p.value
}

// jkList splits a value as mod_jk does.
func jkList(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool { return strings.ContainsRune(" \t,*", r) })
}

// kind is the type of a worker: ajp13, lb, status …
func (w *jkWorkers) kind(worker string) string {
	return cmp.Or(strings.ToLower(w.text(worker, "type")), "ajp13")
}

// first is the line that stands for a worker in the report.
func (w *jkWorkers) first(worker string, names ...string) *source.Directive {
	for _, name := range append(names, "balance_workers", "balanced_workers", "host", "port", "type") {
		if p, ok := w.get(worker, name); ok {
			w.told[p.d] = true
			return p.d
		}
	}
	for _, d := range w.lines {
		if strings.HasPrefix(d.Name, "worker."+worker+".") {
			w.told[d] = true
			return d
		}
	}
	return nil
}

// member returns the BalancerMember that a worker is.
func (w *jkWorkers) member(worker string) *source.Directive {
	host, port := cmp.Or(w.text(worker, "host"), "localhost"), w.text(worker, "port")
	if h, p, err := net.SplitHostPort(host); err == nil {
		host, port = h, cmp.Or(port, p)
	}
	address := net.JoinHostPort(strings.Trim(host, "[]"), cmp.Or(port, map[string]string{"ajp14": "8011"}[w.kind(worker)]))
	args := []string{"ajp://" + strings.TrimSuffix(address, ":"), "route=" + cmp.Or(w.text(worker, "route", "jvm_route"), worker)}
	add := func(name, value string) {
		if value != "" {
			args = append(args, name+"="+value)
		}
	}
	add("loadfactor", w.text(worker, "lbfactor"))
	add("domain", w.text(worker, "domain"))
	add("redirect", w.text(worker, "redirect"))
	add("lbset", strings.TrimPrefix(w.text(worker, "distance"), "0"))
	add("timeout", w.timeout(worker))
	switch a := strings.ToLower(w.text(worker, "activation") + " "); {
	case a[0] == 's', truth(w.text(worker, "stopped")):
		add("status", "+S")
	case a[0] == 'd', truth(w.text(worker, "disabled")):
		add("status", "+H") // it keeps its sessions, and stands in for a worker that names it in redirect
	}
	return &source.Directive{Name: "BalancerMember", Args: args}
}

// sticky returns the arguments of a ProxySet that keeps the sessions of a balancer. They are those of Tomcat if
// nothing else is said.
func (w *jkWorkers) sticky(balancer string) []string {
	if s := w.text(balancer, "sticky_session"); s != "" && !truth(s) {
		return nil
	}
	cookie, path := cmp.Or(w.text(balancer, "session_cookie"), "JSESSIONID"), cmp.Or(w.text(balancer, "session_path"), ";jsessionid")
	args := []string{"stickysession=" + cookie + "|" + strings.TrimPrefix(path, ";")}
	if truth(w.text(balancer, "sticky_session_force")) {
		args = append(args, "nofailover=On")
	}
	return args
}

// truth reads a boolean of mod_jk.
func truth(s string) bool {
	return s != "" && strings.ContainsRune("1tTyY", rune(s[0])) || strings.EqualFold(s, "on")
}

// forever is written where mod_jk waits without end, which quorate does not.
const forever = time.Hour

// timeout is how long a worker may be silent, in seconds or with a unit.
func (w *jkWorkers) timeout(worker string) string {
	reply, _ := strconv.Atoi(w.text(worker, "reply_timeout"))
	socket, _ := strconv.Atoi(w.text(worker, "socket_timeout"))
	switch {
	case reply > 0 && reply%1000 == 0:
		return strconv.Itoa(reply / 1000)
	case reply > 0:
		return strconv.Itoa(reply) + "ms"
	case socket > 0:
		return strconv.Itoa(socket)
	}
	return strconv.Itoa(int(forever / time.Second))
}

// secret is the one that workers want. quorate has one for all.
func (w *jkWorkers) secret() *source.Directive {
	var found *source.Directive
	for _, name := range slices.Sorted(maps.Keys(w.all)) {
		p := w.all[name]
		if !strings.HasSuffix(name, ".secret") || p.value == "" {
			continue
		}
		w.told[p.d] = true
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

// tuning lists the properties that only tune mod_jk's connections, health checks and scheduling.
const tuning = `socket_connect_timeout socket_keepalive socket_buffer ping_mode ping_timeout connection_ping_interval connection_pool_size
	connection_pool_minsize connection_pool_timeout connection_acquire_timeout connect_timeout prepost_timeout retries retry_interval lb_retries
	recovery_options recover_time error_escalation_time max_reply_timeouts method lock prefer_ipv6 cachesize cache_timeout recycle_timeout
	local_worker local_worker_only session_cookie_path secret`

// report says what became of the properties that nobody has told yet.
func (w *jkWorkers) report(used map[string]bool) {
	for _, d := range w.lines {
		if w.told[d] {
			continue
		}
		owner, name, _ := strings.Cut(strings.TrimPrefix(d.Name, "worker."), ".")
		switch {
		case !strings.HasPrefix(d.Name, "worker."):
			w.b.Note(d, result.Needless, "", "the value was substituted where it is used")
		case name == "": // worker.list, worker.maintain
			w.b.Note(d, result.Needless, "", "")
		case !used[owner] && !w.template(owner, used):
			w.b.Note(d, result.Needless, "", "no JkMount refers to this worker")
		case slices.Contains([]string{"host", "port", "lbfactor", "route", "jvm_route", "domain", "redirect", "distance", "activation", "disabled", "stopped", "reply_timeout",
			"socket_timeout", "balance_workers", "balanced_workers", "type", "reference", "mount", "session_cookie", "session_path", "sticky_session", "sticky_session_force"}, name):
			w.b.Note(d, result.Converted, "shared.workers", "")
		case name == "fail_on_status":
			w.b.Note(d, result.Manual, "", "a response status never marks a worker as failed: configure health checks in upstream.health")
		case name == "set_session_cookie" && truth(d.Arg(0)):
			w.b.Note(d, result.Manual, "shared.workers[].session_cookie", "set this to the name of a cookie that quorate manages")
		case name == "max_packet_size":
			w.b.Note(d, result.Manual, "upstream.ajp.max_packet_bytes", "set this manually; one value applies to all workers")
		case name == "busy_limit":
			w.b.Note(d, result.Manual, "upstream.pool.max_connections", "set this manually; one value applies to all workers")
		case name == "set_session_cookie" || source.OneOf(name, tuning):
			w.b.Note(d, result.Needless, "", "connection pooling and health checks are configured in upstream.pool and upstream.health")
		default:
			w.b.Note(d, result.Manual, "", "quorate migrate does not recognize this property")
		}
	}
}

// template says whether a worker that is used refers to this one.
func (w *jkWorkers) template(name string, used map[string]bool) bool {
	for other := range used {
		if w.text(other, "reference") == "worker."+name {
			return true
		}
	}
	return false
}
