package httpd

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"go.yaml.in/yaml/v3"
)

// This file writes the settings of scoped_settings.go. Each gets one global value. A route with
// another value in httpd gets a narrower setting or, if there is none, a manual step.

// settingWriter writes one scoped setting.
type settingWriter struct {
	*scopedSetting
	conv    *converter
	server  *server
	entries map[string]int // the index of the last report entry for each FILE:LINE
	global  use            // a use that has the global value
}

func (c *converter) writeScopedSettings(s *server) {
	entries := map[string]int{}
	for i, item := range c.Items {
		entries[result.Location(item)] = i
	}
	all := s.allUses()
	for i := range scopedSettings {
		w := settingWriter{scopedSetting: &scopedSettings[i], conv: c, server: s, entries: entries}
		var uses []use
		for _, u := range all {
			if w.applies == nil || w.applies(&u) {
				u.setting = w.valueFor(&u)
				uses = append(uses, u)
			}
		}
		w.write(uses)
	}
}

func (w *settingWriter) write(uses []use) {
	w.global = w.chooseGlobal(uses)
	w.writeGlobal()
	for _, u := range uses {
		w.server.values[w.key] = appendNew(w.server.values[w.key], u.value)
	}
	switch {
	case w.ruleKey != "":
		w.writeRules(uses, w.writeWorkers(uses))
	case w.applicationKey != "":
		w.writeApplications(slices.DeleteFunc(slices.Clone(uses), func(u use) bool { return !isStatic(&u) }))
		w.reportConflicts(w.global, slices.DeleteFunc(uses, func(u use) bool { return isStatic(&u) }))
	default:
		w.reportConflicts(w.global, uses)
	}
}

// chooseGlobal returns a use whose value becomes the global one. Registered workers decide, unless
// a rule can override the value, because no item of shared.applications can select them.
func (w *settingWriter) chooseGlobal(uses []use) use {
	registered := slices.DeleteFunc(slices.Clone(uses), func(u use) bool { return isStatic(&u) })
	candidates := slices.DeleteFunc(slices.Clone(uses), w.isWorkerParameter)
	switch {
	case w.applicationKey != "" && len(registered) > 0:
		return w.choose(registered)
	case len(candidates) > 0 && (w.applicationKey == "" || !w.noGlobal):
		return w.choose(candidates)
	}
	// No route depends on the global value, but workers that are added later do.
	u := use{server: w.server, route: &route{host: w.server.main, sections: []settings{w.server.main.top.settings, w.server.lastSettings}}}
	u.setting = w.valueFor(&u)
	return u
}

// isWorkerParameter reports whether the value belongs to a worker both in httpd and in quorate.
func (w *settingWriter) isWorkerParameter(u use) bool {
	return w.workerKey != "" && isStatic(&u) && u.workerSettings()[w.key].d != nil
}

// choose returns the use whose value the others can share with the least harm: the safest value,
// httpd's default, or that of the main server.
func (w *settingWriter) choose(uses []use) use {
	main := w.valueFor(&use{server: w.server, route: &route{sections: []settings{w.server.main.top.settings}}})
	for _, value := range append(slices.Clone(w.safest), w.fallback, main.value) {
		explicit := slices.IndexFunc(uses, func(u use) bool { return u.value == value && u.d != nil })
		implicit := slices.IndexFunc(uses, func(u use) bool { return u.value == value })
		if i := max(explicit, implicit); i >= 0 {
			return uses[i]
		}
	}
	return uses[0]
}

// writeGlobal writes the global setting, unless it has httpd's default. finalize writes the
// defaults that matter.
func (w *settingWriter) writeGlobal() {
	d, value := w.global.d, w.global.value
	if d == nil || w.noGlobal {
		return
	}
	w.server.globals[w.key] = d
	switch {
	case !w.isList:
		w.conv.Set(d, w.key, value)
	case value == "none":
		w.conv.Doc.List(w.key, nil, d.Where())
	case value != defaultLists[w.key]:
		w.conv.Doc.List(w.key, strings.Fields(value), d.Where())
	}
}

// defaultLists holds quorate's defaults of the scoped settings that are lists.
var defaultLists = map[string]string{keyUpgrades: "websocket", "traffic.disallowed_methods": "TRACE"}

// agree reports whether all uses have the same value.
func agree(uses []use) bool {
	return !slices.ContainsFunc(uses, func(u use) bool { return u.value != uses[0].value })
}

// groupUses groups uses by a key, in the order of their first occurrence.
func groupUses[K comparable](uses []use, keyOf func(use) K) (groups [][]use) {
	index := map[K]int{}
	for _, u := range uses {
		key := keyOf(u)
		if _, known := index[key]; !known {
			index[key], groups = len(groups), append(groups, nil)
		}
		groups[index[key]] = append(groups[index[key]], u)
	}
	return groups
}

// workerItem returns the item of shared.workers that receives the requests of a use, or nil.
func workerItem(u use) *yaml.Node {
	if !isStatic(&u) {
		return nil
	}
	view := u.target.balancer
	return view.written().workers[view.positionOf(u.member)]
}

// writeWorkers sets the value on each static worker whose routes all agree, and returns those workers.
func (w *settingWriter) writeWorkers(uses []use) (settled map[*yaml.Node]bool) {
	settled = map[*yaml.Node]bool{}
	for _, group := range groupUses(uses, workerItem) {
		u, item := group[0], workerItem(group[0])
		if w.workerKey == "" || item == nil || !agree(group) {
			continue
		}
		settled[item] = true
		if u.value != w.global.value || w.isWorkerParameter(u) {
			*result.Descend(item, []string{w.workerKey}) = *result.Scalar(u.value)
			w.reportNarrowed(group, "shared.workers[]."+w.workerKey)
		}
	}
	return settled
}

// writeRules adds a rule for each route whose workers do not yet have its value, and for each
// route that would otherwise match the rule of a later one.
func (w *settingWriter) writeRules(uses []use, settled map[*yaml.Node]bool) {
	lacksValue := func(u use) bool { return u.value != w.global.value && !settled[workerItem(u)] }
	later := map[*host][]use{} // the routes that have a rule, in the order of the rules
	for _, group := range slices.Backward(groupUses(uses, func(u use) *route { return u.route })) {
		u := w.choose(group)
		next := slices.IndexFunc(later[u.host], func(o use) bool { return o.overlaps(u.match) })
		if next < 0 && !slices.ContainsFunc(group, lacksValue) {
			continue
		}
		w.reportConflicts(u, group)
		w.reportNarrowed(group, "shared.rules[]."+w.ruleKey)
		if next >= 0 && later[u.host][next].value == u.value && later[u.host][next].covers(&u.match) {
			continue
		}
		later[u.host] = slices.Insert(later[u.host], 0, u)
		u.host.always = slices.Insert(u.host.always, 0, w.ruleFor(u))
		if w.workerKey != "" && !isStatic(&u) {
			w.conv.Warn("the rules with %s also override the value that workers register", w.ruleKey)
		}
	}
}

func (w *settingWriter) ruleFor(u use) rule {
	r := ruleWith(u.from, u.match, w.ruleKey, u.value)
	if u.d != nil {
		r.from = u.d.Where()
	}
	if w.isList {
		r.values = listValues(strings.Fields(u.value), w.ruleKey)
	}
	return r
}

// writeApplications sets the value for each context of a static balancer that needs another than the global one.
func (w *settingWriter) writeApplications(uses []use) {
	type application struct {
		balancer *balancer
		context  string
	}
	applicationOf := func(u use) application {
		p := u.target.balancer.written()
		return application{p, contextOf(p.contexts, p.workerPath(u.target.path))}
	}
	for _, group := range groupUses(uses, applicationOf) {
		u := w.choose(group)
		w.reportConflicts(u, group)
		if u.value != w.global.value {
			a := applicationOf(u)
			item := w.conv.applicationItem(a.balancer, a.context)
			*result.Descend(item, strings.Split(w.applicationKey, ".")) = *w.encode(u.value)
			w.reportNarrowed(group, "shared.applications[]."+w.applicationKey)
			if w.applicationWarning != "" {
				w.conv.Warn("%s", w.applicationWarning)
			}
		}
	}
}

// reportNarrowed makes the report entries of the uses name the narrower setting.
func (w *settingWriter) reportNarrowed(uses []use, key string) {
	for _, u := range uses {
		if u.d == nil || u.value == w.global.value {
			continue
		}
		if i, ok := w.entries[u.d.Where()]; ok && w.conv.Items[i].Path == w.key {
			w.conv.Items[i].Path = key
		}
	}
}

// reportConflicts reports a manual step for each use that receives the value of chosen instead of its own.
func (w *settingWriter) reportConflicts(chosen use, uses []use) {
	const advice = ", for which httpd had another value: give them the same value and convert again"
	for _, u := range uses {
		switch {
		case u.value == chosen.value:
		case u.d != nil && u.route == chosen.route:
			w.markManual(u.setting, "omitted, because it would also apply to the other members of the balancer"+advice)
		case u.d != nil:
			w.markManual(u.setting, "omitted, because it would also apply to the requests of "+chosen.place()+advice)
		default:
			w.markManual(chosen.setting, "this also applies to the requests of "+u.place()+advice)
		}
	}
}

// markManual turns the report entry of a setting's directive into a manual step, once for each key.
func (w *settingWriter) markManual(v setting, why string) {
	i, ok := w.entries[v.d.Where()]
	switch {
	case ok && w.conv.Items[i].Kind != result.Manual:
		item := &w.conv.Items[i]
		item.Kind = result.Manual
		item.Path = w.key
		item.Note = why
	case !ok || w.conv.Items[i].Path != w.key:
		w.conv.Note(v.d, result.Manual, w.key, why)
		w.entries[v.d.Where()] = len(w.conv.Items) - 1
	}
}
