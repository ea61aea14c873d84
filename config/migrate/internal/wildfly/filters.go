package wildfly

import (
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/internal/base/ruletemplate"
	"go.yaml.in/yaml/v3"
)

// Filters that keep somebody out. An expression-filter has statements such as
//
//	path-prefix('/admin') -> ip-access-control(default-allow=false, acl={'10.0.0.0/8 allow'})
//
// and counts for the hosts that have a filter-ref to it, which may have a predicate, too.

// guard is what a filter does for a path of a host.
type guard struct {
	from   string // its line
	path   string
	allow  []string // networks that may come in
	status string   // or what everybody gets
}

// rule is for the names of a host. nil: all names.
func (g *guard) rule(names []string) *yaml.Node {
	action := ""
	if g.status != "" {
		action = "reject"
	}
	return result.Object("hosts", names, "path_prefix", strings.TrimSuffix(g.path, "/"), "allow_clients", g.allow, "action", action, "status", g.status)
}

var (
	// statement matches PREDICATE -> HANDLER(ARGUMENTS). The predicate may be missing.
	statement = regexp.MustCompile(`^\s*(?:(.*?)\s*->\s*)?([\w-]+)\s*[\[(](.*)[\])]\s*$`)
	// refusal matches expressions that keep somebody out.
	refusal = regexp.MustCompile(`access-control|response-code|allowed-methods|auth`)
	// guarding matches classes that seem to do so.
	guarding = regexp.MustCompile(`(?i)access|allow|auth|block|den(y|ied)|secur`)
	// refused matches the arguments of response-code.
	refused = regexp.MustCompile(`^\s*(?:value\s*=\s*)?['"]?([45]\d\d)['"]?\s*$`)
	// acl matches the list of ip-access-control.
	acl = regexp.MustCompile(`acl\s*=\s*(\{[^}]*\}|'[^']*'|"[^"]*")`)
)

// guards returns what a filter-ref to another filter than ours does, and reports it.
func (w *wild) guards(ref *element) (all []guard) {
	var filter *element
	for _, group := range w.root.find("filters") {
		for _, f := range group.children {
			if f.get("name") == ref.get("name") {
				filter = f
			}
		}
	}
	for _, a := range ref.attrs {
		if a.name != "name" {
			w.b.Note(w.say(ref, a.name), result.Needless, "", "see the filter")
		}
	}
	switch {
	case filter != nil && filter.name == "custom-filter" && guarding.MatchString(filter.get("class-name")):
		w.b.Note(w.say(ref, "name"), result.Manual, "shared.rules", result.NowOpen+filter.get("class-name")+" is not converted: write a rule with allow_clients")
		return nil
	case filter != nil && guarding.MatchString(filter.name): // basic-auth
		w.b.Note(w.say(ref, "name"), result.Manual, "shared.rules", result.NowOpen+filter.name+" is not converted: write a rule with allow_clients")
		return nil
	case filter == nil || filter.name != "expression-filter":
		w.b.Note(w.say(ref, "name"), result.Manual, "", aFilter)
		return nil
	}
	w.b.Note(w.say(ref, "name"), result.Needless, "", "see the filter")
	d := w.say(filter, "expression")
	around, clear := pathsOf(ref.get("predicate"))
	for text := range strings.SplitSeq(filter.get("expression"), ";") {
		m := statement.FindStringSubmatch(text)
		if !refusal.MatchString(text) {
			w.b.Note(d, result.Manual, "", aFilter+" ("+filter.get("name")+")")
			continue
		}
		var inner []string
		known := m != nil && clear
		if known {
			inner, known = pathsOf(m[1])
		}
		if !known {
			w.b.Note(d, result.Manual, "shared.rules", result.NowOpen+"rules cannot match on this predicate: write a rule with allow_clients")
			continue
		}
		g := guard{from: d.Where(), allow: []string{"none"}}
		kind, note := result.Converted, ""
		from, listed := networksOf(m[2], m[3])
		switch code := refused.FindStringSubmatch(m[3]); {
		case listed && from != nil:
			g.allow = from.Strings()
		case listed:
		case m[2] == "response-code" && code != nil:
			g.allow, g.status = nil, code[1]
		default:
			kind, note = result.Manual, "all clients are denied, because only restrictions by network can be converted"
		}
		w.b.Note(d, kind, "shared.rules", note)
		if slices.Contains(around, "/") && slices.Contains(inner, "/") && w.openToWorkers() {
			w.b.Note(d, result.Manual, "mcmp.allowed_cidrs", result.NowOpen+"this filter no longer restricts MCMP: list the networks of the workers")
		}
		for _, a := range around {
			for _, b := range inner {
				switch {
				case ruletemplate.Within(b, strings.TrimSuffix(a, "/")):
					g.path = b
				case ruletemplate.Within(a, strings.TrimSuffix(b, "/")):
					g.path = a
				default:
					continue
				}
				all = append(all, g)
			}
		}
	}
	return all
}

// openToWorkers reports whether a mod-cluster filter has no access predicate of its own.
func (w *wild) openToWorkers() bool {
	return slices.ContainsFunc(w.root.find("mod-cluster"), func(f *element) bool { return f.get("management-access-predicate") == "" })
}

// prefixes is a predicate that has only paths.
var prefixes = regexp.MustCompile(`^path-prefix\s*[\[(]\s*(?:path\s*=\s*)?\{?(.*?)\}?\s*[\])]$`)

// pathsOf returns the paths that a predicate is for: "/" without one.
func pathsOf(predicate string) (paths []string, ok bool) {
	if strings.TrimSpace(predicate) == "" {
		return []string{"/"}, true
	}
	m := prefixes.FindStringSubmatch(strings.TrimSpace(predicate))
	if m == nil {
		return nil, false
	}
	for p := range strings.SplitSeq(m[1], ",") {
		paths = append(paths, "/"+strings.Trim(strings.TrimSpace(p), `'"/`))
	}
	return paths, true
}

// networksOf returns the networks that ip-access-control lets in. It returns false if it is something else, or has more
// than networks.
func networksOf(name, arguments string) (from ipset.Set, ok bool) {
	list := acl.FindStringSubmatch(arguments)
	if name != "ip-access-control" || list == nil {
		return nil, false
	}
	for p := range strings.SplitSeq(strings.Replace(arguments, list[0], "", 1), ",") {
		switch key, value, _ := strings.Cut(strings.ReplaceAll(p, " ", ""), "="); {
		case key == "default-allow" && value == "true":
			from = ipset.Everybody
		case key != "" && key != "default-allow" && key != "failure-status":
			return nil, false
		}
	}
	entries := strings.Split(strings.Trim(list[1], "{}"), ",")
	for _, e := range slices.Backward(entries) { // the first one that has a client counts
		words := strings.Fields(strings.Trim(strings.TrimSpace(e), `'"`))
		if len(words) != 2 {
			return nil, false
		}
		n, known := ipset.Read(strings.ReplaceAll(words[0], ".*", ""))
		switch {
		case known && words[1] == "allow":
			from = from.Or(n)
		case known && words[1] == "deny":
			from = from.Without(n)
		default:
			return nil, false
		}
	}
	return from, true
}

// reportFilter reports a filter that no host has, and what each filter-ref says of the others.
func (w *wild) reportFilter(f *element) {
	used := slices.ContainsFunc(w.root.find("filter-ref"), func(r *element) bool { return r.get("name") == f.get("name") })
	why := "see the filter's expression"
	if !used {
		why = "no host uses this filter"
	}
	if used && f.name != "expression-filter" {
		w.b.Note(w.say(f, ""), result.Manual, "", aFilter)
		return
	}
	w.b.Note(w.say(f, ""), result.Needless, "", why)
	for _, a := range f.attrs {
		if a.name != "name" && (a.name != "expression" || !used) {
			w.b.Note(w.say(f, a.name), result.Needless, "", why)
		}
	}
}
