package wildfly

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
)

// hosts writes rules if some hosts of a server, or some paths, had no balancer, or a filter kept somebody out. The default
// host is that of all other names, so its rules come last.
func (w *wild) hosts(server *element) {
	first := cmp.Or(server.get("default-host"), "default-host")
	var hosts []*element
	for _, e := range server.children {
		if e.name == "host" {
			hosts = append(hosts, e)
		}
	}
	slices.SortStableFunc(hosts, func(a, b *element) int {
		last := map[bool]int{true: 1}
		return last[a.get("name") == first] - last[b.get("name") == first]
	})
	paths, guards := map[*element][]string{}, map[*element][]guard{}
	limited := false
	for _, h := range hosts {
		paths[h], guards[h] = w.host(h)
		limited = limited || !slices.Equal(paths[h], []string{"/"})
	}
	for _, h := range hosts {
		names := append(strings.FieldsFunc(h.get("alias"), func(r rune) bool { return r == ',' || r == ' ' }), h.get("name"))
		if h.get("name") == first {
			names = nil
		}
		if h.get("alias") != "" {
			w.b.Note(w.say(h, "alias"), map[bool]result.Kind{true: result.Converted, false: result.Needless}[limited], "", "")
		}
		from := w.say(h, "").Where()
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
		if last := hosts[len(hosts)-1]; h != last && guards[last] != nil { // the filters of the default host are not for this one
			w.b.Doc.Add("shared.rules", result.Object("hosts", names, "allow_clients", []string{"all"}, "action", map[bool]string{false: "route"}[limited]), from)
		}
	}
}

// host returns the paths that a host gave to the balancer, and what its filters refuse.
func (w *wild) host(e *element) (paths []string, refused []guard) {
	for _, in := range e.children {
		d := w.say(in, "name")
		switch in.name {
		case "filter-ref":
			ours := slices.ContainsFunc(w.root.find("mod-cluster"), func(f *element) bool { return f.get("name") == in.get("name") })
			predicate := in.get("predicate")
			some, known := pathsOf(predicate)
			switch {
			case !ours:
				refused = append(refused, w.guards(in)...)
			case predicate == "":
				paths = some
				w.b.Note(d, result.Converted, "", "every listener routes requests")
			case known:
				paths = append(paths, some...)
				w.b.Note(w.say(in, "predicate"), result.Converted, "shared.rules", "")
			default:
				w.b.Note(w.say(in, "predicate"), result.Manual, "shared.rules", "these requests now receive 404, because only path-prefix predicates are converted: write rules with action: route")
			}
		case "location":
			if to := w.proxied(in.get("handler")); to != nil {
				w.b.Note(d, result.Manual, "shared.workers", "a reverse-proxy handler: add its backends as static workers, with this path as their context: "+strings.Join(to, ", "))
				continue
			}
			w.b.Note(d, result.Manual, "", "quorate serves no files")
		case "access-log":
			w.b.Note(w.say(in, ""), result.Converted, "access_log.enabled", "quorate uses its own log format")
		case "http-invoker", "single-sign-on":
			w.b.Note(w.say(in, ""), result.Needless, "", ofApplications)
		default:
			w.b.Note(d, result.Manual, "", "not converted")
		}
	}
	return paths, refused
}

// proxied returns the addresses to which a handler forwards requests. nil: it does not.
func (w *wild) proxied(handler string) (to []string) {
	for _, proxy := range w.root.find("reverse-proxy") {
		if proxy.get("name") != handler {
			continue
		}
		for _, h := range proxy.find("host") {
			address := h.get("outbound-socket-binding")
			for _, b := range w.root.find("outbound-socket-binding") {
				if d := b.child("remote-destination"); d != nil && b.get("name") == address {
					address = net.JoinHostPort(d.get("host"), d.get("port"))
				}
			}
			to = append(to, cmp.Or(h.get("scheme"), "http")+"://"+address+h.get("path"))
		}
	}
	return to
}
