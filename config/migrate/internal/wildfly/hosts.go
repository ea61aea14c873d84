package wildfly

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
)

// convertHosts writes rules if the mod-cluster filter does not cover all hosts and paths of a
// server, or if another filter restricts access. The rules of the default host come last, because
// they match all other names.
func (w *converter) convertHosts(server *element) {
	first := cmp.Or(server.get("default-host"), "default-host")
	hosts := slices.DeleteFunc(slices.Clone(server.children), func(e *element) bool { return e.name != "host" })
	slices.SortStableFunc(hosts, func(a, b *element) int {
		last := map[bool]int{true: 1}
		return last[a.get("name") == first] - last[b.get("name") == first]
	})
	paths, guards := map[*element][]string{}, map[*element][]restriction{}
	limited := false
	for _, h := range hosts {
		paths[h], guards[h] = w.convertHost(h)
		limited = limited || !slices.Equal(paths[h], []string{"/"})
	}
	for _, h := range hosts {
		names := append(strings.FieldsFunc(h.get("alias"), func(r rune) bool { return r == ',' || r == ' ' }), h.get("name"))
		if h.get("name") == first {
			names = nil
		}
		if h.get("alias") != "" {
			w.b.Note(w.directiveFor(h, "alias"), map[bool]result.Kind{true: result.Converted, false: result.Needless}[limited], "", "")
		}
		from := w.directiveFor(h, "").Where()
		for _, g := range guards[h] {
			w.b.Doc.Add("shared.rules", g.rule(names), g.from)
		}
		if limited {
			for _, p := range append(paths[h], "") {
				action := "route"
				if p == "" {
					action = "reject"
				}
				w.b.Doc.Add("shared.rules", result.Object("hosts", names, "path_prefix", strings.TrimSuffix(p, "/"), "action", action), from)
				if p == "/" {
					break
				}
			}
		}
		if last := hosts[len(hosts)-1]; h != last && guards[last] != nil { // keep the filters of the default host from applying to this host
			w.b.Doc.Add("shared.rules", result.Object("hosts", names, "allow_clients", []string{"all"}, "action", map[bool]string{false: "route"}[limited]), from)
		}
	}
}

// convertHost returns the path prefixes that a host passes to the mod-cluster filter, and the
// restrictions of its other filters.
func (w *converter) convertHost(e *element) (paths []string, refused []restriction) {
	for _, in := range e.children {
		d := w.directiveFor(in, "name")
		switch in.name {
		case "filter-ref":
			ours := w.root.named("mod-cluster", in.get("name")) != nil
			predicate := in.get("predicate")
			some, known := pathsOf(predicate)
			switch {
			case !ours:
				refused = append(refused, w.convertFilterRef(in)...)
			case predicate == "":
				paths = some
				w.b.Note(d, result.Converted, "", "every listener routes requests")
			case known:
				paths = append(paths, some...)
				w.b.Note(w.directiveFor(in, "predicate"), result.Converted, "shared.rules", "")
			default:
				w.b.Note(w.directiveFor(in, "predicate"), result.Manual, "shared.rules", "these requests now receive 404, because only path-prefix predicates are converted: write rules with action: route")
			}
		case "location":
			if to := w.reverseProxyTargets(in.get("handler")); to != nil {
				w.b.Note(d, result.Manual, "shared.workers", "a reverse-proxy handler: add its backends as static workers, with this path as their context: "+strings.Join(to, ", "))
				continue
			}
			w.b.Note(d, result.Manual, "", "add a rule with action: files for the handler's directory")
		case "access-log":
			w.b.Note(w.directiveFor(in, ""), result.Converted, "access_log.enabled", "quorate uses its own log format")
		case "http-invoker", "single-sign-on":
			w.b.Note(w.directiveFor(in, ""), result.Needless, "", noteApplicationSetting)
		default:
			w.b.Note(d, result.Manual, "", "not converted")
		}
	}
	return paths, refused
}

// reverseProxyTargets returns the backend URLs of the named reverse-proxy handler, or nil if there
// is no such handler.
func (w *converter) reverseProxyTargets(handler string) (to []string) {
	for _, h := range w.findNamed("reverse-proxy", handler).find("host") {
		address := h.get("outbound-socket-binding")
		if d := w.findNamed("outbound-socket-binding", address).child("remote-destination"); d != nil {
			address = net.JoinHostPort(d.get("host"), d.get("port"))
		}
		to = append(to, cmp.Or(h.get("scheme"), "http")+"://"+address+h.get("path"))
	}
	return to
}
