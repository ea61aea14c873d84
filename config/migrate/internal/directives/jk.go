package directives

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// AddJK makes directives of mod_proxy_balancer of those of mod_jk, which say the same:
//
//	worker.lb.balance_workers=node1         <Proxy balancer://lb>
//	worker.node1.host=10.0.0.5       ──►      BalancerMember ajp://10.0.0.5 route=node1
//	JkMount /shop|/* lb                     ProxyPass /shop balancer://lb/shop
//
// workers are workers.properties, maps uriworkermap.properties that were given beside httpd.conf.
func AddJK(b *result.Builder, files *source.Tree, server *source.Directive, workers, maps []source.File, vars *source.Variables) error {
	main := &jkHost{body: server}
	hosts := []*jkHost{main}
	main.take(server)
	for _, d := range server.Body {
		if d.Section && d.Is("VirtualHost") {
			h := &jkHost{body: d}
			h.take(d)
			hosts = append(hosts, h)
		}
	}
	if len(workers) == 0 && !slices.ContainsFunc(hosts, func(h *jkHost) bool { return len(h.all) > 0 }) {
		return nil
	}
	w := &jkWorkers{b: b, vars: vars.Clone(), all: map[string]property{}, told: map[*source.Directive]bool{}}
	for _, f := range workers {
		b.Reads(f.Name)
		w.read(f.Name, source.Lines(f.Text))
	}
	j := &jk{b: b, files: files, workers: w, used: map[string]bool{}}
	for _, h := range hosts {
		if err := j.directives(h, h == main, len(workers) > 0); err != nil {
			return err
		}
	}
	for _, f := range maps {
		b.Reads(f.Name)
		j.file(main, f.Name, f.Text)
	}
	for _, name := range jkList(w.text("list")) {
		if p, ok := w.get(name, "mount"); ok {
			for _, pattern := range jkList(strings.ReplaceAll(p.value, "/*", "/\x00")) {
				main.add(p.d, strings.ReplaceAll(pattern, "\x00", "*"), name)
			}
		}
	}
	for _, h := range hosts {
		if h != main && (h.copies || main.copies) {
			h.mounts = append(h.mounts, main.mounts...)
		}
	}
	for _, h := range hosts {
		j.passes(h)
	}
	j.balancers(server)
	w.report(j.used)
	return nil
}

type jk struct {
	b       *result.Builder
	files   *source.Tree
	workers *jkWorkers
	used    map[string]bool
	order   []mount // the first mount of each worker
}

// jkHost is the main server or a VirtualHost.
type jkHost struct {
	body   *source.Directive
	all    []*source.Directive // its directives of mod_jk
	mounts []mount
	copies bool // JkMountCopy
}

// mount is a JkMount, or JkUnMount.
type mount struct {
	d          *source.Directive
	pattern    string
	worker     string
	not        bool
	extensions string // of uriworkermap.properties
}

// take removes the directives of mod_jk from a section. In a Location they have its path.
func (h *jkHost) take(section *source.Directive) {
	section.Body = slices.DeleteFunc(section.Body, func(d *source.Directive) bool {
		if d.Section {
			if !d.Is("VirtualHost") {
				h.take(d)
			}
			return false
		}
		if !strings.HasPrefix(strings.ToLower(d.Name), "jk") {
			return false
		}
		if (d.Is("JkMount") || d.Is("JkUnMount")) && len(d.Args) == 1 && section.Is("Location") {
			d = &source.Directive{File: d.File, Line: d.Line, Name: d.Name, Args: []string{section.Arg(0), d.Arg(0)}, Unknown: d.Unknown, From: d}
		}
		h.all = append(h.all, d)
		return true
	})
}

// add adds a mount. X|Y stands for X and XY. An extension follows the worker's name.
func (h *jkHost) add(d *source.Directive, pattern, worker string) {
	worker, extensions, _ := strings.Cut(worker, ";")
	m := mount{d: d, extensions: extensions, worker: strings.TrimSpace(worker), not: d.Is("JkUnMount")}
	if strings.HasPrefix(pattern, "-") {
		return
	}
	pattern, not := strings.CutPrefix(pattern, "!")
	m.not = m.not || not
	first, second, both := strings.Cut(pattern, "|")
	if m.pattern = first; both {
		m.pattern = first + second
		h.mounts = append(h.mounts, mount{d: d, pattern: first, worker: m.worker, not: m.not})
	}
	h.mounts = append(h.mounts, m)
}

// directives carries out the directives of a host. given: workers.properties was named beside httpd.conf.
func (j *jk) directives(h *jkHost, main, given bool) error {
	for _, d := range h.all {
		switch strings.ToLower(d.Name) {
		case "jkmount", "jkunmount":
			if len(d.Args) < 2 {
				return d.Errorf("%s requires a path and a worker", d.Name)
			}
			h.add(d, d.Arg(0), d.Arg(1))
		case "jkmountcopy":
			h.copies = strings.EqualFold(d.Arg(0), "On") || main && strings.EqualFold(d.Arg(0), "All")
			j.b.Note(d, result.Needless, "", "")
		case "jkmountfile", "jkworkersfile":
			if given && d.Is("JkWorkersFile") {
				j.b.Note(d, result.Needless, "", "the file on the command line is used instead")
				continue
			}
			text, err := j.files.ReadFile(d.Arg(0))
			if err != nil {
				j.b.Note(d, result.Manual, "shared.workers", source.Cause(err).Error())
				continue
			}
			j.b.Note(d, result.Needless, "", "the file was read")
			j.b.Reads(d.Arg(0))
			if d.Is("JkMountFile") {
				j.file(h, d.Arg(0), text)
			} else {
				j.workers.read(d.Arg(0), source.Lines(text))
			}
		case "jkworkerproperty":
			j.workers.read(d.File, []source.Line{{Number: d.Line, Text: strings.Join(d.Args, " ")}})
		case "jkenvvar":
			j.b.Note(d, result.Manual, "", "httpd's environment variables are not sent to workers")
		case "jkautoalias":
			j.b.Note(d, result.Manual, "", "quorate serves no files, so the workers must serve the static files of their applications")
		case "jkoptions":
			j.options(d)
		default:
			j.other(d)
		}
	}
	return nil
}

// options reports JkOptions. Only options that are known to be harmless are dismissed.
func (j *jk) options(d *source.Directive) {
	const harmless = `ForwardURIProxy ForwardURICompat ForwardURICompatUnparsed ForwardURIEscaped ForwardKeySize ForwardDirectories FlushPackets
		FlushHeader DisableReuse CollapseSlashesAll CollapseSlashesNone CollapseSlashesUnmount`
	for _, option := range d.Args {
		switch name := strings.TrimPrefix(option, "+"); {
		case strings.HasPrefix(name, "-"), source.OneOf(name, harmless):
		case source.OneOf(name, "RejectUnsafeURI"):
			j.b.Note(d, result.Manual, "", result.NowOpen+"paths that still contain % after decoding are now forwarded")
			return
		default:
			j.b.Note(d, result.Manual, "", name+" is not converted: workers receive only the client's own address and certificate")
			return
		}
	}
	j.b.Note(d, result.Needless, "", "paths are forwarded as received")
}

// other reports the remaining directives of mod_jk. Only those that are known to be harmless are dismissed.
func (j *jk) other(d *source.Directive) {
	const (
		internal = "JkLogFile JkLogLevel JkLogStampFormat JkRequestLogFormat JkShmFile JkShmSize JkWatchdogInterval JkMountFileReload JkStripSession"
		defaults = `JkExtractSSL=On JkHTTPSIndicator=HTTPS JkSessionIndicator=SSL_SESSION_ID JkCipherIndicator=SSL_CIPHER JkCertsIndicator=SSL_CLIENT_CERT
			JkKeySizeIndicator=SSL_CIPHER_USEKEYSIZE JkSSLProtocolIndicator=SSL_PROTOCOL`
	)
	if source.OneOf(d.Name, internal) || source.OneOf(d.Name+"="+d.Arg(0), defaults) {
		j.b.Note(d, result.Needless, "", "internal to mod_jk")
		return
	}
	j.b.Note(d, result.Manual, "", "quorate takes the AJP attributes from the client's connection")
}

// file reads uriworkermap.properties: PATTERN=WORKER.
func (j *jk) file(h *jkHost, name string, text []byte) {
	for _, l := range source.Lines(text) {
		rule, _, _ := strings.Cut(l.Text, "#")
		pattern, worker, _ := strings.Cut(rule, "=")
		d := &source.Directive{File: name, Line: l.Number, Name: strings.TrimSpace(pattern), Args: []string{strings.TrimSpace(worker)}}
		if strings.HasPrefix(pattern, "-") {
			j.b.Note(d, result.Needless, "", "this mapping is disabled")
			continue
		}
		h.add(d, d.Name, d.Arg(0))
	}
}

// pass is a mount as a ProxyPass.
type pass struct {
	mount
	path    string
	below   bool
	both    bool // the path and what is below it
	partial bool // every path that starts with path, as for /shop*
}

// pass returns the paths of a mount. It returns false if the pattern has a wildcard before its end.
func (m mount) pass() (p pass, ok bool) {
	p = pass{mount: m}
	if m.pattern == "*" {
		m.pattern = "/*"
	}
	if p.path, p.below = strings.CutSuffix(m.pattern, "/*"); !p.below {
		p.path, p.partial = strings.CutSuffix(m.pattern, "*")
	}
	p.both = p.path == ""
	return p, strings.HasPrefix(m.pattern, "/") && !strings.ContainsAny(p.path, "*?")
}

// rank orders mounts with the same path: exclusions first, and the widest pattern last.
func (p pass) rank() int {
	switch {
	case p.not && !p.partial:
		return 0
	case !p.partial:
		return 1
	}
	return 2
}

// passes adds a ProxyPass for each mount to a host. The longest path comes first, as in mod_jk.
func (j *jk) passes(h *jkHost) {
	var all, unmounted []pass
	for _, m := range h.mounts {
		p, ok := m.pass()
		if m.extensions != "" {
			j.b.Note(m.d, result.Manual, "shared.rules", "the rule extensions "+m.extensions+" are not converted")
		}
		switch {
		case !ok && m.not:
			j.b.Note(m.d, result.Manual, "shared.rules", result.NowOpen+"workers now receive these requests, because rules match only path prefixes")
		case !ok:
			j.b.Note(m.d, result.Manual, "shared.rules", "not forwarded, because rules match only path prefixes: mount each application by its path, as in JkMount /shop/* "+m.worker)
		case j.workers.kind(m.worker) == "status": // no worker gets its path
			j.b.Note(m.d, result.Needless, "", "use quorate workers instead of the mod_jk status page")
			j.b.Warn(result.OwnPages)
			p.not = true
			all = append(all, p)
		case m.not:
			unmounted = append(unmounted, p)
			all = append(all, p)
		default:
			all = append(all, p)
		}
	}
	all = slices.DeleteFunc(all, func(p pass) bool { // what is unmounted is not forwarded, however long its path is
		dead := !p.not && slices.ContainsFunc(unmounted, func(u pass) bool { return slices.Contains([]string{p.worker, "*"}, u.worker) && u.covers(p) })
		if dead {
			j.b.Note(p.d, result.Needless, "", "a JkUnMount excludes this path")
		}
		return dead
	})
	slices.SortStableFunc(all, func(a, b pass) int {
		return cmp.Or(len(b.path)-len(a.path), strings.Compare(a.path, b.path), a.rank()-b.rank())
	})
	var some []pass // /shop|/* is one
	for _, p := range all {
		if n := len(some) - 1; n >= 0 && some[n].path == p.path && some[n].worker == p.worker && some[n].not == p.not && some[n].partial == p.partial {
			some[n].both = some[n].both || some[n].below != p.below
			if p.d != some[n].d {
				j.b.Note(p.d, result.Converted, "shared.rules", "")
			}
			continue
		}
		some = append(some, p)
	}
	for _, p := range some {
		h.body.Body = append(h.body.Body, p.directive())
		if !p.not && !j.used[p.worker] {
			j.used[p.worker] = true
			j.order = append(j.order, p.mount)
		}
	}
}

func (p pass) covers(q pass) bool {
	if p.partial {
		return strings.HasPrefix(q.path, p.path)
	}
	return p.below && strings.HasPrefix(q.path+"/", p.path+"/") && (q.path != p.path || q.below) || p.path == q.path && p.below == q.below && !q.partial
}

func (p pass) directive() *source.Directive {
	d := &source.Directive{File: p.d.File, Line: p.d.Line, Name: "ProxyPass", Unknown: p.d.Unknown, From: p.d, Mount: true}
	to := "!"
	switch {
	case !p.below && !p.both:
		d.Name = "ProxyPassMatch"
		if !p.not {
			to = "balancer://" + p.worker
		}
		if d.Args = []string{"^" + regexp.QuoteMeta(p.path), to}; !p.partial {
			d.Args[0] += "$"
		}
		return d
	case !p.both:
		p.path += "/"
	}
	if p.path = cmp.Or(p.path, "/"); !p.not {
		to = "balancer://" + p.worker + p.path
	}
	d.Args = []string{p.path, to}
	return d
}

// members are the workers to which a mount leads.
func (j *jk) members(worker string) []string {
	if j.workers.kind(worker) == "lb" {
		return jkList(j.workers.text(worker, "balance_workers", "balanced_workers"))
	}
	return []string{worker}
}

// balancers adds the workers that are mounted.
func (j *jk) balancers(server *source.Directive) {
	if secret := j.workers.secret(); secret != nil {
		server.Body = append(server.Body, secret)
	}
	for _, mounted := range j.order {
		name := mounted.worker
		at := j.workers.first(name)
		if at == nil {
			j.b.Note(mounted.d, result.Manual, "shared.workers", "no file defines the worker "+name+": also pass workers.properties")
			continue
		}
		section := &source.Directive{File: at.File, Line: at.Line, Name: "Proxy", Args: []string{"balancer://" + strings.ToLower(name)}, Section: true, From: at}
		if len(j.members(name)) == 0 {
			j.b.Note(at, result.Manual, "shared.workers", "the load balancer "+name+" has no balance_workers")
		}
		for _, m := range j.members(name) {
			if !slices.Contains([]string{"ajp13", "ajp14"}, j.workers.kind(m)) {
				j.b.Note(cmp.Or(j.workers.first(m, "type"), at), result.Manual, "shared.workers", "the worker "+m+" was omitted: its type must be ajp13 or ajp14, not "+j.workers.kind(m))
				continue
			}
			j.used[m] = true
			member := j.workers.member(m)
			member.From = cmp.Or(j.workers.first(m, "host"), at)
			member.File, member.Line = member.From.File, member.From.Line
			section.Body = append(section.Body, member)
		}
		if sticky := j.workers.sticky(name); sticky != nil {
			section.Body = append(section.Body, &source.Directive{File: at.File, Line: at.Line, Name: "ProxySet", Args: sticky, From: at})
		}
		server.Body = append(server.Body, section)
	}
}
