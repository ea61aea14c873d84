package directives

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/oserr"
)

// AddJK replaces the mod_jk directives in server with equivalent mod_proxy_balancer directives:
//
//	worker.lb.balance_workers=node1         <Proxy balancer://lb>
//	worker.node1.host=10.0.0.5       ──►      BalancerMember ajp://10.0.0.5 route=node1
//	JkMount /shop|/* lb                     ProxyPass /shop balancer://lb/shop
//
// workers and maps are the workers.properties and uriworkermap.properties files that were passed in
// addition to httpd.conf.
func AddJK(b *result.Builder, files *source.Tree, server *source.Directive, workers, maps []source.File, vars *source.Variables) error {
	main := &jkHost{body: server}
	hosts := []*jkHost{main}
	main.extractDirectives(server)
	for _, d := range server.Body {
		if d.Section && d.Is("VirtualHost") {
			h := &jkHost{body: d}
			h.extractDirectives(d)
			hosts = append(hosts, h)
		}
	}
	if len(workers) == 0 && !slices.ContainsFunc(hosts, func(h *jkHost) bool { return len(h.all) > 0 }) {
		return nil
	}
	w := &jkWorkers{b: b, vars: vars.Clone(), all: map[string]property{}, reported: map[*source.Directive]bool{}}
	for _, f := range workers {
		b.AddFile(f.Name)
		w.readProperties(f.Name, source.Lines(f.Text))
	}
	j := &jkConverter{b: b, files: files, workers: w, used: map[string]bool{}}
	for _, h := range hosts {
		if err := j.applyDirectives(h, len(workers) > 0); err != nil {
			return err
		}
	}
	for _, f := range maps {
		b.AddFile(f.Name)
		j.readMountFile(main, f.Name, f.Text)
	}
	for _, h := range hosts {
		copiesMounts := h.copies == "on" || (h.copies == "" && main.copies == "all")
		if h != main && copiesMounts {
			h.mounts = slices.Concat(main.mounts, h.mounts)
		}
		j.addProxyPasses(h, forwardsUnparsedURI(slices.Concat(main.all, h.all)))
	}
	j.addBalancers(server)
	w.reportRemaining(j.used)
	return nil
}

type jkConverter struct {
	b       *result.Builder
	files   *source.Tree
	workers *jkWorkers
	used    map[string]bool
	order   []mount // one mount for each mounted worker, in order of first use
}

// jkHost is the main server or a VirtualHost.
type jkHost struct {
	body   *source.Directive
	all    []*source.Directive // the mod_jk directives of this host
	mounts []mount
	copies string // argument of JkMountCopy, in lower case
}

// mount is a JkMount or a JkUnMount.
type mount struct {
	d          *source.Directive
	pattern    string
	worker     string
	unmount    bool
	extensions string // rule extensions from uriworkermap.properties
}

// extractDirectives moves the mod_jk directives from section to h.all. A mount inside a <Location>
// gets the path of that section.
func (h *jkHost) extractDirectives(section *source.Directive) {
	section.Body = slices.DeleteFunc(section.Body, func(d *source.Directive) bool {
		if d.Section {
			if d.Is("Location") && section == h.body { // the converter reports the directives in other sections
				h.extractDirectives(d)
			}
			return false
		}
		if !strings.HasPrefix(strings.ToLower(d.Name), "jk") || d.Is("JkEnvVar") {
			return false
		}
		isMount := d.Is("JkMount") || d.Is("JkUnMount")
		if isMount && len(d.Args) == 1 && section.Is("Location") {
			d = &source.Directive{File: d.File, Line: d.Line, Name: d.Name, Args: []string{section.Arg(0), d.Arg(0)}, Unknown: d.Unknown, From: d}
		}
		h.all = append(h.all, d)
		return true
	})
}

// addMount adds a mount. The pattern X|Y expands to X and XY. Rule extensions can follow the worker
// name after a semicolon.
func (h *jkHost) addMount(d *source.Directive, pattern, worker string) {
	worker, extensions, _ := strings.Cut(worker, ";")
	m := mount{d: d, extensions: extensions, worker: strings.TrimSpace(worker), unmount: d.Is("JkUnMount")}
	if strings.HasPrefix(pattern, "-") {
		return
	}
	pattern, not := strings.CutPrefix(pattern, "!")
	m.unmount = m.unmount || not
	first, second, both := strings.Cut(pattern, "|")
	m.pattern = first
	if both {
		m.pattern = first + second
		h.mounts = append(h.mounts, mount{d: d, pattern: first, worker: m.worker, unmount: m.unmount})
	}
	h.mounts = append(h.mounts, m)
}

// applyDirectives processes the mod_jk directives of a host. The given argument is true if the user
// passed a workers.properties file, in which case JkWorkersFile is ignored.
func (j *jkConverter) applyDirectives(h *jkHost, given bool) error {
	for _, d := range h.all {
		switch strings.ToLower(d.Name) {
		case "jkmount", "jkunmount":
			if len(d.Args) < 2 {
				return d.Errorf("%s requires a path and a worker", d.Name)
			}
			h.addMount(d, d.Arg(0), d.Arg(1))
		case "jkmountcopy":
			h.copies = strings.ToLower(d.Arg(0))
			j.b.Note(d, result.Needless, "", "")
		case "jkmountfile", "jkworkersfile":
			if given && d.Is("JkWorkersFile") {
				j.b.Note(d, result.Needless, "", "the workers file that was passed to quorate migrate is used instead")
				continue
			}
			text, err := j.files.ReadFile(d.Arg(0))
			if err == nil {
				err = source.CheckEncoding(text)
			}
			if err != nil {
				j.b.Note(d, result.Manual, "shared.workers", oserr.WithoutPath(err).Error())
				continue
			}
			j.b.Note(d, result.Needless, "", "the file was read")
			j.b.AddFile(d.Arg(0))
			if d.Is("JkMountFile") {
				j.readMountFile(h, d.Arg(0), text)
			} else {
				j.workers.readProperties(d.Arg(0), source.Lines(text))
			}
		case "jkworkerproperty":
			j.workers.readProperties(d.File, []source.Line{{Number: d.Line, Text: strings.Join(d.Args, " ")}})
		case "jkautoalias":
			j.b.Note(d, result.Manual, "", "add a rule with action: files for the static files, and one that rejects WEB-INF and META-INF")
		case "jkoptions":
			j.reportOptions(d)
		default:
			j.reportOther(d)
		}
	}
	return nil
}

// reportOptions adds the report entry for JkOptions. Only options that are known to be harmless are
// reported as not needed.
func (j *jkConverter) reportOptions(d *source.Directive) {
	const harmless = `ForwardURIProxy ForwardURIEscaped ForwardKeySize ForwardDirectories FlushPackets
		FlushHeader DisableReuse CollapseSlashesAll CollapseSlashesNone CollapseSlashesUnmount`
	for _, option := range d.Args {
		switch name := strings.TrimPrefix(option, "+"); {
		case strings.HasPrefix(name, "-"), source.OneOf(name, harmless):
		case source.OneOf(name, "ForwardURICompat"):
			j.b.Warn("%s: mod_jk decoded the path, but workers now receive it percent-encoded, which changes getRequestURI(): %s", name, d.Where())
		case source.OneOf(name, "ForwardURICompatUnparsed"):
			j.b.Warn("%s: quorate merges // in a path into /. If the workers need //, set traffic.path.merge_slashes to false: %s", name, d.Where())
		case source.OneOf(name, "RejectUnsafeURI"):
			j.b.NoteAccess(d, result.Opened, "", "mod_jk rejected paths that contain % after URL decoding, but quorate forwards them")
			return
		default:
			j.b.Note(d, result.Manual, "", name+" is not converted: workers receive only the client's own address and certificate")
			return
		}
	}
	j.b.Note(d, result.Needless, "", "paths keep their percent-encoding")
}

// forwardsUnparsedURI reports whether the last of the ForwardURI options is ForwardURICompatUnparsed.
func forwardsUnparsedURI(all []*source.Directive) (unparsed bool) {
	for _, d := range all {
		for _, option := range d.Args {
			name := strings.ToLower(strings.TrimPrefix(option, "+"))
			if d.Is("JkOptions") && strings.HasPrefix(name, "forwarduri") {
				unparsed = name == "forwarduricompatunparsed"
			}
		}
	}
	return unparsed
}

// reportOther adds the report entry for any other mod_jk directive. Only directives that are known
// to be harmless are reported as not needed.
func (j *jkConverter) reportOther(d *source.Directive) {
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

// readMountFile reads the PATTERN=WORKER lines of a uriworkermap.properties file.
func (j *jkConverter) readMountFile(h *jkHost, name string, text []byte) {
	for _, l := range source.Lines(text) {
		rule, _, _ := strings.Cut(l.Text, "#")
		pattern, worker, _ := strings.Cut(rule, "=")
		d := &source.Directive{File: name, Line: l.Number, Name: strings.TrimSpace(pattern), Args: []string{strings.TrimSpace(worker)}}
		if strings.HasPrefix(pattern, "-") {
			j.b.Note(d, result.Needless, "", "this mapping is disabled")
			continue
		}
		h.addMount(d, d.Name, d.Arg(0))
	}
}

// membersOf returns the members of a load balancer worker, or the worker itself if it has another
// type.
func (j *jkConverter) membersOf(worker string) []string {
	if j.workers.typeOf(worker) == "lb" {
		return jkList(j.workers.valueOf(worker, "balance_workers", "balanced_workers"))
	}
	return []string{worker}
}

// addBalancers adds a <Proxy balancer://NAME> section for each mounted worker.
func (j *jkConverter) addBalancers(server *source.Directive) {
	if secret := j.workers.secretDirective(); secret != nil {
		server.Body = append(server.Body, secret)
	}
	for _, mounted := range j.order {
		name := mounted.worker
		at := j.workers.definitionOf(name)
		if at == nil {
			j.b.Note(mounted.d, result.Manual, "shared.workers", "no file defines the worker "+name+": also pass workers.properties")
			continue
		}
		section := &source.Directive{File: at.File, Line: at.Line, Name: "Proxy", Args: []string{"balancer://" + strings.ToLower(name)}, Section: true, From: at}
		if len(j.membersOf(name)) == 0 {
			j.b.Note(at, result.Manual, "shared.workers", "the load balancer "+name+" has no balance_workers")
		}
		for _, m := range j.membersOf(name) {
			if !slices.Contains([]string{"ajp13", "ajp14"}, j.workers.typeOf(m)) {
				j.b.Note(cmp.Or(j.workers.definitionOf(m, "type"), at), result.Manual, "shared.workers", "the worker "+m+" was omitted: its type must be ajp13 or ajp14, not "+j.workers.typeOf(m))
				continue
			}
			j.used[m] = true
			member := j.workers.memberDirective(m)
			member.From = cmp.Or(j.workers.definitionOf(m, "host"), at)
			member.File, member.Line = member.From.File, member.From.Line
			section.Body = append(section.Body, member)
		}
		sticky := j.workers.stickyParams(name)
		if strings.HasPrefix(strings.ToLower(j.workers.valueOf(name, "method")), "b") {
			sticky = append(sticky, "lbmethod=bybusyness")
		}
		if sticky != nil {
			section.Body = append(section.Body, &source.Directive{File: at.File, Line: at.Line, Name: "ProxySet", Args: sticky, From: at})
		}
		server.Body = append(server.Body, section)
	}
}
