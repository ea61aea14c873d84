package httpd

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
)

// From what httpd decides to rules. Sections divide the requests of a host into areas, and directives name networks and
// methods. So it is enough to ask once for each area and each kind of visitor whether httpd lets them in.

// kinds are the kinds of visitors that some sections tell apart.
type kinds struct {
	methods []string       // the last one, "", stands for all that are not named
	clients []netip.Prefix // each before those in it
	around  []int          // for each of them the innermost one that has it; -1: none
}

func kindsOf(sections []*section) *kinds {
	k := &kinds{}
	clients := slices.Clone(ipset.Everybody)
	note := func(methods []string, from ipset.Set) {
		for _, m := range methods {
			if !slices.Contains(k.methods, m) {
				k.methods = append(k.methods, m)
			}
		}
		clients = append(clients, from...)
	}
	limited := func(l *limit) {
		if l != nil {
			note(l.methods, nil)
		}
	}
	var required func(*requirement)
	required = func(r *requirement) {
		limited(r.limit)
		if r.who != nil {
			note(r.who.methods, r.who.from)
		}
		for _, s := range r.subs {
			required(s)
		}
	}
	for _, s := range sections {
		if s.access == nil {
			continue
		}
		for _, m := range s.named() {
			note(m.methods, m.clients)
		}
		for _, r := range s.access.hosts {
			limited(r.limit)
			note(nil, r.who.from)
		}
		if s.access.require != nil {
			required(s.access.require)
		}
	}
	k.methods = append(k.methods, "")
	slices.SortFunc(clients, ipset.Compare)
	k.clients = slices.Compact(clients)
	for i, c := range k.clients {
		at := i - 1
		for at >= 0 && !k.clients[at].Contains(c.Addr()) {
			at = k.around[at]
		}
		k.around = append(k.around, at)
	}
	return k
}

// guests are those who may come to an area by one method.
type guests struct {
	in   string // for each network of the kinds, without those in it: "+" or "-"
	cert bool   // only with a certificate
}

// guests asks httpd for each network that some sections name. The rest of v is given.
func (k *kinds) guests(sections []*section, named []netip.Prefix, where *match, v visitor) (g guests) {
	in := make([]byte, len(k.clients))
	for i, c := range k.clients {
		if _, is := slices.BinarySearchFunc(named, c, ipset.Compare); !is {
			in[i] = in[k.around[i]]
			continue
		}
		v.from = c
		in[i] = '-'
		if checks := checksOf(sections, where, &v); checks.admit(&v) {
			in[i] = '+'
		}
	}
	if !v.cert && !slices.Contains(in, '+') {
		v.cert = true
		g = k.guests(sections, named, where, v)
		g.cert = strings.Contains(g.in, "+")
		return g
	}
	return guests{in: string(in)}
}

// levels are the networks that may come in, those in them that may not, those in these that may, and so on.
func (k *kinds) levels(g guests) []ipset.Set {
	all := make([]ipset.Set, 1)
	level := make([]int, len(k.clients)) // -1: it may not, and neither may those around it
	for i, c := range k.clients {
		level[i] = -1
		if at := k.around[i]; at >= 0 {
			level[i] = level[at]
		}
		if (level[i]%2 == 0) != (g.in[i] == '+') {
			if level[i]++; level[i] == len(all) {
				all = append(all, nil)
			}
			all[level[i]] = append(all[level[i]], c)
		}
	}
	return all
}

// allowed returns the networks that may come to an area. alone says whether only the network counts there.
func allowed(sections []*section, where *match) (from ipset.Set, alone bool) {
	k := kindsOf(sections)
	a := area{match: *where}
	k.ask(sections, nil, &a)
	all := slices.Concat(a.plain, a.secure)
	alone = !slices.ContainsFunc(all, func(g guests) bool { return g != all[0] || g.cert })
	return k.networks(a.secure[len(a.secure)-1]), alone
}

// networks returns the addresses of the guests.
func (k *kinds) networks(g guests) (from ipset.Set) {
	for i, some := range k.levels(g) {
		if i%2 == 0 {
			from = from.Or(some)
		} else {
			from = from.Without(some)
		}
	}
	return from
}

// area is a part of the requests. An area that stands before it may have a part of its requests.
type area struct {
	match
	from          string   // the line that names it
	plain, secure []guests // by http and by https, for each method of the kinds
}

// same says whether the same visitors may come to two areas.
func (a *area) same(b *area) bool {
	return slices.Equal(a.plain, b.plain) && slices.Equal(a.secure, b.secure)
}

// free says whether everybody may come.
func (a *area) free() bool {
	return !slices.ContainsFunc(slices.Concat(a.plain, a.secure), func(g guests) bool { return g.cert || strings.Contains(g.in, "-") })
}

// areasOf returns all areas that some sections and turns tell apart. Those within others come first.
func areasOf(sections []*section, turns []turn) (all []area) {
	add := func(m match, from string) {
		at := slices.IndexFunc(all, func(a area) bool { return a.covers(&m) })
		if at < 0 {
			at = len(all)
		} else if m.covers(&all[at].match) {
			return // it is the same
		}
		all = slices.Insert(all, at, area{match: m, from: from})
	}
	for _, s := range slices.Backward(sections) {
		if s.access == nil {
			continue
		}
		for _, m := range s.named() {
			m.methods, m.clients = nil, nil
			for _, a := range slices.Clone(all) {
				if both, ok := a.and(m); ok && !a.covers(&m) && !m.covers(&a.match) {
					add(both, s.from)
				}
			}
			add(m, s.from)
		}
	}
	for _, t := range turns {
		for _, a := range slices.Clone(all) {
			if m, ok := t.before(a.match); ok {
				add(m, a.from)
			}
		}
		add(t.from, t.line)
	}
	return all
}

// ask finds out who may come to an area.
func (k *kinds) ask(sections []*section, turns []turn, a *area) {
	var here []*section
	for _, s := range sections {
		if s.access != nil && slices.ContainsFunc(s.named(), func(m match) bool { return m.around(&a.match) }) {
			here = append(here, s)
		}
	}
	named := kindsOf(here).clients
	for _, m := range k.methods {
		a.plain = append(a.plain, k.guests(here, named, &a.match, visitor{method: m}))
		a.secure = append(a.secure, k.guests(here, named, &a.match, visitor{method: m, tls: true}))
	}
	for _, t := range turns {
		if t.from.covers(&a.match) {
			other := area{match: t.there(a.match)}
			k.ask(sections, nil, &other)
			a.meet(&other)
		}
	}
}

// accessRules are the rules about access of a host. An area needs none if those around it say the same.
func accessRules(sections []*section, turns []turn) (all []rule) {
	k := kindsOf(sections)
	var kept []area
	for _, a := range slices.Backward(areasOf(sections, turns)) {
		k.ask(sections, turns, &a)
		around := slices.IndexFunc(kept, func(o area) bool { _, both := o.and(a.match); return both })
		if around < 0 && a.free() || around >= 0 && kept[around].covers(&a.match) && a.same(&kept[around]) {
			continue
		}
		kept = slices.Insert(kept, 0, a)
	}
	for _, a := range kept {
		if a.scheme == "" && slices.Equal(a.plain, a.secure) {
			all = append(all, k.byMethod(a.from, a.match, a.secure)...)
			continue
		}
		for _, by := range []struct {
			scheme string
			guests []guests
		}{{"http", a.plain}, {"https", a.secure}} {
			if where := a.match; where.scheme == "" || where.scheme == by.scheme {
				where.scheme = by.scheme
				all = append(all, k.byMethod(a.from, where, by.guests)...)
			}
		}
	}
	return all
}

// byMethod are the rules for an area. Methods with the same guests share theirs.
func (k *kinds) byMethod(from string, where match, all []guests) (rules []rule) {
	others := all[len(all)-1]
	for i, g := range all {
		if g == others || slices.Contains(all[:i], g) {
			continue
		}
		some := where
		for j, o := range all {
			if o == g {
				some.methods = append(some.methods, k.methods[j])
			}
		}
		rules = append(rules, k.let(from, some, g)...)
	}
	return append(rules, k.let(from, where, others)...)
}

// let returns the rules that let guests in.
func (k *kinds) let(from string, where match, g guests) (all []rule) {
	if g.cert {
		all = append(all, saying(from, where, "client_certificate", "required"))
	}
	levels := k.levels(g)
	for i := len(levels) - 1; i > 0; i-- {
		some := where
		some.clients = levels[i]
		all = append(all, saying(from, some, "allow_clients", []string{"all", "none"}[i%2]))
	}
	clients := levels[0].Strings()
	switch {
	case levels[0] == nil:
		clients = []string{"none"}
	case levels[0].All():
		clients = []string{"all"}
	}
	r := rule{from: from, match: where, key: "allow_clients"}
	for _, c := range clients {
		r.parts = append(r.parts, part{at: []string{r.key}, value: c, item: true})
	}
	return append(all, r)
}
