package wildfly

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
)

// convertHosts builds the model of each host of the server, and writes the rules.
func (w *converter) convertHosts() {
	defaultHost := &virtualHost{from: w.directiveFor(w.server, "")} // without a default host, other names receive 404
	var taken []string
	for _, e := range defaultFirst(w.server, "host") {
		h, names := w.convertHost(e), w.namesOf(e)
		if e.get("name") == defaultName(w.server, "host") {
			defaultHost, taken = h, append(taken, names...)
			w.reportAttributes(e, result.Needless, "", "", "alias")
			continue
		}
		w.reportAttributes(e, result.Converted, "shared.rules", "", "alias")
		for _, name := range names {
			switch {
			case strings.Contains(name, "${"):
				w.closePaths(defaultHost, allRequests, h.from, "the default host would receive the requests for the unknown name "+name)
			case slices.Contains(taken, name):
				shared := &virtualHost{from: h.from, names: []string{name}, balanced: []string{"/"}}
				w.closePaths(shared, allRequests, h.from, "two hosts have the name "+name)
				w.hosts = slices.Insert(w.hosts, 0, shared)
			default:
				h.names, taken = append(h.names, name), append(taken, name)
			}
		}
		if len(e.find("filter-ref"))+len(e.find("location")) == 0 {
			w.b.NoteAccess(w.directiveFor(e, "name"), result.Closed, "shared.rules",
				"this host's names receive 404. If nothing uses the host, WildFly passes them to the default host: in that case, remove its rules")
		}
		if h.names != nil {
			w.hosts = append(w.hosts, h)
		}
	}
	w.hosts = append(w.hosts, defaultHost)
	w.writeRules()
}

// namesOf returns the aliases and the name of a host.
func (w *converter) namesOf(host *element) (names []string) {
	for name := range strings.FieldsSeq(strings.ReplaceAll(host.get("alias"), ",", " ") + " " + host.get("name")) {
		switch name = strings.ToLower(name); {
		case strings.ContainsAny(name, "*?"):
			w.b.Warn("%s: the alias %s was omitted, because Undertow has no wildcards in host names", w.directiveFor(host, "alias").Where(), name)
		case !slices.Contains(names, name):
			names = append(names, name)
		}
	}
	return names
}

func (w *converter) convertHost(e *element) *virtualHost {
	h := &virtualHost{from: w.directiveFor(e, "")}
	w.reportAttributes(e, result.Needless, "", noteApplicationSetting, "default-web-module")
	var refs []*element
	for _, in := range e.children {
		switch in.name {
		case "filter-ref":
			refs = append(refs, in)
		case "location":
			w.reportLocation(in)
		case "access-log", "console-access-log":
			w.b.Note(w.directiveFor(in, ""), result.Converted, "access_log.enabled", "quorate uses its own log format")
		case "http-invoker", "single-sign-on":
			w.b.Note(w.directiveFor(in, ""), result.Needless, "", noteApplicationSetting)
		default:
			w.closePaths(h, allRequests, w.directiveFor(in, ""), "quorate migrate does not recognize this element")
		}
	}
	w.convertFilterChain(h, refs)
	return h
}

// reportLocation reports a location, which receives only the requests that the mod-cluster filter does not forward.
func (w *converter) reportLocation(e *element) {
	d := w.directiveFor(e, "name")
	if to := w.reverseProxyTargets(e.get("handler")); to != nil {
		w.b.Note(d, result.Manual, "shared.workers", "a reverse-proxy handler: add its backends as static workers, with this path as their context: "+strings.Join(to, ", "))
		return
	}
	w.b.Note(d, result.Manual, "", "add a rule with action: files for the handler's directory")
}

// priorityOf returns the position of a filter-ref, or 0 if it is invalid. Undertow runs the lowest first.
func priorityOf(ref *element) int { return numberOf(cmp.Or(ref.get("priority"), "1")) }

// convertFilterChain converts the filter-ref elements of a host.
func (w *converter) convertFilterChain(h *virtualHost, refs []*element) {
	slices.SortStableFunc(refs, func(a, b *element) int { return cmp.Compare(priorityOf(a), priorityOf(b)) })
	balancerPriority := math.MaxInt
	for _, ref := range refs {
		if priorityOf(ref) < 1 {
			w.b.Note(w.directiveFor(ref, "priority"), result.Manual, "shared.rules", "must be a positive number")
			continue
		}
		w.reportAttributes(ref, result.Converted, "shared.rules", "", "priority")
		if w.findFilter(ref) == w.filter {
			balancerPriority = priorityOf(ref)
		}
	}
	for _, ref := range refs {
		if w.findFilter(ref) == w.filter {
			w.convertBalancerRef(h, ref)
			continue
		}
		w.reportAttributes(ref, result.Needless, "", "see the filter", "predicate")
		if priorityOf(ref) > balancerPriority {
			w.b.Note(w.directiveFor(ref, "name"), result.Manual, "shared.rules",
				"omitted: this filter runs after the mod-cluster filter, so it did not apply to forwarded requests. If it should, give it a lower priority number and convert again")
			continue
		}
		w.convertFilterRef(h, ref)
	}
}

// convertBalancerRef adds the paths that a host passes to the mod-cluster filter.
func (w *converter) convertBalancerRef(h *virtualHost, ref *element) {
	where := scopeOf(ref.get("predicate"))
	switch {
	case !where.isExact:
		w.b.Note(w.directiveFor(ref, "predicate"), result.Manual, "shared.rules", "these requests now receive 404, because only path-prefix predicates are converted: write rules with action: route")
		return
	case ref.get("predicate") == "":
		w.b.Note(w.directiveFor(ref, "name"), result.Converted, "", "every listener routes requests")
	default:
		w.b.Note(w.directiveFor(ref, "predicate"), result.Converted, "shared.rules", "")
	}
	h.balanced = append(h.balanced, where.prefixes...)
}
